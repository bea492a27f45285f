/**
 * The certificate, key and trust store of one listener, reloaded when they change. The files are
 * read and compared, because a file watcher misses the symbolic links that Kubernetes swaps.
 */
import { X509Certificate } from "node:crypto";
import type { DetailedPeerCertificate, TLSSocket } from "node:tls";
import { userOfSubject } from "../../core/config/security/principal-rules.ts";
import type { TlsSettings } from "../../core/config/security/tls-config.ts";
import type { VerifiedCertificate } from "../../core/model/certificate.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { Ports } from "../../ports/ports.ts";
import {
  buildContext,
  checkNotExpired,
  checkValidNow,
  isStillTrusted,
  readTlsFiles,
  type TlsContext,
  warningsOf,
} from "./context.ts";
import { subjectOf, urisOf } from "./names.ts";

export type TlsPorts = Pick<Ports, "clock" | "timers" | "logger" | "meter">;

export class TlsCredentials {
  readonly listenerName: string;
  readonly settings: TlsSettings;
  readonly #ports: TlsPorts;
  readonly #timer: { cancel(): void };
  /** The chain that the other side of each open connection presented. */
  readonly #chains = new Map<TLSSocket, readonly Buffer[]>();
  #context: TlsContext;
  /** What the files gave when they last changed. A context may have to wait until it is valid. */
  #latest: { readonly digest: string; readonly outcome: TlsContext | Error };
  #check: ((own: VerifiedCertificate) => void) | undefined;
  #problem: string | undefined;
  #hasSeenNoName = false;
  #reloading: Promise<void> | undefined;

  /** Rejects with INVALID_CONFIG. */
  static async load(
    listenerName: string,
    settings: TlsSettings,
    ports: TlsPorts,
  ): Promise<TlsCredentials> {
    const files = await readTlsFiles(settings);
    const context = buildContext(settings, files, ports.clock.wallMs());
    checkNotExpired(settings, context, ports.clock.wallMs());
    return new TlsCredentials(listenerName, settings, ports, { digest: files.digest, context });
  }

  private constructor(
    listener: string,
    settings: TlsSettings,
    ports: TlsPorts,
    { digest, context }: { readonly digest: string; readonly context: TlsContext },
  ) {
    this.listenerName = listener;
    this.settings = settings;
    this.#ports = ports;
    this.#context = context;
    this.#latest = { digest, outcome: context };
    this.#timer = ports.timers.every(settings.reloadIntervalMs, () => void this.reload());
    ports.meter.count("ottla_tls_reload_failures_total", { listener }, 0);
    ports.meter.onCollect((set) => {
      set(
        "ottla_tls_certificate_expiry_timestamp_seconds",
        { listener },
        this.#context.validToMs / 1000,
      );
      set("ottla_tls_reload_failing", { listener }, this.#problem === undefined ? 0 : 1);
    });
    this.#logLoaded("the TLS certificate was loaded");
  }

  /** For new connections. */
  get context(): TlsContext {
    return this.#context;
  }

  /** `check` throws to refuse the broker's own certificate: at once, and at each reload. */
  demand(check: (own: VerifiedCertificate) => void): void {
    this.#check = check;
    check(this.#ownOf(this.#context));
  }

  #ownOf({ subject, uris }: TlsContext): VerifiedCertificate {
    const user = userOfSubject(this.settings.principalRules, subject);
    if (user === undefined) {
      const field = "ssl.principal.mapping.rules";
      const message = `${field} gives no user for this broker's subject "${subject}"; add DEFAULT`;
      throw new OttlaError("INVALID_CONFIG", message, { field });
    }
    return { subject, uris, principal: `User:${user}` };
  }

  /** Never rejects: a bad file leaves the context as it is. */
  reload(): Promise<void> {
    this.#reloading ??= this.#reload()
      .catch((thrown: Error) => this.#onProblem(thrown.message))
      .finally(() => {
        this.#reloading = undefined;
      });
    return this.#reloading;
  }

  async #reload(): Promise<void> {
    const files = await readTlsFiles(this.settings);
    const { digest } = files;
    const nowMs = this.#ports.clock.wallMs();
    if (digest !== this.#latest.digest) {
      try {
        this.#latest = { digest, outcome: buildContext(this.settings, files, nowMs) };
      } catch (thrown) {
        this.#latest = { digest, outcome: thrown as Error };
      }
    }
    const { outcome } = this.#latest;
    if (outcome instanceof Error) throw outcome;
    if (outcome !== this.#context) {
      checkValidNow(this.settings, outcome, nowMs);
      this.#check?.(this.#ownOf(outcome));
      const before = this.#context.trusted;
      this.#context = outcome;
      this.#logLoaded("the TLS certificate was reloaded");
      const kept = new Set(outcome.trusted.map(({ fingerprint256 }) => fingerprint256));
      if (before.some(({ fingerprint256 }) => !kept.has(fingerprint256))) this.#closeUntrusted();
    }
    this.#problem = undefined;
  }

  #onProblem(reason: string): void {
    if (reason === this.#problem) return;
    this.#problem = reason;
    const listener = this.listenerName;
    this.#ports.meter.count("ottla_tls_reload_failures_total", { listener }, 1);
    const message = "the TLS files cannot be reloaded; the previous ones stay in use";
    this.#ports.logger.error(message, { listener, reason });
  }

  #logLoaded(message: string): void {
    const { subject, validToMs } = this.#context;
    const expires = new Date(validToMs).toISOString();
    const { clock, logger } = this.#ports;
    const listener = this.listenerName;
    logger.info(message, { listener, subject, expires });
    for (const warning of warningsOf(this.#context, clock.wallMs()))
      logger.warn(warning, { listener });
  }

  /** Workload certificates, such as SPIFFE's, have an empty subject. Kafka gives them no name either. */
  #warnOfNoName(): void {
    if (this.#hasSeenNoName) return;
    this.#hasSeenNoName = true;
    const message =
      'all certificates without a name share the principal "User:", so ACLs cannot tell them apart';
    this.#ports.logger.warn(message, { listener: this.listenerName });
  }

  #closeUntrusted(): void {
    let count = 0;
    for (const [socket, chain] of this.#chains) {
      if (
        isStillTrusted(
          chain.map((der) => new X509Certificate(der)),
          this.#context,
        )
      )
        continue;
      socket.destroy();
      count++;
    }
    if (count === 0) return;
    const message = "closed the connections whose issuer is no longer trusted";
    this.#ports.logger.warn(message, { listener: this.listenerName, count });
  }

  /**
   * For a socket whose handshake used `context` and verified a certificate. The socket is closed
   * when its issuer is no longer trusted. Throws if the subject maps to no user.
   */
  identify(socket: TLSSocket, context: TlsContext): VerifiedCertificate {
    const chain: Buffer[] = [];
    let next: Partial<DetailedPeerCertificate> | undefined = socket.getPeerCertificate(true);
    // A root is its own issuer.
    for (; next?.raw !== undefined && !chain.includes(next.raw); next = next.issuerCertificate) {
      chain.push(next.raw);
    }
    const [leaf] = chain;
    if (leaf === undefined) throw new Error("there is no certificate");
    const isTrusted =
      context === this.#context ||
      isStillTrusted(
        chain.map((der) => new X509Certificate(der)),
        this.#context,
      );
    if (!isTrusted) throw new Error("the issuer is no longer trusted");
    const subject = subjectOf(leaf);
    const user = userOfSubject(this.settings.principalRules, subject);
    if (user === undefined) {
      throw new Error(`ssl.principal.mapping.rules gives no user for "${subject}"`);
    }
    if (user === "") this.#warnOfNoName();
    this.#chains.set(socket, chain);
    socket.once("close", () => this.#chains.delete(socket));
    return { subject, principal: `User:${user}`, uris: urisOf(leaf) };
  }

  close(): void {
    this.#timer.cancel();
  }
}

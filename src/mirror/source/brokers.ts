/** The connections to the source's brokers. Each one must report the source's cluster id before use. */
import { formatAddress } from "../../core/base/text.ts";
import type { ApiName } from "../../core/kafka-wire/api-keys.ts";
import type { RequestInputs, Responses } from "../../core/kafka-wire/messages.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { BrokerId } from "../../core/model/ids.ts";
import { MIRROR_CLIENT_ID } from "../../core/model/internal-topics.ts";
import type { ByteStream } from "../../ports/byte-streams.ts";
import type { PeerAddress } from "../../ports/peer-network.ts";
import type { Ports } from "../../ports/ports.ts";
import { KafkaConnection } from "./kafka-connection.ts";
import { metadataRequest, type SaslLogin, Session } from "./session.ts";

/** How long a broker may be silent during the start of a session. */
const START_SILENCE_MS = 5_000;
/** After a failure, other brokers are preferred for this long. */
const AVOID_MS = 30_000;

export interface SourceOptions {
  readonly ports: Pick<Ports, "clock" | "timers">;
  readonly servers: readonly PeerAddress[];
  /** For the silence of a broker that owes a response, and for the retries of one call. */
  readonly timeoutMs: number;
  readonly login?: SaslLogin | undefined;
  /**
   * One attempt, with a deadline. `greet` may run for several addresses of the host at once. The first
   * to resolve wins, and the other streams end.
   */
  connect<Result>(
    address: PeerAddress,
    greet: (stream: ByteStream) => Promise<Result>,
    signal: AbortSignal,
  ): Promise<Result>;
}

/** One connection at a time to one address. A bootstrap server has no `broker`. */
interface Link {
  readonly address: PeerAddress;
  readonly broker: BrokerId | undefined;
  session?: Session | undefined;
  opening?: Promise<Session> | undefined;
  throttledUntilMs: number;
  failedAtMs: number;
}

/** A broker serves one request of a connection at a time, so a waiting fetch needs its own. */
type Links = Readonly<Record<"fetch" | "other", Link>>;

export class SourceBrokers {
  readonly #options: SourceOptions;
  readonly #bootstrap: readonly Link[];
  readonly #links = new Map<BrokerId, Links>();
  readonly #connections = new Set<KafkaConnection>();
  readonly #closing = new AbortController();
  #live: readonly BrokerId[] = [];
  /** Brokers that another broker did not list at the last check. Their metadata may be old. */
  #fenced: readonly BrokerId[] = [];
  #clusterId: string | undefined;
  #turn = 0;
  /** Whether a broker has ever answered at its advertised address. */
  hasConnected = false;

  constructor(options: SourceOptions) {
    this.#options = options;
    this.#bootstrap = options.servers.map((address) => newLink(address, undefined));
  }

  async metadata(topics: readonly string[] | undefined): Promise<Responses["Metadata"]> {
    const response = await this.ask("any", "Metadata", () => metadataRequest(topics));
    this.#learn(response);
    return response;
  }

  /** See `MirrorSource.confirmBrokers`. */
  async confirm(): Promise<void> {
    if (!this.hasConnected) await this.#connectFirst();
    const asked = this.#live;
    const responses = await ofMajority(
      asked.map((id) => this.ask(id, "Metadata", () => metadataRequest([]))),
    );
    this.#fenced = [...this.#links.keys()].filter((id) =>
      responses.some(({ brokers }) => brokers.every(({ nodeId }) => nodeId !== id)),
    );
  }

  /** `waitMs` is how long the request lets the broker wait. */
  async ask<Name extends ApiName>(
    broker: BrokerId | "any",
    api: Name,
    body: (version: number) => RequestInputs[Name],
    waitMs = 0,
  ): Promise<Responses[Name]> {
    const { ports, timeoutMs } = this.#options;
    if (!this.hasConnected) await this.#connectFirst();
    const link = await (broker === "any" ? this.#anyLink() : this.#linkTo(broker, waitMs));
    const throttleMs = link.throttledUntilMs - ports.clock.monotonicMs();
    if (throttleMs > 0) await this.sleep(throttleMs);
    const session = await this.#sessionOf(link).catch((error: OttlaError) => {
      // Another cluster may have taken the address of a broker that will return elsewhere.
      const isTaken = error.code === "INCONSISTENT_CLUSTER_ID";
      throw isTaken ? new OttlaError("BROKER_NOT_AVAILABLE", error.message) : error;
    });
    // Half of the time is left for a retry with another broker.
    const limitMs = broker === "any" ? timeoutMs / 2 : timeoutMs + waitMs;
    const response = await session
      .ask(api, body, limitMs)
      .catch((thrown) => this.#fail(link, thrown));
    const { throttleTimeMs = 0 } = response as { readonly throttleTimeMs?: number };
    link.throttledUntilMs = ports.clock.monotonicMs() + throttleTimeMs;
    return response;
  }

  /** Rejects with CLOSED after `close`. */
  sleep(delayMs: number): Promise<void> {
    const { signal } = this.#closing;
    return this.#options.ports.timers.sleep(delayMs, signal).catch(() => signal.throwIfAborted());
  }

  close(): void {
    this.#closing.abort(new OttlaError("CLOSED", "the connection to the source is closed"));
    for (const connection of this.#connections) connection.close();
  }

  /** Reports wrong advertised addresses at the first call, although the bootstrap server answers. */
  async #connectFirst(): Promise<void> {
    await this.#firstOpen(this.#bootstrap);
    // Closing them makes another attempt learn the addresses again.
    for (const { session } of this.#bootstrap) session?.connection.closeWhenIdle();
    await this.#firstOpen(this.#liveLinks());
    this.hasConnected = true;
  }

  async #linkTo(broker: BrokerId, waitMs: number): Promise<Link> {
    const current = (): Link | undefined =>
      this.#links.get(broker)?.[waitMs > 0 ? "fetch" : "other"];
    const known = current();
    if (known === undefined || known.failedAtMs > -Infinity) await this.metadata([]);
    const link = current();
    if (link !== undefined) return link;
    throw new OttlaError("BROKER_NOT_AVAILABLE", `the source has no live broker ${broker}`);
  }

  #liveLinks(): readonly Link[] {
    return this.#live.flatMap((broker) => this.#links.get(broker)?.other ?? []);
  }

  async #anyLink(): Promise<Link> {
    const nowMs = this.#options.ports.clock.monotonicMs();
    const healthy = this.#liveLinks().filter(
      ({ broker, failedAtMs }) => nowMs - failedAtMs > AVOID_MS && !this.#fenced.includes(broker!),
    );
    const next = healthy[this.#turn++ % healthy.length];
    if (next !== undefined && (await this.#sessionOf(next).catch(() => undefined))) return next;
    return this.#firstOpen([...this.#bootstrap, ...this.#liveLinks()]);
  }

  /** Tries all links at once, so that a silent address delays nothing. */
  #firstOpen(links: readonly Link[]): Promise<Link> {
    return Promise.any(links.map((link) => this.#sessionOf(link).then(() => link))).catch(
      ({ errors }: { readonly errors: readonly OttlaError[] }) => {
        // A broker that is only down may return, even if another address is wrong for good.
        throw errors.find(({ retriable }) => retriable === this.hasConnected) ?? errors[0];
      },
    );
  }

  async #sessionOf(link: Link): Promise<Session> {
    if (link.session?.isUsable) return link.session;
    link.session?.connection.closeWhenIdle();
    link.opening ??= this.#open(link)
      .catch((thrown) => this.#fail(link, thrown))
      .finally(() => {
        link.opening = undefined;
      });
    return link.opening;
  }

  #open(link: Link): Promise<Session> {
    const { login } = this.#options;
    return this.#start(link.address, async (session) => {
      if (login !== undefined) await session.logIn(login);
      const metadata = await session
        .ask("Metadata", () => metadataRequest([]))
        .catch(async (thrown) => {
          // A listener that needs a login closes the connection without giving a reason.
          if (login === undefined) {
            const probe = await this.#start(link.address, (other) => other.checkNeedsNoLogin());
            probe.connection.close();
          }
          throw thrown;
        });
      this.#learn(metadata);
      if (
        link.broker !== undefined &&
        this.#links.get(link.broker)?.other.address !== link.address
      ) {
        throw new OttlaError("BROKER_NOT_AVAILABLE", "the broker has moved to another address");
      }
      link.session = session;
      link.failedAtMs = -Infinity;
    });
  }

  async #start(
    address: PeerAddress,
    prepare: (session: Session) => Promise<void>,
  ): Promise<Session> {
    const { connect, ports, timeoutMs } = this.#options;
    const { signal } = this.#closing;
    signal.throwIfAborted();
    const greet = async (stream: ByteStream): Promise<Session> => {
      const connection = new KafkaConnection(stream, ports.timers, MIRROR_CLIENT_ID);
      for (const each of this.#connections) if (each.ended) this.#connections.delete(each);
      this.#connections.add(connection);
      const session = new Session(connection, ports.clock, Math.min(timeoutMs, START_SILENCE_MS));
      return await orClose(session, () => session.negotiate());
    };
    return await orClose(await connect(address, greet, signal), prepare);
  }

  #learn({ brokers, clusterId }: Responses["Metadata"]): void {
    if (brokers.length === 0 || !clusterId) {
      throw new OttlaError("BROKER_NOT_AVAILABLE", "the source's broker has no metadata yet");
    }
    this.#clusterId ??= clusterId;
    if (clusterId !== this.#clusterId) {
      const message = `the address belongs to cluster ${clusterId}, but the source is cluster ${this.#clusterId}`;
      throw new OttlaError("INCONSISTENT_CLUSTER_ID", message);
    }
    this.#live = brokers.map(({ nodeId }) => nodeId).sort((left, right) => left - right);
    for (const { host, nodeId, port } of brokers) {
      const known = this.#links.get(nodeId);
      if (known?.other.address.host === host && known.other.address.port === port) continue;
      for (const link of [known?.fetch, known?.other]) link?.session?.connection.close();
      const address = { host, port };
      this.#links.set(nodeId, { fetch: newLink(address, nodeId), other: newLink(address, nodeId) });
    }
  }

  #fail(link: Link, thrown: unknown): never {
    this.#closing.signal.throwIfAborted();
    if (!link.session?.isUsable) link.failedAtMs = this.#options.ports.clock.monotonicMs();
    const { code, message } = toOttlaError(thrown);
    const where =
      link.broker === undefined
        ? "the source at"
        : `source broker ${link.broker} at its advertised address`;
    const reason = message === "closed" ? "the connection was closed" : message;
    throw new OttlaError(code, `${where} ${formatAddress(link.address)}: ${reason}`);
  }
}

async function orClose(
  session: Session,
  step: (session: Session) => Promise<void>,
): Promise<Session> {
  try {
    await step(session);
    return session;
  } catch (thrown) {
    session.connection.close();
    throw thrown;
  }
}

/** Settles as soon as the outcome is known, so that a silent broker delays nothing. */
function ofMajority<Value>(calls: readonly Promise<Value>[]): Promise<readonly Value[]> {
  const values: Value[] = [];
  let failedCount = 0;
  return new Promise((resolve, reject) => {
    const onFailed = (thrown: unknown): void => {
      if (++failedCount < calls.length / 2) return;
      const { code, message } = toOttlaError(thrown);
      const reason = `${failedCount} of the source's ${calls.length} brokers cannot be reached, and may have newer records`;
      reject(new OttlaError(code, calls.length === 1 ? message : `${reason}: ${message}`));
    };
    for (const call of calls)
      call.then((value) => {
        if (values.push(value) > calls.length / 2) resolve(values);
      }, onFailed);
  });
}

function newLink(address: PeerAddress, broker: BrokerId | undefined): Link {
  return { address, broker, throttledUntilMs: -Infinity, failedAtMs: -Infinity };
}

/**
 * The broker's side of its session with the controller quorum. It sends heartbeats to every voter,
 * registers with the active controller, and holds requests during an election.
 *
 * Heartbeats go to all voters so that a new controller already knows which brokers are alive. It
 * therefore does not have to grant them a grace period of one session timeout.
 */

import type { VoterAddress } from "../../core/config/broker-config.ts";
import type {
  ControllerRequestName,
  ControllerRequests,
  ItemError,
  RegisterBroker,
} from "../../core/metadata/commands.ts";
import { isAtRest, restingGapMs } from "../../core/metadata/heartbeat-pace.ts";
import { fullStopError, needsMigration } from "../../core/metadata/migration.ts";
import { type ErrorCode, OttlaError } from "../../core/model/errors.ts";
import type { BrokerEpoch, BrokerId, IncarnationId, LogIndex, Term } from "../../core/model/ids.ts";
import { NONE } from "../../core/model/ids.ts";
import type { Timer } from "../../ports/clock.ts";
import type { Ports } from "../../ports/ports.ts";
import type { AgreedTimeFile } from "./agreed-time-file.ts";
import { ClockCheck } from "./clock-check.ts";
import type { ClusterClock } from "./cluster-clock.ts";
import { readIndex } from "./read-index.ts";
import { type Heartbeat, VoterLink, type VoterLinkOptions } from "./voter-link.ts";

export interface ControllerSessionOptions {
  readonly brokerId: BrokerId;
  readonly incarnationId: IncarnationId;
  readonly voters: readonly VoterAddress[];
  /** Voters that are known by address only; `setVoters` reports them later. Default 0. */
  readonly undiscoveredCount?: number;
  readonly heartbeatIntervalMs: number;
  readonly sessionTimeoutMs: number;
  readonly requestTimeoutMs: number;
  readonly clock: ClusterClock;
  /** `broker.clock.offset.max.ms`. 0 disables the clock check. */
  readonly clockOffsetMaxMs: number;
  readonly agreedTime?: AgreedTimeFile | undefined;
  /** Returns the registration request. Called for each attempt. */
  readonly registration: () => RegisterBroker;
  /** Returns the broker state to report. Called for each heartbeat. */
  readonly condition: () => Omit<
    Heartbeat,
    "type" | "brokerId" | "incarnationId" | "brokerEpoch" | "wantShutdown"
  >;
  /** A count that grows with each write. Default: the broker is never at rest. */
  readonly writesCount?: () => number;
  readonly onAnswer?: VoterLinkOptions["onAnswer"];
  /** Called for each status of the active controller. */
  readonly onActiveStatus?: (status: NonNullable<VoterLink["status"]>) => void;
  /** Called for each status in which a voter asks for a test write. */
  readonly onProbeWanted?: () => void;
  /** Whether the voter keeps another metadata log than this broker. Default: false. */
  readonly isForeign?: (id: BrokerId) => boolean;
  /** Whether a refusal for another cluster id is this node's fault, and so ends it. Default: true. */
  readonly isStray?: () => boolean;
  /** Called after each registration. `index` is its entry in the metadata log. */
  readonly onRegistered: (brokerEpoch: BrokerEpoch, index: LogIndex) => void;
}

/**
 * Requests that are retried when their outcome is unknown, because they are idempotent or guarded
 * by epochs. Other admin requests are not retried: a retry could undo a change that another
 * administrator made in between.
 */
const REPEATABLE: ReadonlySet<ControllerRequestName> = new Set<ControllerRequestName>([
  "register-broker",
  "alter-partition",
  "commit-remote-logs",
  "rejoin-remote-log",
  "elect-leaders",
  "upgrade-cluster",
  "allocate-producer-ids",
  "replicas-failed",
  "assign-directories",
  "describe-quorum",
  "describe-reassignment",
  "describe-topic-limits",
  "start-backup",
  "finish-backup",
]);

/** Session timeouts that the first registration waits for the previous incarnation to expire. */
const DUPLICATE_GRACE_SESSIONS = 3;
/** Errors from a controller that is stopping or overloaded. The registration is retried. */
const TRANSIENT_ERRORS: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  "LIMIT_EXCEEDED",
  "SHUTTING_DOWN",
]);
/** How releases up to 0.6.0 refuse a broker that does not support their cluster's level. */
const REFUSED_LEVEL = /metadata\.version .*; (?:the cluster is at|this cluster has) (\d+)$/;
/** A stopping broker gives up after this many session timeouts without an active controller. */
const CONTROLLER_ABSENT_SESSIONS = 2;

export class ControllerSession {
  readonly #ports: Ports;
  readonly #options: ControllerSessionOptions;
  #links: readonly VoterLink[] = [];
  /** Majorities are computed over all voters, including those that have no link yet. */
  #votersCount = 0;
  readonly #clockCheck: ClockCheck;
  readonly #activeWaiters = new Set<() => void>();
  #brokerEpoch: BrokerEpoch = NONE;
  #registering = false;
  /** False until a registration succeeds, and whenever the controller has lost this incarnation. */
  #isRegistered = false;
  #duplicateSinceMs: number | undefined;
  #wantShutdown = false;
  #onMayShutDown: (() => void) | undefined;
  #ticker: Timer | undefined;
  #lastTickMs = 0;
  /** Undefined after a heartbeat was left out. */
  #lastSent:
    | { readonly heartbeat: Heartbeat; readonly writesCount?: number | undefined }
    | undefined;
  #closed = false;

  constructor(ports: Ports, options: ControllerSessionOptions) {
    this.#ports = ports;
    this.#options = options;
    this.#clockCheck = new ClockCheck(ports.logger, {
      clock: options.clock,
      toleranceMs: options.clockOffsetMaxMs,
      agreedTime: options.agreedTime,
      votersCount: () => this.#votersCount,
      isVoter: (id) => this.#links.some(({ voter }) => voter.id === id),
    });
    this.setVoters(options);
  }

  /** Keeps a session with each of these voters, and with no other. */
  setVoters({
    voters,
    undiscoveredCount = 0,
  }: Pick<ControllerSessionOptions, "voters" | "undiscoveredCount">): void {
    if (this.#closed) return;
    const before = this.#links;
    this.#votersCount = voters.length + undiscoveredCount;
    this.#links = voters.map((voter) => {
      const link = before.find((each) => each.voter.id === voter.id) ?? this.#newLink(voter);
      link.voter = voter;
      return link;
    });
    for (const link of before) if (!this.#links.includes(link)) link.close();
    if (this.#ticker === undefined) return;
    for (const link of this.#links) if (!before.includes(link)) link.open();
  }

  #newLink(voter: VoterAddress): VoterLink {
    return new VoterLink(this.#ports, {
      voter,
      clocks: this.#options.clock.exchange(),
      heartbeat: () => this.#heartbeat(),
      onStatus: (changed) => this.#onStatus(changed),
      onAnswer: this.#options.onAnswer,
    });
  }

  /** -1 until the controller has answered this incarnation's registration. */
  get brokerEpoch(): BrokerEpoch {
    return this.#brokerEpoch;
  }

  /** The last known active controller, or -1 if unknown. */
  get activeId(): BrokerId {
    return this.#active()?.voter.id ?? NONE;
  }

  /** Whether the active controller reports this broker as fenced. Local metadata may lag behind. */
  get isFenced(): boolean {
    return this.#active()?.status?.fenced === true;
  }

  /** How this machine's clock keeps the broker from registering, or "". */
  get clockProblem(): string {
    return this.#clockCheck.problem;
  }

  start(): void {
    this.#lastTickMs = this.#ports.clock.monotonicMs();
    for (const link of this.#links) link.open();
    this.#ticker = this.#ports.timers.every(this.#options.heartbeatIntervalMs, () => this.#tick());
  }

  /** Sends heartbeats immediately. Call it when the state that they report has changed. */
  sendHeartbeats(): void {
    if (!this.#closed) this.#send(this.#heartbeat());
  }

  /**
   * Sends a request to the active controller, waiting up to `timeoutMs` for one to be elected. If
   * the controller answers that it is not active, it has done nothing and the request goes to its
   * successor.
   *
   * Rejects with the controller's error, NO_QUORUM if no active controller was found,
   * REQUEST_TIMED_OUT if the outcome is unknown, or SHUTTING_DOWN after `close`. A topic deletion
   * that had to wait is not forwarded: it rejects with NOT_CONTROLLER as soon as there is a
   * controller, so that the client retries.
   */
  async request<Name extends ControllerRequestName>(
    name: Name,
    body: ControllerRequests[Name]["request"],
    timeoutMs: number,
  ): Promise<ControllerRequests[Name]["reply"]> {
    const deadlineMs = this.#ports.clock.monotonicMs() + timeoutMs;
    let askedTerm: Term = NONE;
    for (;;) {
      const active = this.#active();
      const link = active ?? (await this.#nextActive(deadlineMs));
      if (this.#closed) throw new OttlaError("SHUTTING_DOWN", "the broker is shutting down");
      const remainingMs = deadlineMs - this.#ports.clock.monotonicMs();
      const asked = askedTerm !== NONE;
      if (link === undefined || remainingMs <= 0) throw this.#timeoutError(name, timeoutMs, asked);
      // While the request waited, the client may have deleted the topic through another broker and
      // recreated it. Deleting by name would then remove the new topic and its acknowledged
      // records.
      if (name === "delete-topics" && (asked || active === undefined)) {
        const message =
          "the active controller changed while the deletion waited; nothing was deleted";
        throw new OttlaError("NOT_CONTROLLER", message);
      }
      const term = link.status?.term ?? askedTerm;
      // The controller that was asked earlier may have applied the request. A controller of an
      // older term cannot know that, and a leader that trusted its refusal would advance the high
      // watermark past an ISR member.
      if (term < askedTerm) {
        link.demote();
        continue;
      }
      askedTerm = term;
      const outcome = await link.request(name, body, remainingMs);
      switch (outcome.kind) {
        case "reply":
          return outcome.body as ControllerRequests[Name]["reply"];
        case "error":
          if (mayAskAgain(name, outcome.error.code)) {
            link.demote();
            continue;
          }
          this.#checkStale(body, outcome.error);
          throw itemToError(outcome.error);
        case "timeout":
          throw this.#timeoutError(name, timeoutMs, true);
        case "broken":
          if (!REPEATABLE.has(name)) throw unansweredError(name);
      }
    }
  }

  /** See `readIndex` in read-index.ts. Returns undefined at once if no controller is active. */
  async readIndex(timeoutMs: number): Promise<LogIndex | undefined> {
    return this.#active() === undefined
      ? undefined
      : await readIndex(this.#links, timeoutMs, this.#votersCount);
  }

  /**
   * Starts a controlled shutdown. Heartbeats request it until the controller has moved this
   * broker's partition leaderships away. Resolves to true once the controller agrees. Resolves to
   * false after `timeoutMs`, or after a long time without an active controller: when a cluster is
   * stopped broker by broker, the last brokers have no quorum to ask.
   */
  requestShutdown(timeoutMs: number): Promise<boolean> {
    this.#wantShutdown = true;
    if (this.#brokerEpoch === NONE) return Promise.resolve(false);
    const { heartbeatIntervalMs, sessionTimeoutMs } = this.#options;
    const { clock, timers } = this.#ports;
    return new Promise((resolve) => {
      let lastActiveMs = clock.monotonicMs();
      const deadlineMs = lastActiveMs + timeoutMs;
      const end = (moved: boolean): void => {
        this.#onMayShutDown = undefined;
        timer.cancel();
        resolve(moved);
      };
      const timer = timers.every(heartbeatIntervalMs, () => {
        const nowMs = clock.monotonicMs();
        if (this.#active() !== undefined) lastActiveMs = nowMs;
        const alone = nowMs - lastActiveMs >= CONTROLLER_ABSENT_SESSIONS * sessionTimeoutMs;
        if (alone || nowMs >= deadlineMs) end(false);
      });
      this.#onMayShutDown = () => end(true);
      this.sendHeartbeats();
    });
  }

  close(): void {
    this.#closed = true;
    this.#ticker?.cancel();
    for (const link of this.#links) link.close();
    this.#wakeWaiters();
  }

  #heartbeat(): Heartbeat {
    const { brokerId, incarnationId, condition } = this.#options;
    return {
      type: "heartbeat",
      brokerId,
      incarnationId,
      brokerEpoch: this.#brokerEpoch,
      wantShutdown: this.#wantShutdown,
      intervalMs: this.#options.heartbeatIntervalMs,
      ...condition(),
    };
  }

  #tick(): void {
    const nowMs = this.#ports.clock.monotonicMs();
    // After a process stall, timers fire before sockets are read, so the voters only appear to be
    // silent. They also had no heartbeat to answer, so the stall does not count as their silence.
    const lateMs = nowMs - this.#lastTickMs - this.#options.heartbeatIntervalMs;
    const stalled = lateMs > this.#options.heartbeatIntervalMs;
    this.#lastTickMs = nowMs;
    if (!stalled) {
      for (const link of this.#links) link.dropIfSilent(this.#allowedSilenceMs(link));
      const heartbeat = this.#heartbeat();
      if (this.#maySkip(heartbeat)) this.#lastSent = undefined;
      else
        this.#send(
          heartbeat,
          this.#links.filter((link) => !link.isBackedUp),
        );
      return;
    }
    for (const link of this.#links) link.excuseSilence(lateMs);
    // The heartbeat waits for one round of input. Disk writes that completed during the stall have
    // not been processed yet, so the heartbeat would report a hung disk.
    this.#ports.timers.yield().then(
      () => this.sendHeartbeats(),
      (error: unknown) => this.#ports.fatal("a heartbeat failed", error),
    );
  }

  #send(heartbeat: Heartbeat, links = this.#links): void {
    this.#lastSent = { heartbeat, writesCount: this.#options.writesCount?.() };
    for (const link of links) link.sendHeartbeat(heartbeat);
  }

  #maySkip(heartbeat: Heartbeat): boolean {
    const [options, last, status] = [this.#options, this.#lastSent, this.#active()?.status];
    if (last?.writesCount === undefined || status === undefined) return false;
    return (
      restingGapMs(options) > options.heartbeatIntervalMs &&
      last.writesCount === options.writesCount?.() &&
      isAtRest(heartbeat, last.heartbeat, status, options)
    );
  }

  /** Requests to a frozen controller must not wait for a long session timeout once it is replaced. */
  #allowedSilenceMs(link: VoterLink): number {
    const isReplaced = link.status?.active === true && link !== (this.#active() ?? link);
    return isReplaced ? 2 * this.#options.heartbeatIntervalMs : this.#options.sessionTimeoutMs;
  }

  /**
   * The voter that claims to be active in the highest term. A deposed one may still claim it too.
   */
  #active(): VoterLink | undefined {
    let best: VoterLink | undefined;
    for (const link of this.#links) {
      if (link.status?.active !== true) continue;
      if (this.#options.isForeign?.(link.voter.id) === true) continue;
      if (best?.status === undefined || link.status.term > best.status.term) best = link;
    }
    return best;
  }

  #nextActive(deadlineMs: number): Promise<VoterLink | undefined> {
    return new Promise((resolve) => {
      const delayMs = Math.max(0, deadlineMs - this.#ports.clock.monotonicMs());
      const wake = (): void => {
        timer.cancel();
        this.#activeWaiters.delete(wake);
        resolve(this.#active());
      };
      const timer = this.#ports.timers.after(delayMs, wake);
      if (this.#closed) wake();
      else this.#activeWaiters.add(wake);
    });
  }

  #onStatus(link: VoterLink): void {
    if (this.#closed) return;
    const isStarting = this.#brokerEpoch === NONE;
    const refusal = isStarting ? this.#clockCheck.refusal() : undefined;
    if (refusal !== undefined) {
      this.#fatal(refusal);
      return;
    }
    if (link.status?.probeDisk === true) this.#options.onProbeWanted?.();
    const active = this.#active();
    if (active === undefined) return;
    this.#wakeWaiters();
    if (active !== link || active.status === undefined) return;
    this.#options.onActiveStatus?.(active.status);
    // Only the registration reply carries the broker epoch. That reply may have timed out, or a
    // deposed controller may have refused a registration that its successor then committed. In both
    // cases the broker registers again.
    if (!active.status.registered) this.#isRegistered = false;
    // A stopping broker never registers, because that would undo its decommission. Without a
    // registration, it has no leaderships to hand over.
    if (this.#wantShutdown) {
      if (active.status.mayShutDown || !active.status.registered) this.#onMayShutDown?.();
      return;
    }
    if (this.#isRegistered || this.#registering) return;
    if (isStarting && !this.#clockCheck.passes()) return;
    this.#register().catch((error: unknown) => this.#fatal(error));
  }

  #wakeWaiters(): void {
    for (const wake of [...this.#activeWaiters]) wake();
  }

  /** Makes one attempt. If the broker is still unregistered, the next status triggers another. */
  async #register(): Promise<void> {
    this.#registering = true;
    try {
      const { requestTimeoutMs, registration } = this.#options;
      const reply = await this.request("register-broker", registration(), requestTimeoutMs);
      this.#duplicateSinceMs = undefined;
      this.#brokerEpoch = reply.brokerEpoch;
      this.#isRegistered = true;
      this.#options.onRegistered(reply.brokerEpoch, reply.index);
      this.sendHeartbeats();
    } catch (thrown) {
      if (!(thrown instanceof OttlaError)) throw thrown;
      this.#onRegistrationRefused(thrown);
    } finally {
      this.#registering = false;
    }
  }

  /**
   * After a quick restart the previous incarnation may still have a session, which has to expire
   * first. If this incarnation had already registered, a duplicate means that a newer one replaced
   * it.
   */
  #onRegistrationRefused(error: OttlaError): void {
    if (this.#closed) return;
    if (error.code === "DUPLICATE_BROKER_REGISTRATION" && this.#brokerEpoch === NONE) {
      const nowMs = this.#ports.clock.monotonicMs();
      this.#duplicateSinceMs ??= nowMs;
      const graceMs = DUPLICATE_GRACE_SESSIONS * this.#options.sessionTimeoutMs;
      if (nowMs - this.#duplicateSinceMs < graceMs) return;
    } else if (error.code === "INCONSISTENT_CLUSTER_ID" && this.#options.isStray?.() === false) {
      return;
    } else if (error.retriable || TRANSIENT_ERRORS.has(error.code)) {
      this.#ports.logger.debug("retrying broker registration", { code: error.code });
      return;
    }
    const level = Number(REFUSED_LEVEL.exec(error.message)?.[1] ?? 0);
    this.#fatal(needsMigration(level) ? fullStopError(level) : error);
  }

  /** A stale current epoch is fatal, because it means that a newer incarnation has registered. */
  #checkStale(body: unknown, error: ItemError): void {
    if (error.code !== "STALE_BROKER_EPOCH" || !this.#isRegistered) return;
    const { brokerEpoch } = body as { readonly brokerEpoch?: BrokerEpoch };
    if (brokerEpoch === this.#brokerEpoch) this.#fatal(itemToError(error));
  }

  #fatal(error: unknown): void {
    if (this.#closed) return;
    const why = error instanceof Error ? error.message : String(error);
    this.#ports.fatal(`the cluster rejected this broker: ${why}`, error);
  }

  #timeoutError(name: ControllerRequestName, timeoutMs: number, asked: boolean): OttlaError {
    return asked
      ? new OttlaError(
          "REQUEST_TIMED_OUT",
          `the active controller did not answer ${name} within ${timeoutMs} ms`,
        )
      : new OttlaError("NO_QUORUM", `no active controller was found within ${timeoutMs} ms`);
  }
}

/** The code is the one that clients know for an unknown outcome. */
function unansweredError(name: ControllerRequestName): OttlaError {
  return new OttlaError(
    "REQUEST_TIMED_OUT",
    `the connection to the active controller ended before it answered ${name}; the change may have been applied`,
  );
}

/**
 * REQUEST_TIMED_OUT means that the term ended, and the next controller may still commit the change.
 */
function mayAskAgain(name: ControllerRequestName, code: ErrorCode): boolean {
  return code === "NOT_CONTROLLER" || (code === "REQUEST_TIMED_OUT" && REPEATABLE.has(name));
}

export function itemToError(error: ItemError): OttlaError {
  return new OttlaError(
    error.code,
    error.message,
    error.field === undefined ? {} : { field: error.field },
  );
}

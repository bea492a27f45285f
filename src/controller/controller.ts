/**
 * The controller. Every voter runs one, and the one on the leader of the metadata log is active.
 * Every change takes the same path: decide on the speculative image, propose, await the commit,
 * reply.
 */

import type { BrokerConfig } from "../config/broker-config.ts";
import type { ControllerRequestName, ControllerRequests, ItemError } from "../metadata/commands.ts";
import {
  decideControlledShutdown,
  hasLeadersToMove,
} from "../metadata/decide/controlled-shutdown.ts";
import type { DecideContext, Decision } from "../metadata/decide/decision.ts";
import { decideBalance } from "../metadata/decide/elect-leaders.ts";
import { decideFoundCluster } from "../metadata/decide/found-cluster.ts";
import { decideReassignmentStep } from "../metadata/decide/reassignment-step.ts";
import { decideRegisterBroker } from "../metadata/decide/register-broker.ts";
import { decideAssignDirectories } from "../metadata/decide/replica-reports.ts";
import type { MetadataImage } from "../metadata/image.ts";
import { isActive } from "../metadata/reassignment-job.ts";
import type { MetadataRecord } from "../metadata/records.ts";
import type { ControllerDown, ControllerUp, Heartbeat } from "../metadata/session-messages.ts";
import { OttlaError, toOttlaError } from "../model/errors.ts";
import {
  type BrokerId,
  type IncarnationId,
  type LogIndex,
  NONE,
  type Term,
  uuidFrom,
} from "../model/ids.ts";
import { LIMITS } from "../model/limits.ts";
import type { Timer } from "../ports/clock.ts";
import type { PeerStream } from "../ports/peer-network.ts";
import type { Ports } from "../ports/ports.ts";
import type { LeadershipListener, MetadataLoader } from "../quorum/metadata-loader.ts";
import type { MetadataLog } from "../quorum/metadata-log.ts";
import { ActiveTerm } from "./active-term.ts";
import { BrokerFencing, type ChangeOutcomes, PARTITIONS_PER_DECISION } from "./broker-fencing.ts";
import { BrokerLiveness } from "./broker-liveness.ts";
import { countNoElections, reportChanges } from "./committed-changes.ts";
import { showCluster } from "./controller-metrics.ts";
import { DECISIONS, type DecidedRequestName } from "./decisions.ts";
import { PROBE_FROM_MS } from "./disk-comparison.ts";
import { describeQuorum } from "./quorum.ts";
import { HEARTBEAT, isRequestName, REQUEST_ENVELOPE, REQUEST_SHAPES } from "./request-shapes.ts";

export interface ControllerOptions {
  readonly ports: Ports;
  readonly config: BrokerConfig;
  /** The controller registers itself as the loader's leadership listener. */
  readonly loader: MetadataLoader;
  /** Not called before the first activation or session. */
  readonly log: () => MetadataLog;
}

type Stream = PeerStream<ControllerDown, ControllerUp>;

interface Session {
  readonly stream: Stream;
  /** The last heartbeat, which identifies the broker. */
  heartbeat: Heartbeat | undefined;
}

const TICK_MS = 100;
/** A tick that is this late means that this process stalled, not that the brokers were silent. */
const STALL_MS = 200;
/** Partitions whose leaders are moved in one step of a controlled shutdown or of balancing. */
const STEP_PARTITIONS = 500;
const SESSIONS_MAX = 4_096;

export class Controller implements LeadershipListener {
  readonly #ports: Ports;
  readonly #config: BrokerConfig;
  readonly #loader: MetadataLoader;
  readonly #log: () => MetadataLog;
  readonly #liveness: BrokerLiveness;
  readonly #sessions = new Set<Session>();
  /** Brokers whose leaders are being moved away. */
  readonly #moving = new Set<BrokerId>();
  readonly #timers: readonly Timer[];
  #active: ActiveTerm | undefined;
  #fencing: BrokerFencing | undefined;
  /** Brokers are asked for test writes until this time. */
  #probeUntilMs = Number.NEGATIVE_INFINITY;
  /** The last image in which the reassignment job had to wait. */
  #jobWaitsIn: MetadataImage | undefined;
  #leaderId: BrokerId = NONE;
  #term: Term = 0;
  #requestsInFlight = 0;
  #lastTickMs: number;
  /** No broker is fenced for silence before this time, because this process stalled. */
  #graceUntilMs = Number.NEGATIVE_INFINITY;
  /** The last step of leader balancing was full, so the next tick takes another. */
  #isBalancing = false;
  #closed = false;

  constructor(options: ControllerOptions) {
    const { ports, config, loader } = options;
    this.#ports = ports;
    this.#config = config;
    this.#loader = loader;
    this.#log = options.log;
    this.#liveness = new BrokerLiveness({
      sessionTimeoutMs: config.sessionTimeoutMs,
      reconnectMs: config.sessionReconnectMs,
    });
    this.#lastTickMs = ports.clock.monotonicMs();
    const balanceMs = config.leaderImbalanceCheckIntervalMs;
    this.#timers = [
      ports.timers.every(TICK_MS, () => this.#tick()),
      ...(config.autoLeaderRebalanceEnable
        ? [ports.timers.every(balanceMs, () => this.#balance())]
        : []),
    ];
    loader.setLeadershipListener(this);
    loader.subscribe((delta) => this.#sendStatusTo(delta.changedBrokers));
    countNoElections(ports.meter);
    ports.meter.onCollect((set) => {
      const active = this.#active !== undefined;
      set("kafka_controller_kafkacontroller_activecontrollercount", {}, active ? 1 : 0);
      const { index } = loader.image;
      set("kafka_controller_kafkacontroller_lastappliedrecordoffset", {}, index);
      const { commitIndex } = this.#log().status();
      set("kafka_controller_kafkacontroller_lastcommittedrecordoffset", {}, commitIndex);
      if (!active) return;
      set("ottla_controller_pending_requests", {}, this.#requestsInFlight);
      showCluster(set, loader.image);
    });
  }

  /** Whether this node is the active controller. */
  get active(): boolean {
    return this.#active !== undefined;
  }

  /** Accepts a broker's session stream. */
  accept(stream: Stream): void {
    if (this.#closed || this.#sessions.size >= SESSIONS_MAX) {
      stream.close();
      return;
    }
    const session: Session = { stream, heartbeat: undefined };
    this.#sessions.add(session);
    stream.onMessage = (message) => this.#onMessage(session, message);
    stream.onDrain = () => undefined;
    stream.onEnd = () => this.#onEnd(session);
  }

  becomeActive(term: Term): void {
    const { clock, logger, random } = this.#ports;
    const active = new ActiveTerm({
      term,
      sinceMs: clock.monotonicMs(),
      log: this.#log(),
      committedImage: () => this.#loader.image,
    });
    this.#active = active;
    this.#term = term;
    this.#leaderId = this.#config.nodeId;
    logger.info("became the active controller", { term });
    const { clusterId, properties } = this.#config;
    if (active.image.metadataVersion === 0) {
      const records = decideFoundCluster(clusterId ?? uuidFrom(random.bytes(16)), properties);
      this.#change(active, "found the cluster", records);
    }
    this.#fencing = new BrokerFencing(this.#ports, {
      config: this.#config,
      active,
      liveness: this.#liveness,
      log: this.#log(),
      committedImage: () => this.#loader.image,
      heartbeats: () => [...this.#sessions].flatMap(({ heartbeat }) => heartbeat ?? []),
      change: (purpose, records, outcomes) => this.#change(active, purpose, records, outcomes),
    });
    this.#fencing.settle();
    this.#fenceDeadBrokers();
    for (const session of this.#sessions) this.#sendStatus(session);
  }

  resign(): void {
    if (this.#active === undefined) return;
    this.#active.end();
    this.#active = undefined;
    this.#fencing = undefined;
    this.#ports.logger.info("this node is no longer the active controller", { term: this.#term });
    if (this.#closed) return;
    for (const session of this.#sessions) this.#sendStatus(session);
  }

  leaderChanged(leaderId: BrokerId, term: Term): void {
    this.#leaderId = leaderId;
    this.#term = term;
  }

  /** Ends all sessions. Idempotent. */
  close(): void {
    this.#closed = true;
    for (const timer of this.#timers) timer.cancel();
    for (const { stream } of this.#sessions) stream.close();
    this.#sessions.clear();
    this.#active?.end();
  }

  #onMessage(session: Session, message: ControllerUp): void {
    if (this.#closed || !this.#sessions.has(session)) return;
    try {
      if (message.type === "heartbeat") {
        this.#onHeartbeat(session, HEARTBEAT(message, "heartbeat"));
        return;
      }
      const { id } = REQUEST_ENVELOPE(message, "request");
      this.#answer(session, id, message).catch((error: unknown) => {
        this.#ports.fatal("failed to answer a controller request", error);
      });
    } catch (thrown) {
      if (!(thrown instanceof OttlaError)) throw thrown;
      this.#ports.logger.warn("closed a broker session after an invalid message", {
        broker: session.heartbeat?.brokerId,
        reason: thrown.message,
      });
      session.stream.close();
      this.#onEnd(session);
    }
  }

  #onEnd(session: Session): void {
    if (!this.#sessions.delete(session)) return;
    const { clock, timers } = this.#ports;
    this.#liveness.ended(session, clock.monotonicMs());
    if (session.heartbeat === undefined) return;
    timers.after(this.#config.sessionReconnectMs, () => this.#fenceDeadBrokers());
  }

  #onHeartbeat(session: Session, heartbeat: Heartbeat): void {
    const { brokerId, incarnationId } = heartbeat;
    const earlier = session.heartbeat;
    if (earlier !== undefined && earlier.incarnationId !== incarnationId) {
      throw new OttlaError("INVALID_REQUEST", "the incarnation id cannot change within a session", {
        field: "incarnationId",
      });
    }
    session.heartbeat = heartbeat;
    const nowMs = this.#ports.clock.monotonicMs();
    this.#liveness.heard(session, brokerId, incarnationId, nowMs);
    if ((heartbeat.disk?.pendingMs ?? 0) > PROBE_FROM_MS && this.#sessions.size > 1) {
      this.#probeUntilMs = nowMs + 2 * this.#config.heartbeatIntervalMs;
    }
    if (earlier === undefined) this.#endOlder(incarnationId);
    if (!this.#sessions.has(session)) return;
    const active = this.#active;
    if (active?.accepting === true && this.#fencing?.onHeartbeat(heartbeat) === true) {
      this.#shutDown(active, brokerId);
    }
    this.#sendStatus(session);
  }

  /**
   * Closes an incarnation's older sessions. A broker that opens a session has abandoned the
   * previous one and resends its unanswered requests. A delayed copy on the old session could
   * arrive after newer requests and undo them. The session that was opened last wins, even if an
   * older one delivers its heartbeat later.
   */
  #endOlder(incarnationId: IncarnationId): void {
    const sameIncarnation = [...this.#sessions].filter(
      ({ heartbeat }) => heartbeat?.incarnationId === incarnationId,
    );
    for (const older of sameIncarnation.slice(0, -1)) {
      older.stream.close();
      this.#onEnd(older);
    }
  }

  #shutDown(active: ActiveTerm, brokerId: BrokerId): void {
    if (this.#moving.has(brokerId)) return;
    const isMarked = active.image.brokers.get(brokerId)?.inControlledShutdown === true;
    if (isMarked && !hasLeadersToMove(active.image, brokerId)) return;
    this.#moveLeaders(active, brokerId).catch((error: unknown) => this.#failed("shutdown", error));
  }

  async #moveLeaders(active: ActiveTerm, brokerId: BrokerId): Promise<void> {
    this.#moving.add(brokerId);
    this.#ports.logger.info("moving leaders off a broker for controlled shutdown", {
      broker: brokerId,
    });
    try {
      for (;;) {
        if (!active.accepting) return;
        const records = decideControlledShutdown(active.image, brokerId, {
          limit: STEP_PARTITIONS,
          properties: this.#config.properties,
        });
        if (records.length === 0) break;
        await this.#commit(active, records);
      }
    } finally {
      this.#moving.delete(brokerId);
    }
    this.#sendStatusTo(new Set([brokerId]));
  }

  #tick(): void {
    const nowMs = this.#ports.clock.monotonicMs();
    this.#noticeStall(nowMs);
    this.#lastTickMs = nowMs;
    this.#fenceDeadBrokers();
    if (this.#active?.accepting === true) this.#fencing?.settle();
    if (this.#active?.accepting === true) this.#advanceJob(this.#active);
    if (this.#isBalancing) this.#balance();
    const { brokers } = this.#loader.image;
    this.#liveness.forget(
      nowMs,
      (id, incarnation) => brokers.get(id)?.incarnationId === incarnation,
    );
  }

  /**
   * After a process stall, timers fire before sockets are read, so every broker would appear dead.
   * Fencing is suspended until the pending input is read and one more heartbeat interval has
   * passed.
   */
  #noticeStall(nowMs: number): void {
    const lateMs = nowMs - this.#lastTickMs - TICK_MS;
    if (lateMs <= STALL_MS) return;
    this.#ports.logger.warn("the event loop was stalled", { lateMs });
    this.#liveness.stalled(lateMs, nowMs);
    this.#graceUntilMs = Number.POSITIVE_INFINITY;
    this.#drainInput().catch((error: unknown) => this.#failed("drain", error));
  }

  async #drainInput(): Promise<void> {
    const { timers, clock } = this.#ports;
    await timers.yield();
    await timers.yield();
    this.#graceUntilMs = clock.monotonicMs() + this.#config.heartbeatIntervalMs;
  }

  #fenceDeadBrokers(): void {
    if (this.#active?.accepting !== true || this.#closed) return;
    const nowMs = this.#ports.clock.monotonicMs();
    this.#noticeStall(nowMs);
    if (nowMs < this.#graceUntilMs) return;
    this.#fencing?.fenceDead();
  }

  #advanceJob(active: ActiveTerm): void {
    const { image } = active;
    if (!isActive(image.reassignmentJob) || image === this.#jobWaitsIn) return;
    const records = decideReassignmentStep(image, Math.floor(this.#ports.clock.wallMs()));
    this.#jobWaitsIn = records.length === 0 ? image : undefined;
    const committed = (): void => {
      const last = records.at(-1);
      if (last?.type !== "reassignment-job-change" || last.state === undefined) return;
      const { id, kind } = image.reassignmentJob ?? {};
      this.#ports.logger.info("the reassignment job changed state", {
        id,
        kind,
        state: last.state,
      });
    };
    this.#change(active, "advance the reassignment job", records, { committed });
  }

  #balance(): void {
    this.#isBalancing = false;
    const active = this.#active;
    if (active?.accepting !== true) return;
    const { properties } = this.#config;
    const records = decideBalance(active.image, { limit: STEP_PARTITIONS, properties });
    this.#change(active, "balance", records, {
      committed: () => {
        this.#isBalancing = records.length >= STEP_PARTITIONS;
      },
    });
  }

  /** Commits a change that no request is waiting for. */
  #change(
    active: ActiveTerm,
    purpose: string,
    records: readonly MetadataRecord[],
    { committed, failed }: ChangeOutcomes = {},
  ): void {
    if (records.length === 0) return;
    this.#commit(active, records)
      .then(committed)
      .catch((error: unknown) => {
        failed?.();
        this.#failed(purpose, error);
      });
  }

  async #commit(active: ActiveTerm, records: readonly MetadataRecord[]): Promise<LogIndex> {
    const before = active.image;
    const index = await active.propose(records);
    reportChanges(this.#ports, { before, after: this.#loader.image }, records);
    return index;
  }

  /** Logs a failed change. The next tick or the next controller retries it. */
  #failed(purpose: string, error: unknown): void {
    if (error instanceof OttlaError) {
      this.#ports.logger.warn("metadata change failed", { purpose, reason: error.message });
    } else if (!this.#closed) {
      this.#ports.fatal(`the controller could not ${purpose}`, error);
    }
  }

  async #answer(
    session: Session,
    id: number,
    { name, body }: Extract<ControllerUp, { readonly type: "request" }>,
  ): Promise<void> {
    this.#requestsInFlight++;
    let reply: ControllerDown;
    try {
      reply = { type: "reply", id, body: await this.#handle(name, body), error: null };
    } catch (thrown) {
      reply = { type: "reply", id, body: null, error: this.#errorOf(name, thrown) };
    } finally {
      this.#requestsInFlight--;
    }
    if (this.#sessions.has(session)) session.stream.send(reply);
  }

  #errorOf(name: string, thrown: unknown): ItemError {
    const { code, message, field } = toOttlaError(thrown);
    if (!(thrown instanceof OttlaError)) {
      this.#ports.logger.error("a request failed", { request: name, reason: message });
    }
    return field === undefined ? { code, message } : { code, message, field };
  }

  async #handle(name: ControllerRequestName, body: unknown): Promise<unknown> {
    if (!isRequestName(name)) {
      throw new OttlaError("INVALID_REQUEST", `unknown controller request ${String(name)}`, {
        field: "name",
      });
    }
    const active = this.#active;
    if (active?.accepting !== true) {
      throw new OttlaError("NOT_CONTROLLER", `node ${this.#config.nodeId} is not active`);
    }
    if (this.#requestsInFlight > LIMITS.controllerPendingCount) {
      throw new OttlaError(
        "LIMIT_EXCEEDED",
        `${LIMITS.controllerPendingCount} requests are already pending in the controller`,
      );
    }
    switch (name) {
      case "describe-quorum":
        REQUEST_SHAPES[name](body, "");
        return describeQuorum(this.#log().status());
      case "register-broker":
        return this.#register(active, REQUEST_SHAPES[name](body, ""));
      case "assign-directories": {
        const request = REQUEST_SHAPES[name](body, "");
        const { index } = await this.#decided(active, (image) =>
          decideAssignDirectories(image, request, this.#context(0)),
        );
        return { index };
      }
      default:
        return this.#decide(active, name, body);
    }
  }

  async #register(
    active: ActiveTerm,
    request: ControllerRequests["register-broker"]["request"],
  ): Promise<ControllerRequests["register-broker"]["reply"]> {
    const { brokerId } = request;
    this.#fenceDeadBrokers();
    if (this.#fencing?.isAboutToFence(brokerId) === true) {
      const message = "the controller is still finding out which brokers have restarted";
      throw new OttlaError("BROKER_NOT_AVAILABLE", message);
    }
    const { reply, index } = await this.#decided(active, (image) => {
      const known = image.brokers.get(brokerId)?.incarnationId;
      const nowMs = this.#ports.clock.monotonicMs();
      const alive =
        known !== undefined && this.#liveness.verdict(brokerId, known, nowMs) === "alive";
      return decideRegisterBroker(image, request, {
        ...this.#context(0),
        liveIncarnation: alive ? known : undefined,
      });
    });
    if (active === this.#active) this.#fencing?.onRegistered(brokerId, index);
    return { ...reply, index };
  }

  async #decide<Name extends DecidedRequestName>(
    active: ActiveTerm,
    name: Name,
    body: unknown,
  ): Promise<ControllerRequests[Name]["reply"]> {
    const request = REQUEST_SHAPES[name](body, "");
    const topicsCount =
      name === "create-topics"
        ? (request as ControllerRequests["create-topics"]["request"]).topics.length
        : 0;
    const context = this.#context(Math.min(topicsCount, LIMITS.topicsPerRequestCount));
    const { reply } = await this.#decided<ControllerRequests[Name]["reply"]>(
      active,
      (image, previous) => DECISIONS[name](image, request, context, previous),
    );
    return reply;
  }

  /** A reply depends on the speculative image, so it waits for the commit. So does a refusal. */
  async #decided<Reply>(
    active: ActiveTerm,
    decide: (image: MetadataImage, previous?: Reply) => Decision<Reply>,
    previous?: Reply,
  ): Promise<{ readonly reply: Reply; readonly index: LogIndex }> {
    let decision: Decision<Reply>;
    try {
      decision = decide(active.image, previous);
    } catch (refusal) {
      await active.committed();
      throw refusal;
    }
    const { records, reply, isPart } = decision;
    if (records.length > 0) {
      const index = await this.#commit(active, records);
      return isPart === true ? await this.#decideNextPart(active, decide, reply) : { reply, index };
    }
    await active.committed();
    return { reply, index: this.#loader.image.index };
  }

  /**
   * Decides the next part of a request after one part was committed. NOT_CONTROLLER becomes
   * REQUEST_TIMED_OUT, because it would make the broker resend the whole request, including that
   * part.
   */
  async #decideNextPart<Reply>(
    active: ActiveTerm,
    decide: (image: MetadataImage, previous?: Reply) => Decision<Reply>,
    previous: Reply,
  ): Promise<{ readonly reply: Reply; readonly index: LogIndex }> {
    try {
      return await this.#decided(active, decide, previous);
    } catch (thrown) {
      const { code, message } = toOttlaError(thrown);
      if (code !== "NOT_CONTROLLER") throw thrown;
      throw new OttlaError("REQUEST_TIMED_OUT", `the request was partly applied: ${message}`);
    }
  }

  #context(topicsCount: number): DecideContext {
    const { random } = this.#ports;
    return {
      properties: this.#config.properties,
      votersCount: this.#config.bootstrapServers?.length || this.#config.voters.length,
      seed: random.below(2 ** 32),
      topicIds: Array.from({ length: topicsCount }, () => uuidFrom(random.bytes(16))),
      limit: PARTITIONS_PER_DECISION,
      wallMs: Math.floor(this.#ports.clock.wallMs()),
    };
  }

  #sendStatusTo(brokers: ReadonlySet<BrokerId>): void {
    if (brokers.size === 0) return;
    for (const session of this.#sessions) {
      const { heartbeat } = session;
      if (heartbeat !== undefined && brokers.has(heartbeat.brokerId)) this.#sendStatus(session);
    }
  }

  #sendStatus({ stream, heartbeat }: Session): void {
    if (heartbeat === undefined) return;
    const active = this.#active;
    const { clock } = this.#ports;
    const status = {
      type: "status",
      leaderId: this.#leaderId,
      term: this.#term,
      wallMs: clock.wallMs(),
      ...(clock.monotonicMs() < this.#probeUntilMs ? { probeDisk: true } : {}),
    } as const;
    if (active === undefined) {
      const nothing = { fenced: false, registered: false, mayShutDown: false };
      stream.send({ active: false, ...nothing, ...status });
      return;
    }
    const broker = this.#loader.image.brokers.get(heartbeat.brokerId);
    const registered = broker?.incarnationId === heartbeat.incarnationId;
    const fenced = registered && broker.fenced;
    const stopped =
      registered &&
      !this.#moving.has(heartbeat.brokerId) &&
      (fenced ||
        (broker.inControlledShutdown && !hasLeadersToMove(active.image, heartbeat.brokerId)));
    const mayShutDown = heartbeat.wantShutdown && stopped;
    stream.send({ active: true, registered, fenced, mayShutDown, ...status });
  }
}

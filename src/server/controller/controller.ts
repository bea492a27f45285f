/**
 * The controller. Every voter runs one, and the one on the leader of the metadata log is active.
 * Every change takes the same path: decide on the speculative image, propose, await the commit,
 * reply. This file keeps the brokers' sessions and the timers.
 */

import type { BrokerConfig } from "../../core/config/broker-config.ts";
import { configNumber } from "../../core/config/values.ts";
import { hasLeadersToMove } from "../../core/metadata/decide/brokers/controlled-shutdown.ts";
import { withoutPreference } from "../../core/metadata/decide/brokers/hand-over.ts";
import { decideLabels, decideProfile } from "../../core/metadata/decide/brokers/heartbeat-facts.ts";
import { decideFoundCluster } from "../../core/metadata/decide/found-cluster.ts";
import { decideListedVoters } from "../../core/metadata/decide/voters/change-voters.ts";
import { Judge } from "../../core/metadata/health/judge.ts";
import type { MetadataImage } from "../../core/metadata/image.ts";
import { migrationRecords, needsMigration } from "../../core/metadata/migration.ts";
import type {
  ControllerDown,
  ControllerUp,
  Heartbeat,
} from "../../core/metadata/session-messages.ts";
import type { QuorumFacts } from "../../core/metadata/voters.ts";
import { OttlaError } from "../../core/model/errors.ts";
import {
  type BrokerId,
  type IncarnationId,
  NONE,
  type Term,
  uuidFrom,
} from "../../core/model/ids.ts";
import { SLOW } from "../../core/model/slow-brokers.ts";
import type { Timer } from "../../ports/clock.ts";
import type { PeerStream } from "../../ports/peer-network.ts";
import type { Ports } from "../../ports/ports.ts";
import type { ClockExchange, ClusterClock } from "../quorum/cluster-clock.ts";
import type { NodeHealth } from "../quorum/leader-choice.ts";
import type { LeadershipListener, MetadataLoader } from "../quorum/metadata-loader.ts";
import type { MetadataLog } from "../quorum/metadata-log.ts";
import { olderNodesError } from "../quorum/older-nodes.ts";
import { ActiveTerm } from "./active-term.ts";
import { AutoRepair } from "./auto-repair.ts";
import { BrokerFencing } from "./broker-fencing.ts";
import { countNoElections } from "./committed-changes.ts";
import { showCluster, showLimits, showPlacement } from "./controller-metrics.ts";
import { MetadataChanges } from "./metadata-changes.ts";
import { PartitionMoves } from "./partition-moves.ts";
import { describeQuorum, quorumFacts } from "./quorum.ts";
import { RecentDeletions } from "./recent-deletions.ts";
import { RequestHandler } from "./request-handler.ts";
import { HEARTBEAT, REQUEST_ENVELOPE } from "./session-shapes.ts";
import { SetAsideBrokers } from "./set-aside-brokers.ts";

export interface ControllerOptions {
  readonly ports: Ports;
  readonly config: BrokerConfig;
  readonly clock: ClusterClock;
  /** The controller registers itself as the loader's leadership listener. */
  readonly loader: MetadataLoader;
  /** Not called before the first activation or session. */
  readonly log: () => MetadataLog;
}

type Stream = PeerStream<ControllerDown, ControllerUp>;

interface Session {
  readonly stream: Stream;
  readonly clocks: ClockExchange;
  /** The last heartbeat, which identifies the broker. */
  heartbeat: Heartbeat | undefined;
}

const TICK_MS = 125;
/** A tick that is this late means that this process stalled, not that the brokers were silent. */
const STALL_MS = 200;
/** Node's timers can fire this much early. A dead broker would then be fenced a tick later. */
const EARLY_TIMER_MS = 1;
const SESSIONS_MAX = 4_096;

export class Controller implements LeadershipListener {
  readonly #ports: Ports;
  readonly #config: BrokerConfig;
  readonly #clock: ClusterClock;
  readonly #loader: MetadataLoader;
  readonly #log: () => MetadataLog;
  readonly #judge: Judge;
  readonly #changes: MetadataChanges;
  readonly #moves: PartitionMoves;
  readonly #repair: AutoRepair;
  readonly #requests: RequestHandler;
  readonly #sessions = new Set<Session>();
  readonly #timers: readonly Timer[];
  readonly #quorum = (): QuorumFacts => quorumFacts(this.#log(), this.#config.sessionTimeoutMs);
  #active: ActiveTerm | undefined;
  #fencing: BrokerFencing | undefined;
  #setAside: SetAsideBrokers | undefined;
  /** Brokers are asked for test writes until this time. */
  #probeUntilMs = Number.NEGATIVE_INFINITY;
  #leaderId: BrokerId = NONE;
  #term: Term = 0;
  #lastTickMs: number;
  /** No broker is fenced for silence before this time, because this process stalled. */
  #graceUntilMs = Number.NEGATIVE_INFINITY;
  #closed = false;

  constructor(options: ControllerOptions) {
    const { ports, config, loader } = options;
    this.#ports = ports;
    this.#config = config;
    this.#clock = options.clock;
    this.#loader = loader;
    this.#log = options.log;
    const thresholdMs = configNumber("broker", "broker.slow.threshold.ms", config);
    const heartbeats = this.#heartbeats;
    this.#judge = new Judge({ ...config, thresholdMs, heartbeats }, ports.clock.monotonicMs());
    const committedImage = () => loader.image;
    const changes = new MetadataChanges(ports, { committedImage, isClosed: () => this.#closed });
    this.#changes = changes;
    const forElections = (image: MetadataImage) =>
      withoutPreference(image, this.#judge.verdicts.setAside);
    this.#moves = new PartitionMoves(ports, {
      config,
      changes,
      forElections,
      onMoved: (brokerId) => this.#sendStatusTo(new Set([brokerId])),
    });
    this.#repair = new AutoRepair(ports, { config, changes, loader, quorum: this.#quorum });
    const deletions = new RecentDeletions(ports.clock, {
      committedImage,
      heartbeats,
      keptMs: 2 * config.sessionTimeoutMs,
    });
    loader.subscribe((delta, image) => deletions.onMetadata(delta, image));
    this.#requests = new RequestHandler(ports, {
      repair: this.#repair,
      config,
      changes,
      committedImage,
      deletions,
      liveness: this.#judge.liveness,
      log: options.log,
      quorum: this.#quorum,
      active: () => this.#active,
      fencing: () => this.#fencing,
      forElections,
      fenceDeadBrokers: () => this.#fenceDeadBrokers(),
    });
    this.#lastTickMs = ports.clock.monotonicMs();
    const balanceMs = config.leaderImbalanceCheckIntervalMs;
    this.#timers = [
      ports.timers.every(TICK_MS, () => this.#tick()),
      ...(config.autoLeaderRebalanceEnable
        ? [ports.timers.every(balanceMs, () => this.#moves.balance(this.#active))]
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
      set("ottla_controller_pending_requests", {}, this.#requests.pendingCount);
      showCluster(set, loader.image, this.#judge.verdicts.setAside);
      showLimits(set, loader.image, config.properties);
      const quorum = describeQuorum(this.#log(), config.sessionTimeoutMs);
      showPlacement(set, loader.image, quorum, this.#repair.wait);
    });
  }

  /** Whether this node is the active controller. */
  get active(): boolean {
    return this.#active !== undefined;
  }

  readonly health: NodeHealth = {
    lostSessions: () => this.#judge.liveness.lost(this.#ports.clock.monotonicMs()),
    isSlow: (id) => {
      const node = this.#loader.image.brokers.get(id);
      return node !== undefined && this.#judge.isSlow(node);
    },
  };

  /** Accepts a broker's session stream. */
  accept(stream: Stream): void {
    if (this.#closed || this.#sessions.size >= SESSIONS_MAX) {
      stream.close();
      return;
    }
    const session: Session = { stream, clocks: this.#clock.exchange(), heartbeat: undefined };
    this.#sessions.add(session);
    stream.onMessage = (message) => this.#onMessage(session, message);
    stream.onDrain = () => undefined;
    stream.onEnd = () => this.#onEnd(session);
  }

  becomeActive(term: Term): void {
    const { clock, logger, random } = this.#ports;
    const level = this.#loader.image.metadataVersion;
    // The check at the start misses a node that was out of reach then, and the migration would end it.
    const refusal = needsMigration(level) && olderNodesError(level, this.#log().hellos());
    if (refusal) {
      this.#ports.fatal("the cluster cannot be migrated", refusal);
      return;
    }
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
      this.#changes.start(active, "found the cluster", records);
    }
    // Every later decision assumes the migrated level, so the term cannot go on without it.
    this.#changes.start(active, "migrate the cluster", migrationRecords(active.image), {
      failed: () => this.#log().resign(),
    });
    const { verdicts } = this.#judge;
    this.#setAside = new SetAsideBrokers(this.#ports, { active, verdicts, changes: this.#changes });
    this.#fencing = new BrokerFencing(this.#ports, {
      config: this.#config,
      active,
      judge: this.#judge,
      log: this.#log(),
      committedImage: () => this.#loader.image,
      change: (purpose, records, outcomes) =>
        this.#changes.start(active, purpose, records, outcomes),
    });
    this.#fencing.settle();
    this.#fenceDeadBrokers();
    for (const session of this.#sessions) this.#sendStatus(session);
  }

  readonly #heartbeats = (): readonly Heartbeat[] =>
    [...this.#sessions].flatMap(({ heartbeat }) => heartbeat ?? []);

  resign(): void {
    if (this.#active === undefined) return;
    this.#active.end();
    this.#active = undefined;
    this.#fencing = undefined;
    this.#setAside = undefined;
    this.#repair.reset();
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
      const send = (reply: ControllerDown): void => {
        if (this.#sessions.has(session)) session.stream.send(reply);
      };
      this.#requests.answer(id, message, send).catch((error: unknown) => {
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
    session.clocks.close();
    const { clock, timers } = this.#ports;
    const graceMs = this.#judge.liveness.ended(session, clock.monotonicMs());
    if (graceMs === undefined) return;
    timers.after(graceMs + EARLY_TIMER_MS, () => this.#fenceDeadBrokers());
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
    session.clocks.receive(brokerId, heartbeat);
    const nowMs = this.#ports.clock.monotonicMs();
    this.#judge.liveness.heard(session, heartbeat, nowMs);
    if ((heartbeat.disk?.pendingMs ?? 0) > SLOW.tickMs && this.#sessions.size > 1) {
      this.#probeUntilMs = nowMs + 2 * this.#config.heartbeatIntervalMs;
    }
    if (earlier === undefined) this.#endOlder(incarnationId);
    if (!this.#sessions.has(session)) return;
    const active = this.#active;
    // The verdicts are not stored, so a voter that has restarted learns them from the brokers. An
    // established controller must not, or its own old verdicts would come back to it.
    if (active === undefined || nowMs - active.sinceMs <= this.#config.sessionTimeoutMs)
      this.#judge.verdicts.adopt(heartbeat.setAside ?? []);
    if (active?.accepting === true) {
      this.#changes.start(active, "store a machine", decideLabels(active.image, heartbeat));
    }
    if (active?.accepting === true) {
      this.#changes.start(active, "store a profile", decideProfile(active.image, heartbeat));
    }
    if (active?.accepting === true && this.#fencing?.onHeartbeat(heartbeat) === true) {
      this.#moves.shutDown(active, brokerId);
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

  #tick(): void {
    const nowMs = this.#ports.clock.monotonicMs();
    this.#noticeStall(nowMs);
    this.#lastTickMs = nowMs;
    this.#fenceDeadBrokers();
    const now = { monotonicMs: nowMs, wallMs: this.#ports.clock.wallMs() };
    this.#judge.observe(this.#active?.image ?? this.#loader.image, now);
    if (this.#active?.accepting === true) this.#fencing?.settle();
    if (this.#active?.accepting === true) this.#moves.advanceJob(this.#active);
    if (this.#active?.accepting === true) this.#setAside?.tick();
    if (this.#active?.accepting === true) this.#repair.tick(this.#active);
    if (this.#active?.accepting === true) this.#followListedVoters(this.#active);
    if (this.#moves.isBalancing) this.#moves.balance(this.#active);
    const { brokers } = this.#loader.image;
    this.#judge.liveness.forget(
      nowMs,
      (id, incarnation) => brokers.get(id)?.incarnationId === incarnation,
    );
  }

  #followListedVoters(active: ActiveTerm): void {
    if (active.image.voters === undefined) return;
    const records = decideListedVoters(active.image, this.#quorum());
    this.#changes.start(active, "follow controller.quorum.voters", records);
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
    this.#judge.liveness.stalled(lateMs, nowMs);
    this.#graceUntilMs = Number.POSITIVE_INFINITY;
    this.#drainInput().catch((error: unknown) => this.#changes.failed("drain", error));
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

  #sendStatusTo(brokers: ReadonlySet<BrokerId>): void {
    if (brokers.size === 0) return;
    for (const session of this.#sessions) {
      const { heartbeat } = session;
      if (heartbeat !== undefined && brokers.has(heartbeat.brokerId)) this.#sendStatus(session);
    }
  }

  #sendStatus({ stream, clocks, heartbeat }: Session): void {
    if (heartbeat === undefined) return;
    const active = this.#active;
    const { clock } = this.#ports;
    const status = {
      type: "status",
      leaderId: this.#leaderId,
      term: this.#term,
      ...clocks.stamp(),
      ...(clock.monotonicMs() < this.#probeUntilMs ? { probeDisk: true } : {}),
      ...(this.#repair.needsReportFrom(heartbeat.brokerId) ? { reportStorage: true } : {}),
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
      !this.#moves.isMovingLeadersOf(heartbeat.brokerId) &&
      (fenced ||
        (broker.inControlledShutdown && !hasLeadersToMove(active.image, heartbeat.brokerId)));
    const mayShutDown = heartbeat.wantShutdown && stopped;
    const { setAside } = this.#judge.verdicts;
    const verdicts = setAside.length === 0 ? {} : { setAside };
    stream.send({ active: true, registered, fenced, mayShutDown, ...status, ...verdicts });
  }
}

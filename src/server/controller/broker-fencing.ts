/**
 * Decides during one term which brokers may lead. It fences dead brokers, relieves those whose
 * storage is stuck, unfences those that are back, and elects leaders for their partitions.
 */

import type { BrokerConfig } from "../../core/config/broker-config.ts";
import { decideFenceBrokers } from "../../core/metadata/decide/brokers/fence-brokers.ts";
import { decideStuckBroker } from "../../core/metadata/decide/brokers/stuck-broker.ts";
import { decideUnfenceBroker } from "../../core/metadata/decide/brokers/unfence-broker.ts";
import { decideReconcile } from "../../core/metadata/decide/partitions/reconcile.ts";
import type { DiskComparison } from "../../core/metadata/health/disk-comparison.ts";
import { isRegistered, type Judge } from "../../core/metadata/health/judge.ts";
import { restingGapMs } from "../../core/metadata/heartbeat-pace.ts";
import type { MetadataImage, TopicImage } from "../../core/metadata/image.ts";
import { isUncleanAllowed } from "../../core/metadata/image-configs.ts";
import { type LogEnd, LogEnds } from "../../core/metadata/log-ends.ts";
import type { MetadataRecord } from "../../core/metadata/records.ts";
import type { Heartbeat } from "../../core/metadata/session-messages.ts";
import type { BrokerId, LogIndex, TopicId } from "../../core/model/ids.ts";
import type { Ports } from "../../ports/ports.ts";
import type { MetadataLog } from "../quorum/metadata-log.ts";
import { RECONNECT_LONGEST_MS } from "../quorum/voter-link.ts";
import type { ActiveTerm } from "./active-term.ts";
import { ElectionWait, type Peers } from "./election-wait.ts";
import type { LeaveReason } from "./isr-log.ts";

export interface BrokerFencingOptions {
  readonly config: BrokerConfig;
  readonly active: ActiveTerm;
  readonly judge: Judge;
  readonly log: MetadataLog;
  readonly committedImage: () => MetadataImage;
  /** Commits the records, if there are any. */
  readonly change: (
    purpose: string,
    records: readonly MetadataRecord[],
    outcomes?: ChangeOutcomes,
  ) => void;
}

export interface ChangeOutcomes {
  readonly committed?: (index: LogIndex) => void;
  readonly failed?: () => void;
  readonly leaveReason?: LeaveReason;
}

/**
 * Partitions per step when brokers die or return. A controller that blocks for a second appears
 * dead.
 */
export const PARTITIONS_PER_DECISION = 20_000;

export class BrokerFencing {
  readonly #ports: Ports;
  readonly #options: BrokerFencingOptions;
  readonly #active: ActiveTerm;
  /** The metadata index that a fenced broker must have applied before it is unfenced. */
  readonly #unfenceFrom = new Map<BrokerId, LogIndex>();
  readonly #electionWait = new ElectionWait();
  /** Topics that may have a leaderless partition for which an election is possible. */
  #unsettled: Set<TopicId>;
  /** The comparison by which the unsettled topics are elected after an outage. */
  #logEnds: LogEnds | undefined;
  /** When the dead brokers that are not yet fenced were first seen. */
  #deadSinceMs: number | undefined;

  constructor(ports: Ports, options: BrokerFencingOptions) {
    this.#ports = ports;
    this.#options = options;
    this.#active = options.active;
    this.#unsettled = new Set(options.active.image.topics.keys());
  }

  /** Fences or unfences the broker as its heartbeat requests. Returns whether it is to shut down. */
  onHeartbeat(heartbeat: Heartbeat): boolean {
    const { brokerId, disk, logEnds, wantFence, wantShutdown } = heartbeat;
    if (!isRegistered(this.#active.image, heartbeat)) return false;
    const { fenced, inControlledShutdown } = this.#active.image.brokers.get(brokerId) ?? {};
    this.#noteReports(logEnds ?? []);
    if (fenced) {
      if (!this.#mayUnfence(heartbeat)) return false;
      this.#warnOfRareHeartbeats(heartbeat);
      if (logEnds?.length) this.#unfenceAfterOutage();
      else this.#unfence(brokerId);
    } else if (wantFence && !disk?.stuck) {
      this.#fence(new Map([[brokerId, "the broker requested it"]]));
    } else if (wantShutdown) {
      return true;
    } else if (inControlledShutdown && this.#mayServe(heartbeat)) {
      // Its storage is no longer stuck, or a fencing in several steps was interrupted.
      this.#unfence(brokerId);
    } else if (wantFence) this.#relieve(heartbeat);
    return false;
  }

  /** `index` is the registration's entry in the metadata log. */
  onRegistered(brokerId: BrokerId, index: LogIndex): void {
    this.#unfenceFrom.set(brokerId, index);
  }

  /**
   * Fences all dead brokers in one proposal. Fenced one by one, the first would leave an ISR that is
   * still large enough, and lose its eligibility although its log is complete. A broker that is about
   * to be declared dead is therefore waited for.
   *
   * Only the best connected voter fences. One that others cannot reach would become the only in-sync
   * replica, from which no follower can fetch.
   */
  fenceDead(): void {
    const nowMs = this.#ports.clock.monotonicMs();
    const dead = this.#deadAt(nowMs);
    this.#deadSinceMs = dead.size === 0 ? undefined : (this.#deadSinceMs ?? nowMs);
    if (this.#deadSinceMs === undefined || !this.#options.log.isBestConnected()) return;
    const { config } = this.#options;
    // Brokers that die together miss their heartbeats at different moments, and a tick checks them.
    const togetherMs = this.#deadSinceMs + restingGapMs(config) + config.heartbeatIntervalMs / 2;
    if (nowMs < togetherMs && this.#deadAt(togetherMs, nowMs).size > dead.size) return;
    this.#deadSinceMs = undefined;
    this.#fence(dead);
  }

  /** Whether the broker's registered incarnation is gone, and `fenceDead` is waiting for others. */
  isAboutToFence(brokerId: BrokerId): boolean {
    const broker = this.#active.image.brokers.get(brokerId);
    if (broker === undefined || broker.fenced) return false;
    const nowMs = this.#ports.clock.monotonicMs();
    const verdict = this.#options.judge.liveness.verdict(brokerId, broker.incarnationId, nowMs);
    if (verdict === "unheard" && !this.#hasWaitedForUnheard(nowMs)) return true;
    return verdict !== "alive" && this.#deadSinceMs !== undefined;
  }

  /** An unclean election that a topic's setting allows may have waited for these. */
  #noteReports(ends: readonly LogEnd[]): void {
    const { image } = this.#active;
    for (const id of new Set(ends.map(({ topicId }) => topicId))) {
      const name = image.topics.get(id)?.name;
      if (name !== undefined && isUncleanAllowed(image, name, this.#options.config.properties))
        this.#unsettled.add(id);
    }
  }

  reportedLogEnds(): LogEnds {
    return logEndsIn(this.#heartbeats());
  }

  /** Elects leaders for unsettled topics. Each call handles up to `PARTITIONS_PER_DECISION`. */
  settle(): void {
    if (this.#unsettled.size === 0) return;
    const { properties } = this.#options.config;
    this.#settle("elect leaders", (topics) =>
      decideReconcile(
        this.#active.image,
        properties,
        topics,
        this.#logEnds ?? this.reportedLogEnds(),
      ),
    );
  }

  #settle(purpose: string, decide: (topics: TopicImage[]) => readonly MetadataRecord[]): void {
    const topics: TopicImage[] = [];
    let partitionsCount = 0;
    for (const id of this.#unsettled) {
      const topic = this.#active.image.topics.get(id);
      partitionsCount += topic?.partitions.length ?? 0;
      if (partitionsCount > PARTITIONS_PER_DECISION) break;
      this.#unsettled.delete(id);
      if (topic !== undefined) topics.push(topic);
    }
    const records = decide(topics);
    if (this.#unsettled.size === 0) this.#logEnds = undefined;
    this.#options.change(purpose, records, {
      failed: () => {
        for (const { id } of topics) this.#unsettled.add(id);
      },
    });
  }

  /** The reason for each unfenced broker that is dead at `atMs` unless it is heard before. */
  #deadAt(atMs: number, nowMs = atMs): ReadonlyMap<BrokerId, string> {
    const { liveness } = this.#options.judge;
    const dead = new Map<BrokerId, string>();
    const unheard: BrokerId[] = [];
    for (const { id, incarnationId, fenced } of this.#active.image.brokers.values()) {
      if (fenced) continue;
      const verdict = liveness.verdict(id, incarnationId, atMs);
      if (verdict === "alive" || this.#isReconnecting(id, nowMs)) continue;
      if (verdict === "broken") dead.set(id, "its session disconnected and did not reconnect");
      else if (verdict === "silent") dead.set(id, "no heartbeat within the session timeout");
      else unheard.push(id);
    }
    if (unheard.every((id) => liveness.isConnected(id))) {
      for (const id of unheard) dead.set(id, "it has restarted");
    } else if (this.#hasWaitedForUnheard(nowMs)) {
      for (const id of unheard) dead.set(id, "it has not connected to this controller");
    }
    return dead;
  }

  /** When this node can be reached again, a broker's Raft stream may be back before its session. */
  #isReconnecting(id: BrokerId, nowMs: number): boolean {
    const { judge, log } = this.#options;
    return (
      !judge.liveness.isConnected(id) && log.hasDialledSince(id, nowMs - 2 * RECONNECT_LONGEST_MS)
    );
  }

  #hasWaitedForUnheard(nowMs: number): boolean {
    return nowMs - this.#active.sinceMs > this.#options.config.sessionTimeoutMs;
  }

  /** Changes up to `PARTITIONS_PER_DECISION` partitions. The next tick or heartbeat continues. */
  #fence(reasons: ReadonlyMap<BrokerId, string>): void {
    const { image } = this.#active;
    const { properties } = this.#options.config;
    const ids = [...reasons.keys()];
    this.#commitFencing(
      decideFenceBrokers(image, ids, properties, PARTITIONS_PER_DECISION),
      reasons,
    );
  }

  #relieve(heartbeat: Heartbeat): void {
    const { brokerId: id, disk: { pendingMs = 0, stuck = "" } = {} } = heartbeat;
    const { faster } = this.#compareDisks(heartbeat);
    const records = decideStuckBroker(
      this.#active.image,
      { id, pendingMs, faster },
      { limit: PARTITIONS_PER_DECISION, properties: this.#options.config.properties },
    );
    const reason = `an operation on ${stuck} has taken ${pendingMs} ms, and the disks of brokers ${[...faster].join(", ")} are much faster`;
    if (records.at(-1)?.type === "partition-change") {
      this.#ports.logger.warn("moving some partitions off a broker", { broker: id, reason });
    }
    this.#commitFencing(records, new Map([[id, reason]]));
  }

  #commitFencing(records: readonly MetadataRecord[], reasons: ReadonlyMap<BrokerId, string>): void {
    const isLast = records.at(-1)?.type === "broker-change";
    for (const [broker, reason] of isLast ? reasons : []) {
      this.#ports.logger.warn("fencing a broker", { broker, reason });
    }
    this.#options.change("fence", records, {
      leaveReason: (id) => reasons.get(id) ?? "its leader was fenced",
      committed: (index) => {
        for (const id of reasons.keys()) this.#unfenceFrom.set(id, index);
      },
    });
  }

  /** A broker checks its interval only against its own session timeout, but the controller's applies. */
  #warnOfRareHeartbeats({ brokerId, intervalMs = 0 }: Heartbeat): void {
    const { sessionTimeoutMs } = this.#options.config;
    if (2 * intervalMs <= sessionTimeoutMs) return;
    this.#ports.logger.warn("a broker's heartbeats are too rare, so it may be fenced", {
      broker: brokerId,
      intervalMs,
      sessionTimeoutMs,
      action:
        "Lower its broker.heartbeat.interval.ms, or raise broker.session.timeout.ms on every node to at least twice that.",
    });
  }

  #mayUnfence(heartbeat: Heartbeat): boolean {
    const { appliedIndex, brokerId } = heartbeat;
    // The fencing must be committed, because the broker cannot know of it earlier.
    const images = [this.#active.image, this.#options.committedImage()];
    if (!images.every(({ brokers }) => brokers.get(brokerId)?.fenced === true)) return false;
    const from = this.#unfenceFrom.get(brokerId) ?? this.#active.startIndex;
    return appliedIndex >= from && !heartbeat.wantShutdown && this.#mayServe(heartbeat);
  }

  /** A broker whose storage is stuck may serve if no other broker's is better. */
  #mayServe(heartbeat: Heartbeat): boolean {
    if (!heartbeat.wantFence) return true;
    return Boolean(heartbeat.disk?.stuck) && this.#compareDisks(heartbeat).areAllSlow;
  }

  #unfence(brokerId: BrokerId, logEnds?: LogEnds): void {
    const { image } = this.#active;
    for (const broker of logEnds?.brokers ?? [brokerId]) {
      const { epoch: brokerEpoch, fenced } = image.brokers.get(broker) ?? {};
      const message = fenced ? "unfencing a broker" : "a broker may join ISRs again";
      this.#ports.logger.info(message, { broker, brokerEpoch });
    }
    this.#logEnds = logEnds ?? this.#logEnds;
    this.#unsettled = new Set(image.topics.keys());
    const { properties } = this.#options.config;
    this.#settle("unfence", (topics) =>
      decideUnfenceBroker(image, brokerId, properties, topics, logEnds, this.reportedLogEnds()),
    );
  }

  /** Unfences the brokers that have reported log ends together, once the wait for others is over. */
  #unfenceAfterOutage(): void {
    const ready = this.#heartbeats().filter((one) => one.logEnds?.length && this.#mayUnfence(one));
    if (ready[0] === undefined) return;
    const logEnds = logEndsIn(ready);
    const awaited = logEnds.awaited(this.#active.image);
    const incarnations = ready.map(({ incarnationId }) => incarnationId);
    const nowMs = this.#ports.clock.monotonicMs();
    if (!this.#electionWait.isOver(incarnations, awaited, this.#peers(), nowMs)) return;
    if (awaited.unreported.size > 0) {
      this.#ports.logger.warn("electing leaders without comparing the logs of some brokers", {
        missing: [...awaited.unreported],
      });
    }
    this.#options.change("compare logs", logEnds.longerLastLeaders(this.#active.image));
    this.#unfence(ready[0].brokerId, logEnds);
  }

  #peers(): Peers {
    const { config, judge, log } = this.#options;
    const { brokers } = this.#active.image;
    // A broker follows the metadata log while it recovers its logs, before it opens a session.
    const following = log
      .status()
      .followers.filter((one) => one.matchIndex > 0 && one.lastContactMs < config.sessionTimeoutMs);
    return {
      isStarting: (id) => id === config.nodeId || following.some(({ node }) => node.id === id),
      isHeardSince: (id, sinceMs) =>
        judge.liveness.isHeardSince(id, brokers.get(id)?.incarnationId ?? "", sinceMs),
    };
  }

  #compareDisks(heartbeat: Heartbeat): DiskComparison {
    const nowMs = this.#ports.clock.monotonicMs();
    return this.#options.judge.compareDisk(this.#active.image, heartbeat, nowMs);
  }

  #heartbeats(): readonly Heartbeat[] {
    return this.#options.judge.living(this.#active.image, this.#ports.clock.monotonicMs());
  }
}

function logEndsIn(heartbeats: readonly Heartbeat[]): LogEnds {
  return new LogEnds(new Map(heartbeats.map((one) => [one.brokerId, one.logEnds ?? []])));
}

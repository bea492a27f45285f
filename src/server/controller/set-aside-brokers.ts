/** Feeds the heartbeats of one term to `BrokerVerdicts`, logs its verdicts and moves the leaders. */

import type { BrokerConfig } from "../../core/config/broker-config.ts";
import { configNumber } from "../../core/config/values.ts";
import { BrokerVerdicts, type LiveBroker } from "../../core/metadata/broker-verdicts.ts";
import { decideHandOver, withoutPreference } from "../../core/metadata/decide/brokers/hand-over.ts";
import type { MetadataImage } from "../../core/metadata/image.ts";
import { partitionHosts } from "../../core/metadata/node-roles.ts";
import type { Heartbeat } from "../../core/metadata/session-messages.ts";
import type { BrokerId } from "../../core/model/ids.ts";
import { majorityCount } from "../../core/model/majority.ts";
import { SET_ASIDE_ADVICE, type SetAsideBroker } from "../../core/model/set-aside.ts";
import { SLOW } from "../../core/model/slow-brokers.ts";
import type { Ports } from "../../ports/ports.ts";
import type { MetadataLog } from "../quorum/metadata-log.ts";
import type { ActiveTerm } from "./active-term.ts";
import type { BrokerLiveness } from "./broker-liveness.ts";
import type { MetadataChanges } from "./metadata-changes.ts";
import { STEP_PARTITIONS } from "./partition-moves.ts";
import { quorumFacts } from "./quorum.ts";

export interface SetAsideBrokersOptions {
  readonly config: BrokerConfig;
  readonly active: ActiveTerm;
  readonly liveness: BrokerLiveness;
  readonly changes: MetadataChanges;
  readonly log: MetadataLog;
  /** The last heartbeat of each session. */
  readonly heartbeats: () => readonly Heartbeat[];
}

export class SetAsideBrokers {
  readonly #ports: Ports;
  readonly #options: SetAsideBrokersOptions;
  readonly #verdicts: BrokerVerdicts;
  #unfenced: readonly BrokerId[] = [];
  #scanAtMs = 0;
  /** The log's last entry at that time. It is replaced once it is committed. */
  #awaited = { index: 0, sinceMs: 0 };

  constructor(ports: Ports, options: SetAsideBrokersOptions) {
    this.#ports = ports;
    this.#options = options;
    const thresholdMs = configNumber("broker", "broker.slow.threshold.ms", options.config);
    this.#verdicts = new BrokerVerdicts(thresholdMs, options.active.sinceMs);
    for (const heartbeat of options.heartbeats()) this.onFirstHeartbeat(heartbeat);
  }

  get all(): readonly SetAsideBroker[] {
    return this.#verdicts.setAside;
  }

  /** The verdicts are not stored. A new controller learns them from the brokers. */
  onFirstHeartbeat({ setAside = [] }: Heartbeat): void {
    const { active, config } = this.#options;
    const isNew = this.#ports.clock.monotonicMs() - active.sinceMs <= config.sessionTimeoutMs;
    if (isNew) this.#verdicts.adopt(setAside);
  }

  forElections(image: MetadataImage): MetadataImage {
    return withoutPreference(
      image,
      this.all.map(({ brokerId }) => brokerId),
    );
  }

  tick(): void {
    const { active, changes, config, heartbeats } = this.#options;
    const { clock } = this.#ports;
    const now = { monotonicMs: clock.monotonicMs(), wallMs: clock.wallMs() };
    const before = this.all;
    const registered = partitionHosts(active.image).map(({ id }) => id);
    for (const { brokerId: id, disk } of heartbeats()) {
      if (disk?.stuck && active.image.brokers.get(id)?.fenced) this.#verdicts.onHungDisk(id);
    }
    const isFenced = (id: BrokerId): boolean => active.image.brokers.get(id)?.fenced === true;
    for (const id of this.#unfenced.filter(isFenced)) this.#verdicts.onFenced(id);
    this.#unfenced = registered.filter((id) => !isFenced(id));
    this.#verdicts.observe(registered, this.#live(now.monotonicMs), now);
    this.#report(before, this.all);
    if (this.all.some(({ brokerId }) => brokerId === config.nodeId)) this.#resignIfStuck();
    if (this.all.length === 0 || now.monotonicMs < this.#scanAtMs) return;
    const records = decideHandOver(active.image, this.#verdicts, STEP_PARTITIONS);
    if (records.length < STEP_PARTITIONS) this.#scanAtMs = now.monotonicMs + SLOW.verdicts.scanMs;
    changes.start(active, "replace a slow or unreachable leader", records);
  }

  /** A controller that cannot commit cannot move its own partitions either, so another must. */
  #resignIfStuck(): void {
    const { config, log } = this.#options;
    const nowMs = this.#ports.clock.monotonicMs();
    const { commitIndex, lastIndex, role } = log.status();
    if (commitIndex >= this.#awaited.index) this.#awaited = { index: lastIndex, sinceMs: nowMs };
    const pendingMs = Math.round(nowMs - this.#awaited.sinceMs);
    if (role !== "leader" || pendingMs <= SLOW.disk.stuckMs) return;
    const { heardIds, voterIds } = quorumFacts(log, config.sessionTimeoutMs);
    if (heardIds.length - 1 < majorityCount(voterIds.length)) return;
    this.#ports.logger.warn(
      "resigning as controller: this broker is set aside and commits slowly",
      {
        pendingMs,
      },
    );
    log.resign();
  }

  #live(nowMs: number): ReadonlyMap<BrokerId, LiveBroker> {
    const { active, config, heartbeats, liveness } = this.#options;
    const live = new Map<BrokerId, LiveBroker>();
    for (const { brokerId, incarnationId, intervalMs, peers: report } of heartbeats()) {
      const gapMs = intervalMs ?? config.heartbeatIntervalMs;
      const sinceMs = nowMs - SLOW.verdicts.missedHeartbeatsCount * gapMs;
      const broker = active.image.brokers.get(brokerId);
      if (report === undefined || broker?.incarnationId !== incarnationId) continue;
      if (broker.fenced || !liveness.isHeardSince(brokerId, incarnationId, sinceMs)) continue;
      live.set(brokerId, { incarnationId, report });
    }
    return live;
  }

  #report(before: readonly SetAsideBroker[], after: readonly SetAsideBroker[]): void {
    const { logger } = this.#ports;
    for (const { brokerId: broker, cause, reason, timesCount } of after) {
      if (before.some(({ brokerId }) => brokerId === broker)) continue;
      const action = SET_ASIDE_ADVICE[cause];
      logger.warn("setting a broker aside", { broker, cause, reason, timesCount, action });
    }
    for (const { brokerId: broker } of before) {
      if (after.some(({ brokerId }) => brokerId === broker)) continue;
      logger.info("taking a broker back", { broker });
    }
  }
}

/**
 * Decides who should stop leading. Every node sends its heartbeats to every voter, and every voter judges
 * them all, so a new controller starts with its predecessor's knowledge, and the others can replace a slow one.
 *
 * | Verdict | Evidence | After | Consequence |
 * |---|---|---|---|
 * | Dead | Its session is broken, or silent (`liveness.ts`) | 150 ms, or 2 s | It is fenced |
 * | Stuck | Its storage hangs, and another's is much faster (`disk-comparison.ts`) | 2 s | It leaves its partitions, and is fenced once none needs it |
 * | Unreachable | A link between it and a running broker is down (`set-aside-verdicts.ts`) | 10 s | It gives up its leaderships |
 * | Slow | Its peers wait much longer for it than for each other (`round.ts`) | 20 s out of 40 | It gives up its leaderships, its spare seats in ISRs and the controller's role |
 *
 * A broker that is alive gives up only what a better one can take over. Every verdict leads only to ordinary
 * ISR changes and clean elections, so a wrong one loses no committed record. docs/internals/health.md has the reasons.
 */
import type { BrokerId } from "../../model/ids.ts";
import { SLOW } from "../../model/slow-brokers.ts";
import type { BrokerRegistration, MetadataImage } from "../image.ts";
import { partitionHosts } from "../node-roles.ts";
import type { Heartbeat } from "../session-messages.ts";
import { compareDisks, type DiskComparison } from "./disk-comparison.ts";
import { BrokerLiveness, type BrokerLivenessOptions } from "./liveness.ts";
import { type Now, type Row, SetAsideVerdicts } from "./set-aside-verdicts.ts";

export interface JudgeOptions extends BrokerLivenessOptions {
  /** `broker.slow.threshold.ms`. */
  readonly thresholdMs: number;
  /** The last heartbeat of each session. */
  readonly heartbeats: () => readonly Heartbeat[];
}

export class Judge {
  readonly liveness: BrokerLiveness;
  readonly verdicts: SetAsideVerdicts;
  readonly #options: JudgeOptions;

  constructor(options: JudgeOptions, nowMs: number) {
    this.#options = options;
    this.liveness = new BrokerLiveness(options);
    this.verdicts = new SetAsideVerdicts(options.thresholdMs, nowMs);
  }

  /** Takes one sample of the heartbeats. */
  observe(image: MetadataImage, now: Now): void {
    const { heartbeatIntervalMs, heartbeats } = this.#options;
    const rows = new Map<BrokerId, Row>();
    for (const { fenced, id, incarnationId } of partitionHosts(image))
      rows.set(id, { incarnationId, isFenced: fenced });
    for (const { brokerId, disk, incarnationId, intervalMs, peers } of heartbeats()) {
      const row = rows.get(brokerId);
      const gapMs = intervalMs ?? heartbeatIntervalMs;
      const sinceMs = now.monotonicMs - SLOW.verdicts.missedHeartbeatsCount * gapMs;
      if (row?.incarnationId !== incarnationId) continue;
      if (!this.liveness.isHeardSince(brokerId, incarnationId, sinceMs)) continue;
      const report = row.isFenced ? undefined : peers;
      rows.set(brokerId, { ...row, report, isStuck: Boolean(disk?.stuck) });
    }
    this.verdicts.observe(rows, now);
  }

  /** The last heartbeats of the registered nodes that are alive. */
  living(image: MetadataImage, nowMs: number): readonly Heartbeat[] {
    return this.#options
      .heartbeats()
      .filter(
        (heartbeat) =>
          isRegistered(image, heartbeat) &&
          this.liveness.verdict(heartbeat.brokerId, heartbeat.incarnationId, nowMs) === "alive",
      );
  }

  /** Which nodes could relieve one whose storage is stuck. */
  compareDisk(image: MetadataImage, { brokerId, disk }: Heartbeat, nowMs: number): DiskComparison {
    const others = this.living(image, nowMs).filter((other) => other.brokerId !== brokerId);
    return compareDisks(disk?.pendingMs ?? 0, others);
  }

  /**
   * Whether the node should not be the controller. Brokers do not time a node without partitions, and they
   * report one that is seconds late as unreachable, so its round trip to this voter counts too.
   */
  isSlow({ id, incarnationId }: BrokerRegistration): boolean {
    return (
      this.liveness.roundTripMs(id, incarnationId) > SLOW.stuckMs ||
      this.verdicts.setAside.some(
        ({ brokerId, cause }) => brokerId === id && cause !== "unreachable",
      )
    );
  }
}

export function isRegistered(
  { brokers }: MetadataImage,
  { brokerId, brokerEpoch, incarnationId }: Heartbeat,
): boolean {
  const broker = brokers.get(brokerId);
  return broker?.incarnationId === incarnationId && broker.epoch === brokerEpoch;
}

/**
 * Whether a restarted broker has caught up, so that a rolling restart may continue. Once true it
 * stays true: falling behind later is no reason to turn clients away, and under overload all
 * brokers may be behind at once.
 */
import { NONE } from "../../core/model/ids.ts";
import type { BrokerApi, BrokerHealth } from "../access/broker-api.ts";

export class CaughtUp {
  readonly #broker: Pick<BrokerApi, "brokerId" | "health" | "image">;
  /** The replicas that had no leader when all others were in sync. Undefined until then. */
  #awaited: ReadonlySet<string> | undefined;

  constructor(broker: Pick<BrokerApi, "brokerId" | "health" | "image">) {
    this.#broker = broker;
  }

  /**
   * Ready only once every replica here that has a leader has been in sync since the broker started.
   */
  health(): BrokerHealth {
    const health = this.#broker.health();
    if (!health.ready || this.#awaited?.size === 0) return health;
    const { brokerId } = this.#broker;
    const leaderless = new Set<string>();
    for (const { name, partitions } of this.#broker.image().topics.values()) {
      for (const [partition, { adding, isr, leader, removing, replicas }] of partitions.entries()) {
        if (!replicas.includes(brokerId) || isr.includes(brokerId)) continue;
        // A replica that is being reassigned does not count.
        if (adding.includes(brokerId) || removing.includes(brokerId)) continue;
        const replica = `${name}-${partition}`;
        if (this.#awaited?.has(replica) === false) continue;
        // Health checks need no login, so the reason names no topic.
        if (leader !== NONE)
          return { ...health, ready: false, reason: "a replica is not in sync yet" };
        leaderless.add(replica);
      }
    }
    this.#awaited = leaderless;
    return health;
  }
}

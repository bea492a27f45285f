/**
 * `commit()` without offsets. It commits what is processed, and each message that is in progress
 * follows as soon as it is processed too.
 */
import type { PartitionState } from "./core/partition-state.ts";
import type { Deliveries, Delivery } from "./core/unacknowledged.ts";
import type { ConsumerDriver } from "./driver.ts";
import type { GroupOffsets } from "./group/offsets.ts";

export interface RequestedCommitParts {
  readonly driver: ConsumerDriver;
  readonly deliveries: Deliveries;
  readonly offsets: GroupOffsets;
}

export class RequestedCommits {
  readonly #parts: RequestedCommitParts;
  /** The last commit of `onEnded`, while it is in flight. */
  #following: Promise<void> | undefined;

  constructor(parts: RequestedCommitParts) {
    this.#parts = parts;
  }

  async commit(): Promise<void> {
    for (const delivery of this.#parts.deliveries.inProgress()) delivery.wantsCommit = true;
    // Otherwise a handler that commits each message would send every offset twice.
    if (this.#following !== undefined) await this.#following;
    await this.#parts.offsets.commitProcessed();
  }

  /** The delivery of `state` no longer limits commits. A failure is an event, and `commit` tries again. */
  onEnded(delivery: Delivery, state: PartitionState | undefined): void {
    if (!delivery.wantsCommit) return;
    delivery.wantsCommit = false;
    const { driver, offsets } = this.#parts;
    if (state === undefined || driver.core.state(state.topic, state.partition) !== state) return;
    const done = (): void => {
      if (this.#following === following) this.#following = undefined;
    };
    const following = offsets.commitProcessed([state]).then(done, done);
    this.#following = following;
  }
}

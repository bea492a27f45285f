/**
 * The moves of leaders and replicas that the active controller makes step by step: controlled
 * shutdown, leader balancing and the reassignment job.
 */

import type { BrokerConfig } from "../../core/config/broker-config.ts";
import {
  decideControlledShutdown,
  hasLeadersToMove,
} from "../../core/metadata/decide/brokers/controlled-shutdown.ts";
import { decideBalance } from "../../core/metadata/decide/partitions/elect-leaders.ts";
import { decideReassignmentStep } from "../../core/metadata/decide/partitions/reassignment-step.ts";
import type { MetadataImage } from "../../core/metadata/image.ts";
import { isActive } from "../../core/metadata/reassignment-job.ts";
import type { BrokerId } from "../../core/model/ids.ts";
import type { Ports } from "../../ports/ports.ts";
import type { ActiveTerm } from "./active-term.ts";
import type { MetadataChanges } from "./metadata-changes.ts";

/** Partitions whose leaders are moved in one step of a shutdown, a handover or balancing. */
export const STEP_PARTITIONS = 500;

export interface PartitionMovesOptions {
  readonly config: BrokerConfig;
  readonly changes: MetadataChanges;
  /** Returns the image in which no broker that is set aside is preferred. */
  readonly forElections: (image: MetadataImage) => MetadataImage;
  /** Called when a broker that shuts down has no more leaders to move. */
  readonly onMoved: (brokerId: BrokerId) => void;
}

export class PartitionMoves {
  readonly #ports: Ports;
  readonly #config: BrokerConfig;
  readonly #changes: MetadataChanges;
  readonly #forElections: PartitionMovesOptions["forElections"];
  readonly #onMoved: (brokerId: BrokerId) => void;
  /** Brokers whose leaders are being moved away. */
  readonly #moving = new Set<BrokerId>();
  /** The last image in which the reassignment job had to wait. */
  #jobWaitsIn: MetadataImage | undefined;
  /** The last step of leader balancing was full, so the next tick takes another. */
  #isBalancing = false;

  constructor(ports: Ports, options: PartitionMovesOptions) {
    this.#ports = ports;
    this.#config = options.config;
    this.#changes = options.changes;
    this.#forElections = options.forElections;
    this.#onMoved = options.onMoved;
  }

  get isBalancing(): boolean {
    return this.#isBalancing;
  }

  isMovingLeadersOf(brokerId: BrokerId): boolean {
    return this.#moving.has(brokerId);
  }

  shutDown(active: ActiveTerm, brokerId: BrokerId): void {
    if (this.#moving.has(brokerId)) return;
    const isMarked = active.image.brokers.get(brokerId)?.inControlledShutdown === true;
    if (isMarked && !hasLeadersToMove(active.image, brokerId)) return;
    this.#moveLeaders(active, brokerId).catch((error: unknown) =>
      this.#changes.failed("shutdown", error),
    );
  }

  advanceJob(active: ActiveTerm): void {
    const { image } = active;
    if (!isActive(image.reassignmentJob) || image === this.#jobWaitsIn) return;
    const wallMs = Math.floor(this.#ports.clock.wallMs());
    const records = decideReassignmentStep(this.#forElections(image), wallMs);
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
    this.#changes.start(active, "advance the reassignment job", records, { committed });
  }

  balance(active: ActiveTerm | undefined): void {
    this.#isBalancing = false;
    if (active?.accepting !== true) return;
    const { properties } = this.#config;
    const records = decideBalance(this.#forElections(active.image), {
      limit: STEP_PARTITIONS,
      properties,
    });
    this.#changes.start(active, "balance", records, {
      committed: () => {
        this.#isBalancing = records.length >= STEP_PARTITIONS;
      },
    });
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
        await this.#changes.commit(active, records, () => "it is shutting down");
      }
    } finally {
      this.#moving.delete(brokerId);
    }
    this.#onMoved(brokerId);
  }
}

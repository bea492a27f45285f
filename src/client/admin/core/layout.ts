/** A cluster's replicas as the planner sees them, and a draft of where they will be. */
import type { BrokerId } from "../../../core/model/ids.ts";

export interface LayoutBroker {
  readonly id: BrokerId;
  /** Brokers without a rack count as one rack. */
  readonly rack: string | null;
  readonly live: boolean;
  /** The bytes that the broker can take before its disks are too full. Infinity if unknown. */
  readonly roomBytes: number;
}

export interface LayoutPartition {
  readonly topic: string;
  readonly partition: number;
  readonly replicas: readonly BrokerId[];
  readonly sizeBytes: number;
  readonly hasLeader: boolean;
  /** Whether a reassignment is in progress. */
  readonly moving: boolean;
}

export interface Layout {
  /** The registered brokers that can hold partitions. */
  readonly brokers: readonly LayoutBroker[];
  readonly voters: readonly BrokerId[];
  readonly partitions: readonly LayoutPartition[];
}

export interface DraftBroker extends LayoutBroker {
  readonly partitions: Set<DraftPartition>;
  bytes: number;
  /** Replicas that leave make no room, because they may leave after the new ones have arrived. */
  incomingBytes: number;
}

export interface DraftPartition {
  readonly source: LayoutPartition;
  readonly replicas: BrokerId[];
}

export class Draft {
  /** Sorted by id. */
  readonly brokers: readonly DraftBroker[];
  readonly partitions: readonly DraftPartition[];
  readonly #byId: ReadonlyMap<BrokerId, DraftBroker>;

  constructor(layout: Layout) {
    this.brokers = layout.brokers
      .map((broker) => {
        return { ...broker, partitions: new Set<DraftPartition>(), bytes: 0, incomingBytes: 0 };
      })
      .sort((left, right) => left.id - right.id);
    this.#byId = new Map(this.brokers.map((broker) => [broker.id, broker]));
    this.partitions = layout.partitions.map((source) => {
      return { source, replicas: [...source.replicas] };
    });
    for (const partition of this.partitions) {
      for (const id of partition.replicas) {
        const broker = this.#byId.get(id);
        if (broker === undefined) continue;
        broker.partitions.add(partition);
        broker.bytes += partition.source.sizeBytes;
      }
    }
  }

  broker(id: BrokerId): DraftBroker | undefined {
    return this.#byId.get(id);
  }

  /** Whether a replica of the partition, other than the one on `except`, is in the rack. */
  hasRack({ replicas }: DraftPartition, rack: string | null, except: BrokerId): boolean {
    return replicas.some((id) => id !== except && this.#byId.get(id)?.rack === rack);
  }

  fits(partition: DraftPartition, to: DraftBroker): boolean {
    const bytes = bytesToCopy(partition, to.id);
    return bytes === 0 || to.incomingBytes + bytes <= to.roomBytes;
  }

  /** Whether the replica can move without costing the partition a rack or filling a disk. */
  canMove(partition: DraftPartition, from: DraftBroker, to: DraftBroker): boolean {
    const { replicas } = partition;
    if (!replicas.includes(from.id) || replicas.includes(to.id)) return false;
    const keepsRacks =
      from.rack === to.rack ||
      !this.hasRack(partition, to.rack, from.id) ||
      this.hasRack(partition, from.rack, from.id);
    return keepsRacks && this.fits(partition, to);
  }

  move(partition: DraftPartition, fromId: BrokerId, to: DraftBroker): void {
    const { replicas, source } = partition;
    replicas[replicas.indexOf(fromId)] = to.id;
    to.partitions.add(partition);
    to.bytes += source.sizeBytes;
    to.incomingBytes += bytesToCopy(partition, to.id);
    const from = this.#byId.get(fromId);
    if (from === undefined) return;
    from.partitions.delete(partition);
    from.bytes -= source.sizeBytes;
    from.incomingBytes -= bytesToCopy(partition, fromId);
  }
}

function bytesToCopy({ source }: DraftPartition, to: BrokerId): number {
  return source.replicas.includes(to) ? 0 : source.sizeBytes;
}

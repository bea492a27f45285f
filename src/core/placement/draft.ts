/** A cluster's replicas as the planner sees them, and a draft of where they will be. */
import type { BrokerId } from "../model/ids.ts";
import { type PlacedBroker, Topology } from "./spread.ts";

export interface LayoutBroker extends PlacedBroker {
  /** The bytes that the broker can take before its disks are too full. Infinity if unknown. */
  readonly roomBytes: number;
  /** The same for brokers that share a disk, and with it their room. Default: the broker's id. */
  readonly disk?: BrokerId | undefined;
  /** Its replicas of partitions that the layout leaves out. Default 0. */
  readonly unlistedCount?: number;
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

export interface ReplicaLayout {
  /** The registered brokers that can hold partitions. */
  readonly brokers: readonly LayoutBroker[];
  readonly partitions: readonly LayoutPartition[];
}

export interface DraftBroker extends LayoutBroker {
  readonly partitions: Set<DraftPartition>;
  bytes: number;
}

export interface DraftPartition {
  readonly source: LayoutPartition;
  readonly replicas: BrokerId[];
}

export class Draft {
  /** Sorted by id. */
  readonly brokers: readonly DraftBroker[];
  readonly partitions: readonly DraftPartition[];
  readonly topology: Topology;
  readonly #byId: ReadonlyMap<BrokerId, DraftBroker>;
  /** By disk. Replicas that leave make no room, because they may leave after the new ones have arrived. */
  readonly #incomingBytes = new Map<BrokerId, number>();

  constructor(layout: ReplicaLayout) {
    this.topology = new Topology(layout.brokers);
    this.brokers = layout.brokers
      .map((broker) => {
        return { ...broker, partitions: new Set<DraftPartition>(), bytes: 0 };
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

  fits(partition: DraftPartition, to: DraftBroker): boolean {
    const bytes = bytesToCopy(partition, to.id);
    return bytes === 0 || (this.#incomingBytes.get(diskOf(to)) ?? 0) + bytes <= to.roomBytes;
  }

  /** Whether the replica can move without worsening the spread or filling a disk. */
  canMove(partition: DraftPartition, from: DraftBroker, to: DraftBroker): boolean {
    const { replicas } = partition;
    if (!replicas.includes(from.id) || replicas.includes(to.id)) return false;
    const { topology } = this;
    const keepsSpread =
      topology.overlap(to.id, replicas, from.id) <= topology.overlap(from.id, replicas);
    return keepsSpread && this.fits(partition, to);
  }

  move(partition: DraftPartition, fromId: BrokerId, to: DraftBroker): void {
    const { replicas, source } = partition;
    replicas[replicas.indexOf(fromId)] = to.id;
    to.partitions.add(partition);
    to.bytes += source.sizeBytes;
    this.#receive(to, bytesToCopy(partition, to.id));
    const from = this.#byId.get(fromId);
    if (from === undefined) return;
    from.partitions.delete(partition);
    from.bytes -= source.sizeBytes;
    this.#receive(from, -bytesToCopy(partition, fromId));
  }

  #receive(broker: DraftBroker, bytes: number): void {
    const disk = diskOf(broker);
    this.#incomingBytes.set(disk, (this.#incomingBytes.get(disk) ?? 0) + bytes);
  }
}

export function diskOf({ disk, id }: LayoutBroker): BrokerId {
  return disk ?? id;
}

function bytesToCopy({ source }: DraftPartition, to: BrokerId): number {
  return source.replicas.includes(to) ? 0 : source.sizeBytes;
}

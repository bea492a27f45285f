/**
 * What the promise covers, kept as a map of good copies: which machines have lost what they had
 * vouched for, and whether the cluster has been whole again since. As long as the injector stays
 * within it, every loss is a bug. The idea is TigerBeetle's fault atlas.
 *
 * The promise: one machine's disk may be lost at a time, once every replica is in sync again and
 * nobody is fenced after the last loss. And with `min.insync.replicas=1` none may be: what was
 * acknowledged may have lain on that disk only.
 *
 * A replica that leaves the ISR by itself, because its storage failed or takes nothing more, is
 * nobody to count on from then on, as it is once the controller has heard of it: two disks have
 * trouble at once. It is whole, perhaps, and what it holds is not lost; but nobody knows until it has
 * said so.
 */
import { type PartitionIndex, partitionKey } from "../../../src/core/model/ids.ts";
import { idsUpTo } from "../../../src/simulation/cluster/broker-settings.ts";
import type { SimBroker } from "../../../src/simulation/cluster/sim-cluster.ts";
import type { LogLine } from "../../../src/simulation/world/sim-node.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { partitionByKey, partitionsOf } from "../observers/run-context.ts";

export interface LossBudgetOptions {
  readonly cluster: Cluster;
  /** Of every topic, the smallest. */
  readonly minIsr: number;
  /** Every replica in sync, every voter counted again, nobody fenced. */
  readonly whole: () => boolean;
}

const LEAVES = /^a storage error took a replica offline$|^replica is leaving the ISR/;

interface Leaving {
  readonly broker: SimBroker;
  /** Its broker epoch when it left. */
  readonly epoch: number;
  readonly key: string;
}

export class LossBudget {
  readonly #cluster: Cluster;
  readonly #minIsr: number;
  /**
   * Machines that lost something and have not been seen whole since, with the broker epoch under
   * which they had vouched for it: until they register anew, metadata still speak of the former life.
   */
  readonly #lost = new Map<SimBroker, number>();
  /** Machines on whose disks damage may lie unseen for the rest of the run. */
  readonly #damaged = new Set<SimBroker>();
  /** Replicas that leave the ISR, as far as the newest metadata does not show it yet. */
  #leaving: Leaving[] = [];
  #isExceeded = false;

  constructor({ cluster, minIsr, whole }: LossBudgetOptions) {
    this.#cluster = cluster;
    this.#minIsr = minIsr;
    // Wholeness is a matter of metadata, and changes with it only.
    cluster.watch([
      {
        onImage: () => {
          if (this.#lost.size > 0 && this.#allRegisteredAnew() && whole()) this.#lost.clear();
          this.#leaving = this.#leaving.filter((one) => this.#stillLeaves(one));
        },
      },
    ]);
    for (const broker of cluster.brokers) {
      const { node } = broker;
      const { onLog } = node;
      node.onLog = (line) => {
        if (LEAVES.test(line.message)) this.#leaves(broker, line);
        if (line.message.startsWith("replica quarantined")) this.#setsAside(broker, line);
        onLog(line);
      };
    }
  }

  /** More was taken than is promised to survive. */
  get isExceeded(): boolean {
    return this.#isExceeded;
  }

  exceed(): void {
    this.#isExceeded = true;
  }

  /** No damage may lie unseen on any disk. */
  get isSound(): boolean {
    return this.#damaged.size === 0;
  }

  /** Whether what it vouches for is what it has. */
  isWhole(broker: SimBroker): boolean {
    return !this.#lost.has(broker);
  }

  /** Whether the broker may lose its whole disk now. */
  mayLose(broker: SimBroker): boolean {
    const { isChangingVoters, voterIds } = this.#cluster;
    // A sole voter that forgets everything forms another cluster, as it must.
    if (this.#minIsr < 2 || voterIds.length < 3 || isChangingVoters) return false;
    if (this.#lost.size > 0) return false;
    for (const other of this.#damaged) if (other !== broker) return false;
    return this.#heldWithout(broker);
  }

  /**
   * Whether it is the last node with metadata in some node's `controller.quorum.voters`. The nodes of
   * a list that are all empty found a second cluster, unless the first one reaches them in time.
   */
  isLastListed(broker: SimBroker): boolean {
    const { listedVoters, votersCount } = this.#cluster.shape;
    const lists = [idsUpTo(votersCount), ...(listedVoters?.values() ?? [])];
    const hasMetadata = (id: number): boolean =>
      id !== broker.id && this.isWhole(this.#cluster.broker(id));
    return lists.some((ids) => !ids.some(hasMetadata));
  }

  /** Whether some of what lies on its disk may rot unseen: then nobody else's may, ever. */
  mayDamage(broker: SimBroker): boolean {
    if (!this.#damaged.has(broker) && this.#damaged.size > 0) return false;
    return this.mayLose(broker);
  }

  lose(broker: SimBroker): void {
    this.#lost.set(broker, this.#epochOf(broker));
    this.#damaged.delete(broker);
  }

  damage(broker: SimBroker): void {
    this.#damaged.add(broker);
  }

  #allRegisteredAnew(): boolean {
    return [...this.#lost].every(([broker, epoch]) => this.#epochOf(broker) > epoch);
  }

  #leaves(broker: SimBroker, { fields }: LogLine): void {
    const { topic, partition } = fields as { topic: string; partition: PartitionIndex };
    const topicId = this.#cluster.newestImage().topicIds.get(topic);
    if (topicId === undefined) return;
    const key = partitionKey(topicId, partition);
    this.#leaving.push({ broker, epoch: this.#epochOf(broker), key });
  }

  /**
   * A log that a failing disk cost while the metadata still count on it is as good as damaged. Beside
   * a lost disk that makes two: they may be all that is left of an ISR before anybody knows.
   */
  #setsAside(broker: SimBroker, { fields }: LogLine): void {
    const key = String(fields["replica"]);
    const isUnheard = this.#stillLeaves({ broker, epoch: this.#epochOf(broker), key });
    if (!isUnheard || broker.node.disk.faultsCount === 0) return;
    this.#cluster.damage(broker);
    if ([...this.#lost.keys()].some((other) => other !== broker)) this.exceed();
  }

  /**
   * A life that ended before it was heard is judged by its successor's registration, and not before:
   * what it said may lie in the metadata log, and be committed long after its end.
   */
  #stillLeaves({ broker, epoch, key }: Leaving): boolean {
    const partition = partitionByKey(this.#cluster.newestImage(), key);
    if (partition === undefined || this.#epochOf(broker) !== epoch) return false;
    return [...partition.isr, ...partition.elr].includes(broker.id);
  }

  #epochOf({ id }: SimBroker): number {
    return this.#cluster.newestImage().brokers.get(id)?.epoch ?? -1;
  }

  /** Every partition has somebody else who holds all that was committed. */
  #heldWithout(broker: SimBroker): boolean {
    for (const [key, { isr, elr }] of partitionsOf(this.#cluster.newestImage())) {
      const leaving = this.#leaving.filter((one) => one.key === key).map((one) => one.broker.id);
      const left = [...isr, ...elr].filter((id) => id !== broker.id && !leaving.includes(id));
      if (left.length === 0) return false;
    }
    return true;
  }
}

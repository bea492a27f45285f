/**
 * One partition, the real decisions of its leaders and of the controller, and everything else as slow
 * and unreliable as can be: metadata, proposals, progress and answers arrive late or never, disks lose
 * what was not synced, brokers are fenced while they live. Whatever the order: what a leader has
 * committed, every later one has, at its offset (P1, P2, P3).
 */

import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { compareText } from "../../src/core/base/text.ts";
import type { AlterPartition } from "../../src/core/metadata/commands.ts";
import { decideAlterConfigs } from "../../src/core/metadata/decide/alter-configs.ts";
import { decideControlledShutdown } from "../../src/core/metadata/decide/brokers/controlled-shutdown.ts";
import { decideFenceBrokers } from "../../src/core/metadata/decide/brokers/fence-brokers.ts";
import {
  decideAssignDirectories,
  decideReplicasFailed,
} from "../../src/core/metadata/decide/brokers/replica-reports.ts";
import { decideAlterPartition } from "../../src/core/metadata/decide/partitions/alter-partition.ts";
import { decideBalance } from "../../src/core/metadata/decide/partitions/elect-leaders.ts";
import { decideReassignPartitions } from "../../src/core/metadata/decide/partitions/reassign-partitions.ts";
import { decideCreateTopics } from "../../src/core/metadata/decide/topics/create-topics.ts";
import type { MetadataImage } from "../../src/core/metadata/image.ts";
import { minIsrOf } from "../../src/core/metadata/image-configs.ts";
import { OttlaError } from "../../src/core/model/errors.ts";
import { type BrokerId, type LeaderEpoch, NONE } from "../../src/core/model/ids.ts";
import { LeaderEpochs } from "../../src/core/replica/leader-epochs.ts";
import { PartitionLeader } from "../../src/core/replica/partition-leader.ts";
import { MetadataCluster } from "../support/metadata-cluster.ts";

const BROKERS = [1, 2, 3, 4];
const TOPIC = "t";
const STEP_MS = 1_000;

const OPERATIONS = {
  append: 8,
  follow: 20,
  arrive: 10,
  hear: 14,
  propose: 6,
  decide: 6,
  "no-answer": 1,
  fence: 2,
  unfence: 6,
  crash: 2,
  start: 4,
  "fail-storage": 2,
  reopen: 4,
  "lose-tail": 1,
  "shut-down": 1,
  "min-isr": 1,
  reassign: 1,
  balance: 1,
} as const;
type Operation = keyof typeof OPERATIONS;
/** Often done by all brokers at a time, so that something gets committed. */
const EVERYBODYS = new Set<Operation>(["follow", "hear", "propose", "unfence", "start", "reopen"]);

const step = fc.record({
  operation: fc.oneof(
    ...Object.entries(OPERATIONS).map(([name, weight]) => ({
      weight,
      arbitrary: fc.constant(name as Operation),
    })),
  ),
  broker: fc.constantFrom(...BROKERS),
  everybody: fc.boolean(),
  number: fc.noBias(fc.integer({ min: 0, max: 1_000 })),
});

const steps = fc.array(step, { maxLength: 200, size: "max" });

interface Entry {
  readonly epoch: LeaderEpoch;
  readonly value: number;
}

interface Proposal {
  readonly leader: PartitionLeader;
  readonly request: AlterPartition;
}

/** What a replica fetches by; the leader heeds only the newest of each follower. */
interface Stream {
  readonly follower: BrokerId;
  readonly leader: PartitionLeader;
  readonly streams: Map<BrokerId, Stream>;
}

/** A replica on its broker, as `ReplicaHost` and the fetchers are. */
class Replica {
  readonly id: BrokerId;
  alive = true;
  open = true;
  brokerEpoch = 0;
  /** The metadata that it has heard. */
  image: MetadataImage | undefined;
  log: Entry[] = [];
  durableEnd = 0;
  /** What it vouches for: a log that ends below has lost records. */
  mark = 0;
  highWatermark = 0;
  inheritedEpoch = -1;
  /** A log that lost records leads only by metadata of a controller that knows. */
  leadsFromIndex = 0;
  leader: PartitionLeader | undefined;
  /** Of its followers. */
  streams = new Map<BrokerId, Stream>();
  stream: Stream | undefined;
  /** What it owes the controller of its storage. */
  untold: "failed" | "whole" | "lost" | undefined = "whole";

  constructor(id: BrokerId) {
    this.id = id;
  }

  get state() {
    const { image } = this;
    return image?.topics.get(image.topicIds.get(TOPIC) ?? "")?.partitions[0];
  }

  get epochs(): LeaderEpochs {
    const epochs = new LeaderEpochs();
    for (const [offset, { epoch }] of this.log.entries()) epochs.assign(epoch, offset);
    return epochs;
  }

  truncate(end: number): void {
    this.log = this.log.slice(0, end);
    this.durableEnd = Math.min(this.durableEnd, end);
    this.highWatermark = Math.min(this.highWatermark, end);
  }

  dropRole(): void {
    this.highWatermark = Math.max(this.highWatermark, this.leader?.highWatermark ?? 0);
    this.leader = undefined;
    this.streams = new Map();
    this.stream = undefined;
  }
}

class Play {
  readonly cluster = new MetadataCluster();
  readonly replicas = new Map(BROKERS.map((id) => [id, new Replica(id)]));
  /** After each decision, the newest last. */
  readonly images: MetadataImage[] = [];
  readonly proposals: Proposal[] = [];
  readonly reports: (() => void)[] = [];
  /** What was committed, by offset, and the leader epoch in which it was. */
  readonly committed: Entry[] = [];
  nowMs = 0;
  valuesCount = 0;

  constructor() {
    this.cluster.start(...BROKERS);
    for (const replica of this.replicas.values()) this.hear(replica, this.cluster.image);
    this.cluster.run((image, context) =>
      decideCreateTopics(
        image,
        {
          topics: [
            {
              name: TOPIC,
              partitionsCount: NONE,
              replicationFactor: NONE,
              assignment: [[1, 2, 3]],
              configs: {},
            },
          ],
          validateOnly: false,
        },
        context,
      ),
    );
    this.images.push(this.cluster.image);
    for (const replica of this.replicas.values()) {
      replica.brokerEpoch = this.cluster.image.brokers.get(replica.id)?.epoch ?? NONE;
      this.hear(replica, this.cluster.image);
      this.tell(replica);
    }
  }

  take({ operation, broker, number }: { operation: Operation; broker: BrokerId; number: number }) {
    this.nowMs += STEP_MS;
    for (const { leader } of this.replicas.values()) leader?.endJoining(this.nowMs);
    const replica = this.replicas.get(broker) as Replica;
    const { cluster } = this;
    const { properties } = cluster;
    switch (operation) {
      case "append":
        // A deposed leader that has not heard of it, too.
        for (const one of this.replicas.values()) if (number % 5 !== one.id) this.append(one);
        return undefined;
      case "follow":
        this.fetch(replica, number % 4);
        if (number % 3 > 0) this.sync(replica);
        return this.report(replica);
      case "arrive":
        for (const report of this.reports.splice(0, (number % 20) + 1)) report();
        return this.breakStreams();
      case "hear": {
        const news = this.images.filter(({ index }) => index > (replica.image?.index ?? 0));
        // One after the other: a log that failed is opened a second later, and others know by then.
        const heard = number % 2 === 0 ? news : news.slice(0, 1);
        for (const image of replica.alive ? heard : []) this.hear(replica, image);
        return undefined;
      }
      case "propose":
        return this.propose(replica);
      case "decide":
        return this.decide(number);
      case "no-answer": {
        const proposal = this.proposals[number % Math.max(1, this.proposals.length)];
        if (proposal === undefined) return undefined;
        // It may arrive yet.
        if (number % 2 === 0) this.proposals.splice(this.proposals.indexOf(proposal), 1);
        return proposal.leader.onProposalLost();
      }
      case "fence":
        return this.change(() =>
          cluster.apply(decideFenceBrokers(cluster.image, [broker], properties)),
        );
      case "unfence":
        return this.unfence(replica);
      case "crash":
        replica.dropRole();
        replica.alive = false;
        replica.truncate(replica.durableEnd);
        // It is saved from time to time only.
        replica.highWatermark = Math.max(0, replica.highWatermark - (number % 5));
        return undefined;
      case "start":
        return this.start(replica);
      case "fail-storage": {
        if (!replica.alive || !replica.open) return undefined;
        replica.dropRole();
        replica.open = false;
        replica.inheritedEpoch = Math.max(
          replica.inheritedEpoch,
          replica.state?.leaderEpoch ?? NONE,
        );
        replica.untold = "failed";
        return this.tell(replica);
      }
      case "reopen":
        return this.reopen(replica, replica.durableEnd);
      case "lose-tail":
        return this.reopen(replica, Math.max(0, replica.durableEnd - 1 - (number % 3)));
      case "min-isr":
        return this.change(() =>
          cluster.run((image) =>
            decideAlterConfigs(
              image,
              {
                resources: [
                  {
                    resource: "topic",
                    name: TOPIC,
                    operations: [
                      {
                        key: "min.insync.replicas",
                        operation: "set",
                        value: String((number % 3) + 1),
                      },
                    ],
                  },
                ],
                validateOnly: false,
              },
              cluster,
            ),
          ),
        );
      case "reassign": {
        const target = BROKERS.filter((_, index) => (number >> index) & 1);
        return this.change(() =>
          cluster.run((image) =>
            decideReassignPartitions(image, {
              partitions: [
                { topic: TOPIC, partition: 0, replicas: number % 3 === 0 ? null : target },
              ],
              allowReplicationFactorChange: true,
            }),
          ),
        );
      }
      case "shut-down":
        return this.change(() =>
          cluster.apply(decideControlledShutdown(cluster.image, broker, { limit: 1, properties })),
        );
      case "balance":
        return this.change(() =>
          cluster.apply(decideBalance(cluster.image, { limit: 1, properties })),
        );
    }
  }

  get topicId(): string {
    return this.cluster.image.topicIds.get(TOPIC) ?? "";
  }

  /** Whatever the controller decides becomes one more image. */
  change(decide: () => void): void {
    try {
      decide();
    } catch (thrown) {
      if (!(thrown instanceof OttlaError)) throw thrown;
    }
    if (this.cluster.image !== this.images.at(-1)) this.images.push(this.cluster.image);
  }

  hear(replica: Replica, image: MetadataImage): void {
    const begins = replica.image === undefined;
    replica.image = image;
    const { id, state, leader } = replica;
    if (state === undefined) return;
    if (begins) replica.inheritedEpoch = state.leaderEpoch;
    if (!state.replicas.includes(id)) {
      replica.dropRole();
      replica.truncate(0);
      replica.mark = 0;
      return;
    }
    // The controller does not know, or has forgotten as storage failed, where it lies.
    if (replica.open && state.directories[state.replicas.indexOf(id)] === "") {
      replica.untold = replica.durableEnd < replica.mark ? "lost" : "whole";
      this.tell(replica);
    }
    const minIsr = minIsrOf(image, TOPIC, state);
    if (leader !== undefined && state.leaderEpoch === leader.leaderEpoch) {
      for (const one of replica.streams.keys()) {
        if (state.directories[state.replicas.indexOf(one)] !== "") continue;
        replica.streams.delete(one);
        leader.onStreamBroken(one, this.nowMs);
      }
      leader.onMetadata(state, minIsr, this.nowMs);
      this.commit(replica);
      return;
    }
    if (replica.stream?.leader.leaderEpoch !== state.leaderEpoch) replica.dropRole();
    if (!replica.open || state.leader !== id || state.leaderEpoch <= replica.inheritedEpoch) return;
    if (image.index < replica.leadsFromIndex) return;
    this.expectCommitted(replica, state.leaderEpoch);
    replica.leader = new PartitionLeader({
      self: id,
      leaderEpoch: state.leaderEpoch,
      state,
      minIsr,
      logStartOffset: 0,
      logEndOffset: replica.log.length,
      durableEndOffset: replica.durableEnd,
      highWatermark: replica.highWatermark,
      nowMs: this.nowMs,
      lagTimeMaxMs: 10_000,
      brokenStreamMs: 2_000,
    });
    this.commit(replica);
  }

  append(replica: Replica): void {
    const { leader, log } = replica;
    if (leader === undefined || leader.underMinIsr) return;
    log.push({ epoch: leader.leaderEpoch, value: ++this.valuesCount });
    leader.onAppend(log.length, this.nowMs);
    if (this.valuesCount % 4 > 0) this.sync(replica);
  }

  sync(replica: Replica): void {
    if (!replica.alive || !replica.open) return;
    replica.durableEnd = replica.log.length;
    replica.mark = Math.max(replica.mark, replica.durableEnd);
    replica.leader?.onOwnDurable(replica.durableEnd);
    this.commit(replica);
  }

  /** As `FollowerStream` and `FollowerReplica` do it: logs are compared as a stream begins. */
  fetch(replica: Replica, count: number): void {
    const { id, state } = replica;
    if (!replica.alive || !replica.open || state === undefined || state.leader === id) return;
    const source = this.replicas.get(state.leader);
    const leader = source?.leader;
    if (source === undefined || leader?.leaderEpoch !== state.leaderEpoch) return;
    if (!state.replicas.includes(id) || source.state?.replicas.includes(id) !== true) return;
    if (replica.stream?.leader !== leader || source.streams.get(id) !== replica.stream) {
      const { latest } = replica.epochs;
      const end = source.epochs.endOf(latest, source.log.length);
      if (latest !== NONE && (end.epoch < latest || end.endOffset < replica.log.length)) {
        const own = replica.epochs.endOf(end.epoch, replica.log.length);
        const target = Math.min(own.endOffset, end.endOffset);
        if (target < replica.highWatermark) {
          throw new Error(`P12: ${id} would cut what is committed to follow ${state.leader}`);
        }
        replica.truncate(target);
        replica.mark = Math.min(replica.mark, target);
        return;
      }
      const stream = { follower: id, leader, streams: source.streams };
      replica.stream = stream;
      source.streams.set(id, stream);
      const { brokerEpoch } = replica;
      leader.onStreamStarted(id, { brokerEpoch, fetchOffset: replica.log.length }, this.nowMs);
    }
    replica.log.push(...source.log.slice(replica.log.length, replica.log.length + count));
    const known = Math.min(leader.highWatermark, replica.durableEnd);
    replica.highWatermark = Math.max(replica.highWatermark, known);
  }

  report({ stream, durableEnd, id }: Replica): void {
    if (stream === undefined) return;
    const { leader, streams } = stream;
    this.reports.push(() => {
      if (streams.get(id) !== stream) return;
      leader.onProgress(id, { durableEnd, logStartOffset: 0 }, this.nowMs);
      const source = [...this.replicas.values()].find((one) => one.leader === leader);
      if (source !== undefined) this.commit(source);
    });
  }

  /**
   * Everything works again, but for one broker that stays down: whoever leads gets all others in sync,
   * and commits what it has.
   */
  heal(down: BrokerId): void {
    this.take({ operation: "crash", broker: down, number: 0 });
    this.take({ operation: "fence", broker: down, number: 0 });
    const others = BROKERS.filter((id) => id !== down);
    for (const broker of others) {
      const isStopping = this.cluster.image.brokers.get(broker)?.inControlledShutdown === true;
      if (isStopping) this.take({ operation: "crash", broker, number: 0 });
    }
    const round: readonly Operation[] = ["start", "reopen", "hear", "unfence", "follow", "propose"];
    for (let times = 0; times < 40; times++) {
      for (const operation of round) {
        for (const broker of others) this.take({ operation, broker, number: 10 });
      }
      while (this.reports.length > 0) this.take({ operation: "arrive", broker: 1, number: 19 });
      while (this.proposals.length > 0) this.decide(0);
    }
    const { leader: leaderId, isr, replicas } = this.cluster.partition(TOPIC, 0);
    if (leaderId === NONE) return;
    const { log, leader } = this.replicas.get(leaderId) as Replica;
    expect([...isr].sort(compareText)).toEqual(
      replicas.filter((id) => id !== down).sort(compareText),
    );
    if (leader?.underMinIsr === false) expect(leader.highWatermark).toBe(log.length);
  }

  /** Leaders hear that followers have gone. */
  breakStreams(): void {
    for (const { leader, streams } of this.replicas.values()) {
      for (const [id, stream] of streams) {
        if (this.replicas.get(id)?.stream === stream) continue;
        streams.delete(id);
        leader?.onStreamBroken(id, this.nowMs);
      }
    }
  }

  propose({ id, brokerEpoch, leader, image, state }: Replica): void {
    if (leader === undefined || image === undefined || state === undefined) return;
    const newIsr = leader.proposeIsr(this.nowMs, (one) => {
      const broker = image.brokers.get(one);
      const mayBeIn = broker?.fenced === false && !broker.inControlledShutdown;
      return mayBeIn ? broker.epoch : undefined;
    });
    if (newIsr === undefined) return;
    const { leaderEpoch, partitionEpoch } = leader;
    const lost = [...leader.followers()].filter(
      (one) => one.lostTail && newIsr.every(({ brokerId }) => brokerId !== one.id),
    );
    const item = {
      topicId: image.topicIds.get(TOPIC) ?? "",
      partition: 0,
      leaderEpoch,
      partitionEpoch,
      newIsr,
      lost: lost.map((one) => one.id),
    };
    this.proposals.push({ leader, request: { brokerId: id, brokerEpoch, partitions: [item] } });
  }

  decide(number: number): void {
    const [proposal] = this.proposals.splice(number % Math.max(1, this.proposals.length), 1);
    if (proposal === undefined) return;
    const { leader, request } = proposal;
    let code: string | undefined;
    this.change(() => {
      code = "STALE_BROKER_EPOCH";
      const { partitions } = this.cluster.run((image) => decideAlterPartition(image, request));
      code = partitions[0]?.error?.code;
    });
    if (code === undefined) return;
    if (code === "INELIGIBLE_REPLICA" || code === "INVALID_REQUEST") leader.onProposalRefused();
    else leader.onProposalLost();
  }

  unfence(replica: Replica): void {
    const { alive, id, image, untold } = replica;
    const own = image?.brokers.get(id);
    // Its heartbeats show that it has heard of its registration, or that it was fenced.
    if (!alive || own?.fenced !== true || own.epoch !== replica.brokerEpoch) return;
    if (untold === "failed") return;
    this.change(() => this.cluster.unfence(id));
  }

  start(replica: Replica): void {
    if (replica.alive) return;
    replica.alive = true;
    replica.open = true;
    replica.image = undefined;
    const isLost = replica.durableEnd < replica.mark;
    const lostReplicas = isLost ? [{ topicId: this.topicId, partition: 0 }] : [];
    this.change(() => this.cluster.register(replica.id, { lostReplicas }));
    replica.brokerEpoch = this.cluster.image.brokers.get(replica.id)?.epoch ?? NONE;
    this.hear(replica, this.cluster.image);
    replica.untold = isLost ? "lost" : "whole";
    this.tell(replica);
  }

  /** The log is open again, up to `end`. */
  reopen(replica: Replica, end: number): void {
    if (!replica.alive || replica.open) return;
    replica.open = true;
    replica.truncate(end);
    replica.untold = end < replica.mark ? "lost" : "whole";
    const lost = replica.untold === "lost";
    this.tell(replica);
    replica.leadsFromIndex = lost ? this.cluster.image.index : 0;
    if (replica.image !== undefined) this.hear(replica, replica.image);
  }

  /** What a broker says of its storage: failures first. */
  tell(replica: Replica): void {
    const { id: brokerId, brokerEpoch, untold } = replica;
    const { cluster } = this;
    const one = { topicId: this.topicId, partition: 0 };
    replica.untold = undefined;
    if (untold === "failed") {
      cluster.fail(brokerId, [one]);
      const request = { brokerId, brokerEpoch, partitions: [one] };
      this.change(() => cluster.run((image) => decideReplicasFailed(image, request, cluster)));
    } else if (untold !== undefined) {
      const lost = untold === "lost";
      if (lost) cluster.lose([brokerId], [one]);
      cluster.restore(brokerId, [one]);
      const partitions = [{ ...one, directoryId: `directory-${brokerId}`, lost }];
      const request = { brokerId, brokerEpoch, partitions };
      this.change(() => cluster.run((image) => decideAssignDirectories(image, request, cluster)));
    }
  }

  /** What lies below the leader's high watermark is committed, for good. */
  commit({ id, leader, log }: Replica): void {
    if (leader === undefined) return;
    for (let offset = 0; offset < leader.highWatermark; offset++) {
      const { value } = log[offset] as Entry;
      const known = this.committed[offset];
      if (known === undefined) this.committed[offset] = { value, epoch: leader.leaderEpoch };
      else if (known.value !== value) {
        throw new Error(`P2: offset ${offset} on ${id} is ${value}, and was ${known.value}`);
      }
    }
    for (const other of this.replicas.values()) {
      if (other.leader !== undefined) this.expectCommitted(other, other.leader.leaderEpoch);
    }
  }

  /** A leader that was deposed since may lack some of it, and commits nothing. */
  expectCommitted({ id, log }: Replica, leaderEpoch: LeaderEpoch): void {
    const missing = this.committed.findIndex(
      ({ value, epoch }, offset) => epoch < leaderEpoch && log[offset]?.value !== value,
    );
    if (missing >= 0) throw new Error(`P1: broker ${id} leads without offset ${missing}`);
  }
}

describe("a partition whose brokers hear everything late", () => {
  it("keeps what was committed", async () => {
    await fc.assert(
      fc.property(fc.constantFrom(...BROKERS), steps, (down, taken) => {
        const play = new Play();
        for (const { everybody, broker, ...each } of taken) {
          const all = everybody && EVERYBODYS.has(each.operation);
          for (const id of all ? BROKERS : [broker]) play.take({ ...each, broker: id });
        }
        play.heal(down);
      }),
      { numRuns: 1500 },
    );
  });
});

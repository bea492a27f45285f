/**
 * Whatever brokers and operators do, in whatever order: every image on the way is lawful, the same
 * decision gives the same records, and a log, its bytes and a snapshot of it give the same image.
 */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import type { AlterPartition } from "../../src/core/metadata/commands.ts";
import { decideAlterConfigs } from "../../src/core/metadata/decide/alter-configs.ts";
import { decideControlledShutdown } from "../../src/core/metadata/decide/brokers/controlled-shutdown.ts";
import { decideFenceBrokers } from "../../src/core/metadata/decide/brokers/fence-brokers.ts";
import {
  decideAssignDirectories,
  decideReplicasFailed,
} from "../../src/core/metadata/decide/brokers/replica-reports.ts";
import { decideUnregisterBroker } from "../../src/core/metadata/decide/brokers/unregister-broker.ts";
import type { DecideContext, Decision } from "../../src/core/metadata/decide/decision.ts";
import { decideAlterPartition } from "../../src/core/metadata/decide/partitions/alter-partition.ts";
import {
  decideBalance,
  decideElectLeaders,
} from "../../src/core/metadata/decide/partitions/elect-leaders.ts";
import { decideReassignPartitions } from "../../src/core/metadata/decide/partitions/reassign-partitions.ts";
import { decideReconcile } from "../../src/core/metadata/decide/partitions/reconcile.ts";
import { decideAllocateProducerIds } from "../../src/core/metadata/decide/producer-ids.ts";
import { decideCreatePartitions } from "../../src/core/metadata/decide/topics/create-partitions.ts";
import { decideCreateTopics } from "../../src/core/metadata/decide/topics/create-topics.ts";
import { decideDeleteTopics } from "../../src/core/metadata/decide/topics/delete-topics.ts";
import { imageToRecords, MetadataDelta, recordsToImage } from "../../src/core/metadata/delta.ts";
import type { MetadataImage } from "../../src/core/metadata/image.ts";
import {
  decodeRecords,
  encodeInEntries,
  encodeRecords,
} from "../../src/core/metadata/record-codec.ts";
import { OttlaError } from "../../src/core/model/errors.ts";
import { MetadataCluster } from "../support/metadata-cluster.ts";

const BROKERS = 4;
const TOPICS = ["a", "b"];

/** A step is an operation and numbers that say on what. */
const step = fc.record({
  operation: fc.oneof(
    { weight: 6, arbitrary: fc.constant("unfence") },
    { weight: 6, arbitrary: fc.constant("alter-partition") },
    {
      weight: 5,
      arbitrary: fc.constantFrom("failed", "assign", "assign-lost", "reassign", "reassign-back"),
    },
    {
      weight: 6,
      arbitrary: fc.constantFrom(
        "register",
        "register-lost",
        "register-clean",
        "register-new-disk",
        "fence",
        "fence-two",
        "shutdown",
      ),
    },
    {
      weight: 6,
      arbitrary: fc.constantFrom(
        "alter-partition-late",
        "create",
        "delete",
        "add-partitions",
        "min-isr",
        "unclean",
        "relaxed",
        "elect-preferred",
        "elect-unclean",
        "balance",
        "producer-ids",
        "unregister",
        "reconcile",
      ),
    },
  ),
  broker: fc.integer({ min: 1, max: BROKERS }),
  topic: fc.constantFrom(...TOPICS),
  number: fc.noBias(fc.integer({ min: 0, max: 1_000 })),
  /** The controller dies after so many entries of the change. */
  diesAfter: fc.option(fc.integer({ min: 0, max: 4 }), { nil: undefined, freq: 10 }),
});
type Step = typeof step extends fc.Arbitrary<infer Value> ? Value : never;

function allPartitions(image: MetadataImage) {
  return [...image.topics.values()].flatMap((topic) =>
    topic.partitions.map((state, partition) => ({ topic, state, topicId: topic.id, partition })),
  );
}

function pick<Item>(items: readonly Item[], number: number): Item | undefined {
  return items[number % Math.max(1, items.length)];
}

/** Decided twice, and equal. */
function run(
  cluster: MetadataCluster,
  decide: (image: MetadataImage, context: DecideContext) => Decision<unknown>,
): void {
  const { image, context } = cluster;
  try {
    const decision = decide(image, context);
    expect(decide(image, context)).toEqual(decision);
    cluster.apply(decision.records);
  } catch (thrown) {
    if (!(thrown instanceof OttlaError)) throw thrown;
  }
}

function setConfig(cluster: MetadataCluster, name: string, key: string, value: string): void {
  run(cluster, (image) =>
    decideAlterConfigs(
      image,
      {
        resources: [
          {
            resource: name === "" ? "broker" : "topic",
            name,
            operations: [{ key, operation: "set", value }],
          },
        ],
        validateOnly: false,
      },
      cluster,
    ),
  );
}

function create(cluster: MetadataCluster, { topic, number }: Pick<Step, "topic" | "number">): void {
  run(cluster, (now, context) =>
    decideCreateTopics(
      now,
      {
        topics: [
          {
            name: topic,
            partitionsCount: (number % 2) + 1,
            replicationFactor: number % 5 === 4 ? -1 : (number % 5) + 1,
            assignment: [],
            configs: number % 2 === 0 ? { "min.insync.replicas": "1" } : {},
          },
        ],
        validateOnly: false,
      },
      context,
    ),
  );
}

interface Proposals {
  /** Any of them may arrive once more. */
  readonly sent: AlterPartition[];
  /** Arrives after the next step. */
  underWay: AlterPartition | undefined;
}

/** C8: granted as long as the partition, the leader's life and its members' lives are the same. */
function propose(cluster: MetadataCluster, request: AlterPartition): void {
  const { brokers, topics } = cluster.image;
  run(cluster, (now) => decideAlterPartition(now, request));
  for (const { topicId, partition, leaderEpoch, partitionEpoch, newIsr } of request.partitions) {
    const old = topics.get(topicId)?.partitions[partition];
    if (old === cluster.image.topics.get(topicId)?.partitions[partition]) continue;
    const leader = { brokerId: request.brokerId, brokerEpoch: request.brokerEpoch };
    expect(old).toMatchObject({ leader: leader.brokerId, leaderEpoch, partitionEpoch });
    for (const { brokerId, brokerEpoch } of [leader, ...newIsr]) {
      expect(brokers.get(brokerId)).toMatchObject({ epoch: brokerEpoch, fenced: false });
    }
  }
}

function take(
  cluster: MetadataCluster,
  proposals: Proposals,
  { operation, broker, topic, number, diesAfter }: Step,
): unknown {
  const { image, properties } = cluster;
  const partitions = allPartitions(image);
  const one = pick(partitions, number);
  const brokerEpoch = image.brokers.get(broker)?.epoch ?? 0;
  const own = partitions.filter(({ state }) => state.replicas.includes(broker));
  const some = own.filter((_, index) => (number >> (index % 8)) & 1);
  // What a broker says of itself it says again, until it was taken: as if it had come later.
  cluster.diesAfter = /^(register|failed|assign|alter)/.test(operation) ? undefined : diesAfter;
  switch (operation) {
    case "register":
      return cluster.register(broker);
    case "register-lost":
      return cluster.register(broker, { lostReplicas: some });
    case "register-clean":
      return cluster.register(broker, { cleanShutdownEpoch: brokerEpoch });
    case "register-new-disk":
      return cluster.register(broker, { directories: [`directory-${broker}-${number}`] });
    case "fence":
      return cluster.apply(decideFenceBrokers(image, [broker], properties));
    case "fence-two":
      return cluster.apply(decideFenceBrokers(image, [broker, (broker % BROKERS) + 1], properties));
    case "unfence":
      return cluster.unfence(broker);
    case "create":
      return create(cluster, { topic, number });
    case "delete":
      return run(cluster, (now) => decideDeleteTopics(now, { topics: [{ name: topic }] }, cluster));
    case "add-partitions":
      return run(cluster, (now, context) =>
        decideCreatePartitions(
          now,
          { topic, partitionsCount: (number % 3) + 1, assignment: [], validateOnly: false },
          context,
        ),
      );
    case "alter-partition": {
      if (one === undefined || one.state.leader < 0) return undefined;
      const { state, topicId, partition } = one;
      const epochOf = (id: number): number => image.brokers.get(id)?.epoch ?? -1;
      const lost = state.replicas.filter((id) => id !== state.leader && id === number % 20);
      cluster.lose(lost, [one]);
      const follows = (id: number): boolean =>
        image.brokers.get(id)?.fenced === false && cluster.isReadable(id, one);
      const members = state.replicas.filter(
        (id, index) =>
          id === state.leader || (lost.length === 0 && (number >> index) & 1 && follows(id)),
      );
      const request: AlterPartition = {
        brokerId: state.leader,
        brokerEpoch: epochOf(state.leader),
        partitions: [
          {
            topicId,
            partition,
            leaderEpoch: state.leaderEpoch,
            partitionEpoch: state.partitionEpoch,
            newIsr: members.map((id) => ({ brokerId: id, brokerEpoch: epochOf(id) })),
            lost,
          },
        ],
      };
      proposals.sent.push(request);
      if (number % 3 > 0 || lost.length > 0) return propose(cluster, request);
      proposals.underWay = request;
      return undefined;
    }
    case "alter-partition-late": {
      const request = pick(proposals.sent, number);
      return request === undefined ? undefined : propose(cluster, request);
    }
    case "min-isr":
      return setConfig(
        cluster,
        number % 3 === 0 ? "" : topic,
        "min.insync.replicas",
        String((number % 4) + 1),
      );
    case "unclean":
      return setConfig(cluster, topic, "unclean.leader.election.enable", String(number % 2 === 0));
    case "relaxed":
      return setConfig(cluster, topic, "flush.messages", String((number % 2) + 1));
    case "elect-preferred":
    case "elect-unclean":
      cluster.electsUncleanly = operation === "elect-unclean";
      run(cluster, (now) =>
        decideElectLeaders(now, {
          type: operation === "elect-preferred" ? "preferred" : "unclean",
          partitions: null,
        }),
      );
      cluster.electsUncleanly = false;
      return undefined;
    case "balance":
      return cluster.apply(decideBalance(image, { limit: 2, properties }));
    case "shutdown":
      return cluster.apply(decideControlledShutdown(image, broker, { limit: 2, properties }));
    case "failed":
      if (brokerEpoch === 0) return undefined;
      cluster.fail(broker, some);
      return run(cluster, (now) =>
        decideReplicasFailed(now, { brokerId: broker, brokerEpoch, partitions: some }, cluster),
      );
    case "assign":
    case "assign-lost": {
      if (brokerEpoch === 0) return undefined;
      const lost = operation === "assign-lost";
      if (lost) cluster.lose([broker], some);
      cluster.restore(broker, some);
      const directoryId = image.brokers.get(broker)?.directories[0] ?? "";
      return run(cluster, (now) =>
        decideAssignDirectories(
          now,
          {
            brokerId: broker,
            brokerEpoch,
            partitions: some.map((item) => ({ ...item, directoryId, lost })),
          },
          cluster,
        ),
      );
    }
    case "producer-ids":
      return run(cluster, (now) =>
        decideAllocateProducerIds(now, { brokerId: broker, brokerEpoch }, { seed: 7 }),
      );
    case "unregister":
      return run(cluster, (now) => decideUnregisterBroker(now, { brokerId: broker }));
    case "reassign":
    case "reassign-back": {
      if (one === undefined) return undefined;
      const brokers = Array.from(
        { length: BROKERS },
        (_, index) => ((index + broker) % BROKERS) + 1,
      );
      const target = brokers.filter((_, index) => (number >> index) & 1);
      return run(cluster, (now) =>
        decideReassignPartitions(now, {
          partitions: [
            {
              topic: one.topic.name,
              partition: one.partition,
              replicas: operation === "reassign" ? target : null,
            },
          ],
          allowReplicationFactorChange: number % 5 > 0,
        }),
      );
    }
    case "reconcile":
      // A lawful image that nobody else is about to change needs nothing.
      return cluster.apply(decideReconcile(image, properties));
  }
}

describe("decisions in any order", () => {
  it("keep every image lawful, and logs, bytes and snapshots equal", async () => {
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 80, size: "max" }), (steps) => {
        const cluster = new MetadataCluster();
        cluster.start(1, 2, 3);
        create(cluster, { topic: "a", number: 7 });
        const proposals: Proposals = { sent: [], underWay: undefined };
        for (const each of steps) {
          const { underWay } = proposals;
          proposals.underWay = undefined;
          take(cluster, proposals, each);
          if (underWay !== undefined) propose(cluster, underWay);
        }

        const { image, records } = cluster;
        const { index, term } = image;
        expect(recordsToImage(records, index, term)).toEqual(image);
        const decoded = encodeInEntries(records, 500).flatMap((entry) => decodeRecords(entry));
        expect(decoded).toEqual(records);

        const snapshot = encodeRecords([...imageToRecords(image)]);
        const loaded = recordsToImage(decodeRecords(snapshot), index, term);
        expect(loaded).toEqual(image);
        expect(encodeRecords([...imageToRecords(loaded)])).toEqual(snapshot);
        expect(MetadataDelta.between(image, loaded).changedPartitions.size).toBe(0);
      }),
      { numRuns: 250 },
    );
  });
});

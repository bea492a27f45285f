/** What would take the controller longer than it may stand still is decided for some at a time. */
import { beforeEach, expect, test } from "vitest";
import type { ControllerRequests } from "../../../../src/core/metadata/commands.ts";
import { decideAlterConfigs } from "../../../../src/core/metadata/decide/alter-configs.ts";
import { decideFenceBrokers } from "../../../../src/core/metadata/decide/brokers/fence-brokers.ts";
import {
  decideAssignDirectories,
  decideReplicasFailed,
} from "../../../../src/core/metadata/decide/brokers/replica-reports.ts";
import type { Decision } from "../../../../src/core/metadata/decide/decision.ts";
import { decideCreateTopics } from "../../../../src/core/metadata/decide/topics/create-topics.ts";
import { decideDeleteTopics } from "../../../../src/core/metadata/decide/topics/delete-topics.ts";
import { MetadataDelta } from "../../../../src/core/metadata/delta.ts";
import type { MetadataImage, TopicImage } from "../../../../src/core/metadata/image.ts";
import type { MetadataRecord } from "../../../../src/core/metadata/records.ts";
import { LIMITS } from "../../../../src/core/model/limits.ts";
import { MetadataCluster } from "../../../support/metadata-cluster.ts";

type CreatedTopics = ControllerRequests["create-topics"]["reply"];

let cluster: MetadataCluster;

beforeEach(() => {
  cluster = new MetadataCluster();
  cluster.start(1, 2, 3);
});

/** As the controller does; what there is after each piece, and the reply. */
function inPieces<Reply>(
  decide: (image: MetadataImage, told?: Reply) => Decision<Reply>,
  behindFirst: (image: MetadataImage) => readonly MetadataRecord[] = () => [],
) {
  const images: MetadataImage[] = [];
  let { image } = cluster;
  let told: Reply | undefined;
  for (;;) {
    const { isPart, records, reply } = decide(image, told);
    image = changed(image, records);
    images.push(image);
    if (isPart !== true) return { images, reply };
    if (images.length === 1) image = changed(image, behindFirst(image));
    told = reply;
  }
}

function changed(image: MetadataImage, records: readonly MetadataRecord[]): MetadataImage {
  const delta = new MetadataDelta(image);
  delta.replayAll(records);
  return delta.apply(image.index + 1, image.term);
}

function newTopic(name: string, partitionsCount: number, replicationFactor = 2) {
  return { name, partitionsCount, replicationFactor, assignment: [], configs: {} };
}

test("topics with very many partitions come some at a time, and are told of together", () => {
  const topics = ["a", "b", "..", "c"].map((name) => newTopic(name, 3));
  const context = { ...cluster.context, limit: 4 };
  const { images, reply } = inPieces((image, told: CreatedTopics | undefined) =>
    decideCreateTopics(image, { topics, validateOnly: false }, context, told),
  );
  expect(images.map((image) => image.topics.size)).toEqual([1, 2, 3]);
  const made = [...(images.at(-1)?.topics.values() ?? [])].map(({ id: topicId, name }) => {
    return { name, error: null, topicId, partitionsCount: 3, replicationFactor: 2 };
  });
  const refused = { name: "..", error: { code: "INVALID_TOPIC_EXCEPTION" } };
  expect(reply.topics).toMatchObject([...made.slice(0, 2), refused, ...made.slice(2)]);
});

test("a topic that is deleted before the others have come stays deleted", () => {
  const topics = ["a", "b"].map((name) => newTopic(name, 3));
  const context = { ...cluster.context, limit: 1 };
  const { images, reply } = inPieces(
    (image, told: CreatedTopics | undefined) =>
      decideCreateTopics(image, { topics, validateOnly: false }, context, told),
    (image) => decideDeleteTopics(image, { topics: [{ name: "a" }] }, context).records,
  );
  expect([...(images.at(-1)?.topicIds.keys() ?? [])]).toEqual(["b"]);
  expect(reply.topics).toMatchObject(topics.map(({ name }) => ({ name, error: null })));
});

// A request of far too many would keep the controller busy for a minute.
test("no partitions are placed that are more than a cluster may have", () => {
  const topics = new Map<string, TopicImage>();
  for (let count = 0; count < LIMITS.partitionsPerClusterCount; count += 10_000) {
    const partitions = new Array(10_000).fill({ replicas: [] });
    topics.set(`id-${count}`, { id: `id-${count}`, name: `topic-${count}`, partitions });
  }
  const { reply } = decideCreateTopics(
    { ...cluster.image, topics },
    { topics: [newTopic("t", 10_000, 4)], validateOnly: false },
    cluster.context,
  );
  expect(reply.topics[0]?.error?.code).toBe("LIMIT_EXCEEDED");
});

test("where unclean elections become allowed, some partitions at a time get their leaders", () => {
  const topics = [{ ...newTopic("t", 3, 3), configs: { "min.insync.replicas": "1" } }];
  cluster.run((image, context) =>
    decideCreateTopics(image, { topics, validateOnly: false }, context),
  );
  const [topicId = ""] = cluster.image.topics.keys();
  const place = { topicId, directoryId: "directory-2", lost: false };
  const partitions = [0, 1, 2].map((partition) => ({ ...place, partition }));
  const brokerEpoch = cluster.image.brokers.get(2)?.epoch ?? -1;
  cluster.run((image, context) =>
    decideAssignDirectories(image, { brokerId: 2, brokerEpoch, partitions }, context),
  );
  for (const ids of [[2], [1, 3]]) {
    cluster.apply(decideFenceBrokers(cluster.image, ids, cluster.properties));
  }
  cluster.unfence(2);
  const key = "unclean.leader.election.enable";
  const operations = [{ key, operation: "set", value: "true" }] as const;
  const resources = [{ resource: "broker", name: "", operations }] as const;
  const context = { ...cluster.context, limit: 2 };
  const { images, reply } = inPieces((image) =>
    decideAlterConfigs(image, { resources, validateOnly: false }, context),
  );
  expect(reply.resources[0]?.error).toBeNull();
  const ledCounts = images.map(
    (image) => image.topics.get(topicId)?.partitions.filter(({ leader }) => leader === 2).length,
  );
  expect(ledCounts).toEqual([2, 3]);
});

test("a replica report reads only the topics that it names", () => {
  const topics = ["a", "b", "c"].map((name) => newTopic(name, 2, 3));
  const created = decideCreateTopics(
    cluster.image,
    { topics, validateOnly: false },
    cluster.context,
  );
  const plain = changed(cluster.image, created.records);
  const read = new Set<string>();
  const watched = [...plain.topics.values()].map(
    ({ id, name, partitions }): [string, TopicImage] => [
      id,
      {
        id,
        name,
        get partitions() {
          read.add(name);
          return partitions;
        },
      },
    ],
  );
  const image = { ...plain, topics: new Map(watched) };
  const { epoch: brokerEpoch = -1, directories = [] } = image.brokers.get(1) ?? {};
  const replica = { topicId: image.topicIds.get("b") as string, partition: 1 };
  const partitions = [{ ...replica, directoryId: directories[0] as string, lost: false }];
  const report = { brokerId: 1, brokerEpoch, partitions };
  expect(decideAssignDirectories(image, report, cluster.context).records).toMatchObject([replica]);
  expect(decideReplicasFailed(image, report, cluster.context).records).toMatchObject([replica]);
  expect([...read]).toEqual(["b"]);
});

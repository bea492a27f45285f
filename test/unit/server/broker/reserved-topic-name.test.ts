/** `__transaction_state` is an ordinary topic until metadata.version 2 reserves the name. */
import { expect, test } from "vitest";
import { TopicView } from "../../../../src/api/kafka/handlers/common/cluster-view.ts";
import { decideCreatePartitions } from "../../../../src/core/metadata/decide/topics/create-partitions.ts";
import { TRANSACTION_STATE_TOPIC as topic } from "../../../../src/core/model/internal-topics.ts";
import { deleteRecordsOf } from "../../../../src/server/operations/admin/delete-records.ts";
import { image, partition, TOPIC_ID } from "../replication/cluster-image.ts";
import { BrokerFixture } from "./broker-fixture.ts";

test.each([
  [1, false],
  [2, true],
])("at metadata.version %i, the topic is internal: %s", async (metadataVersion, isInternal) => {
  const own = { id: TOPIC_ID, name: topic, partitions: [partition()] };
  const topics = new Map([[TOPIC_ID, own]]);
  const at = image([], { metadataVersion, topics, topicIds: new Map([[topic, TOPIC_ID]]) });
  const fixture = await BrokerFixture.start(at);
  const refusal = isInternal ? "INVALID_TOPIC_EXCEPTION" : undefined;

  expect((await fixture.produce(fixture.batch("a"), { topic })).error?.code).toBe(refusal);
  const item = { topic, partition: 0, beforeOffset: 1 };
  const deleting = deleteRecordsOf(fixture.ports, fixture, item, 1_000);
  expect((await fixture.cluster.member(1).memory.world.settle(deleting)).error?.code).toBe(refusal);

  const request = { topic, partitionsCount: 2, assignment: [], validateOnly: false };
  const grow = () => decideCreatePartitions(at, request, { seed: 1 });
  if (isInternal) expect(grow).toThrow("must keep its 1 partitions");
  else expect(grow().records).toHaveLength(1);

  const view = new TopicView({ nodes: [], justLost: new Set(), version: 12 });
  expect(view.topic(own, at).isInternal).toBe(isInternal);
});

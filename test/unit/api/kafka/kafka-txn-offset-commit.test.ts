/** TxnOffsetCommit with topic ids, and while the group coordinator is loading. */
import { expect, test } from "vitest";
import { HANDLERS } from "../../../../src/api/kafka/handlers/all.ts";
import type { OffsetCommit } from "../../../../src/core/group/calls.ts";
import { EMPTY_IMAGE, type TopicImage } from "../../../../src/core/metadata/image.ts";
import { ERRORS } from "../../../../src/core/model/errors.ts";
import { offsetCommitRequest } from "../../../../tools/support/transaction-requests.ts";
import { clientOf } from "./kafka-ask.ts";

const PRODUCER = { transactionalId: "tx", producerId: 1, producerEpoch: 0 };
const LOADING = { code: "COORDINATOR_LOAD_IN_PROGRESS", message: "loading" };

test.each([
  { version: 1, refusals: 3, expected: 0 },
  {
    version: 1,
    refusals: Number.POSITIVE_INFINITY,
    expected: ERRORS.COORDINATOR_NOT_AVAILABLE.kafka,
  },
  { version: 2, refusals: 1, expected: ERRORS.COORDINATOR_LOAD_IN_PROGRESS.kafka },
])("version $version gets error $expected after $refusals refusals", async (given) => {
  let calls = 0;
  const ask = clientOf(HANDLERS, {
    offsetCommit: async () => ({
      error: calls++ < given.refusals ? LOADING : undefined,
      partitions: [],
    }),
  });
  const request = offsetCommitRequest(PRODUCER, "group", "orders", 10);
  const { topics } = await ask("TxnOffsetCommit", given.version, request);
  expect(topics[0].partitions).toEqual([{ partitionIndex: 0, errorCode: given.expected }]);
});

test("version 6 commits the topics whose ids are known", async () => {
  const [unknownId, topicId] = ["u", "k"].map((letter) => `${letter.repeat(21)}A`);
  const commits: OffsetCommit[] = [];
  const ask = clientOf(HANDLERS, {
    image: () => ({
      ...EMPTY_IMAGE,
      topics: new Map([[topicId, { name: "orders" } as TopicImage]]),
    }),
    offsetCommit: async (commit) => {
      commits.push(commit);
      return { error: undefined, partitions: [] };
    },
  });
  const topics = [unknownId, topicId].flatMap(
    (id) => offsetCommitRequest(PRODUCER, "", "", 10, id).topics,
  );
  const response = await ask("TxnOffsetCommit", 6, { ...PRODUCER, groupId: "group", topics });
  expect(response.topics).toMatchObject([
    { topicId: unknownId, partitions: [{ errorCode: ERRORS.UNKNOWN_TOPIC_ID.kafka }] },
    { topicId, partitions: [{ errorCode: 0 }] },
  ]);
  expect(commits).toMatchObject([
    {
      knowsGroupErrors: true,
      offsets: [{ topic: "orders", topicId, offset: 10 }],
      transaction: { version: 2 },
    },
  ]);
});

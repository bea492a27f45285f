/** The dead letters of share groups (KIP-1191): their topic, partition, headers and content. */
import { nativeCodecs } from "../../../src/adapters/codecs/native-codecs.ts";
import { EMPTY_BYTES, utf8 } from "../../../src/core/base/bytes.ts";
import { ZERO_UUID } from "../../../src/core/kafka-wire/reader.ts";
import { recordsSection, splitBatches } from "../../../src/core/record/batch.ts";
import {
  BatchBuilder,
  decodeRecords,
  type StoredRecord,
} from "../../../src/core/record/records.ts";
import { ACKNOWLEDGE } from "../../../src/core/share-partition/acknowledgements.ts";
import { eventually } from "../../support/eventually.ts";
import { metadataOf, type Target } from "../target.ts";

const MEMBER = "bWVtYmVyLW9mLWEtZ3JvdQ";
const [TOPIC, GROUP] = [2, 32];
const COPY = "errors.deadletterqueue.copy.record.enable";
const ENABLED = "errors.deadletterqueue.group.enable";
/** Broker 1 leads this partition of the jobs' topic. */
const PARTITION = 3;
const JOBS_COUNT = 3;

export async function deadLettersScript(target: Target): Promise<void> {
  const topicId = await target.topic("jobs", { partitions: PARTITION + 1 });
  await produceJobs(target, topicId);
  for (const [plain, settings] of Object.entries({
    copied: { [COPY]: "true" },
    "not-copied": { [COPY]: "false" },
    default: {},
    "auto-created": { [COPY]: "true" },
  })) {
    const topic = target.name(`dlq.${plain}`);
    if (plain !== "auto-created") {
      await target.topic(`dlq.${plain}`, { partitions: 2, configs: { [ENABLED]: "true" } });
    }
    const groupId = target.name(`letters-${plain}`);
    await configure(target, groupId, { ...settings, "errors.deadletterqueue.topic.name": topic });
    await failJobs(target, groupId, topicId);
    await observeLetters(target, `dead letters, ${plain}`, topic);
  }
}

async function produceJobs(target: Target, topicId: string): Promise<void> {
  const keys = ["trace", "__dlq.errors.topic", "__dlq.errors.other", "trace"];
  const headers = keys.map((key) => ({ key, value: utf8("original") }));
  const builder = new BatchBuilder(0);
  builder.appendFields(target.baseTimestamp, utf8("key"), utf8("rejected"), headers);
  builder.appendFields(target.baseTimestamp, null, null, [{ key: "empty", value: null }]);
  builder.appendFields(target.baseTimestamp, EMPTY_BYTES, utf8("released"), []);
  const producer = { producerId: -1, producerEpoch: -1, baseSequence: -1 };
  const records = builder.seal({ codec: "none", ...producer, crc32c: nativeCodecs.crc32c });
  await target.observe("jobs", 1, "Produce", 13, {
    acks: -1,
    timeoutMs: 30_000,
    topicData: [{ name: "", topicId, partitionData: [{ index: PARTITION, records }] }],
  });
}

async function configure(target: Target, groupId: string, settings: object): Promise<void> {
  const all = {
    "share.auto.offset.reset": "earliest",
    "share.delivery.count.limit": "2",
    ...settings,
  };
  const configs = Object.entries(all).map(([name, value]) => ({ name, value, configOperation: 0 }));
  const resource = { resourceType: GROUP, resourceName: groupId };
  await target.ask(1, "IncrementalAlterConfigs", 1, {
    resources: [{ ...resource, configs }],
    validateOnly: false,
  });
  await eventually(`the settings of ${groupId}`, async () => {
    const resources = [{ ...resource, configurationKeys: ["share.auto.offset.reset"] }];
    const { results } = await target.ask(1, "DescribeConfigs", 4, { resources });
    return results[0]?.configs[0]?.value === "earliest";
  });
}

/** Rejects the first two jobs, and releases the third until it has no delivery left. */
async function failJobs(target: Target, groupId: string, topicId: string): Promise<void> {
  const member = { groupId, memberId: MEMBER };
  const coordinator = await target.coordinatorOf(groupId);
  let memberEpoch = 0;
  await eventually("the member has its partitions", async () => {
    const request = { ...member, memberEpoch, subscribedTopicNames: [target.name("jobs")] };
    const response = await target.ask(coordinator, "ShareGroupHeartbeat", 1, request);
    memberEpoch = response.memberEpoch;
    return (response.assignment?.topicPartitions.length ?? 0) > 0;
  });
  let epoch = 0;
  const next = <Batch>(...acknowledgementBatches: Batch[]) => ({
    ...member,
    shareSessionEpoch: epoch++,
    topics: [{ topicId, partitions: [{ partitionIndex: PARTITION, acknowledgementBatches }] }],
  });
  const { reject, release } = ACKNOWLEDGE;
  for (const acknowledgeTypes of [[reject, reject, release], [release]]) {
    await eventually("the jobs are delivered", async () => {
      const limits = { maxWaitMs: 500, minBytes: 1, maxRecords: 10, batchSize: 10 };
      const request = { ...next<never>(), ...limits, forgottenTopicsData: [] };
      const { responses } = await target.ask(1, "ShareFetch", 2, request);
      return (responses[0]?.partitions[0]?.acquiredRecords.length ?? 0) > 0;
    });
    const span = { firstOffset: JOBS_COUNT - acknowledgeTypes.length, lastOffset: JOBS_COUNT - 1 };
    await target.ask(1, "ShareAcknowledge", 2, next({ ...span, acknowledgeTypes }));
  }
  await target.ask(1, "ShareAcknowledge", 2, { ...member, shareSessionEpoch: -1, topics: [] });
}

async function observeLetters(target: Target, label: string, topic: string): Promise<void> {
  let letters: Letter[] = [];
  await eventually(label, async () => {
    letters = await readLetters(target, topic);
    return letters.length >= JOBS_COUNT;
  });
  const text = (bytes: Uint8Array | null = null) =>
    bytes && Buffer.from(bytes).toString().replaceAll(target.name(""), "");
  const outcome = letters.map(({ headers, key, partition, timestamp, value }) => ({
    name: text(headers.find((one) => one.key === "__dlq.errors.offset")?.value),
    partition,
    key: text(key),
    value: text(value),
    keepsTimestamp: timestamp === target.baseTimestamp,
    headers: headers.map((one) => `${one.key}=${text(one.value)}`),
    headerOrder: headers.map((one) => one.key).join(),
  }));
  target.observations.push({ api: "Fetch", version: 11, label, outcome });
  await target.observe(label, 1, "DescribeConfigs", 4, {
    resources: [{ resourceType: TOPIC, resourceName: topic, configurationKeys: [ENABLED] }],
  });
}

type Letter = StoredRecord & { readonly partition: number };

async function readLetters(target: Target, topic: string): Promise<Letter[]> {
  const { topics } = await target.ask(1, "Metadata", 9, metadataOf([topic]));
  const letters: Letter[] = [];
  for (const { leaderId, partitionIndex: partition } of topics[0]?.partitions ?? []) {
    if (leaderId < 0) continue;
    const partitions = [{ partition, fetchOffset: 0, partitionMaxBytes: 1_000_000 }];
    const { responses } = await target.ask(leaderId, "Fetch", 11, {
      maxWaitMs: 0,
      minBytes: 0,
      isolationLevel: 0,
      topics: [{ topic, topicId: ZERO_UUID, partitions }],
      forgottenTopicsData: [],
    });
    for (const batch of splitBatches(responses[0]?.partitions[0]?.records ?? EMPTY_BYTES)) {
      const records = decodeRecords(batch.header, recordsSection(batch));
      letters.push(...records.map((record) => ({ ...record, partition })));
    }
  }
  return letters;
}

/** Rules that apply to each record of a batch, compression, and producers that a log has forgotten. */

import { gzipSync } from "node:zlib";
import { nativeCodecs } from "../../../src/adapters/codecs/native-codecs.ts";
import { utf8 } from "../../../src/core/base/bytes.ts";
import { ZERO_UUID } from "../../../src/core/kafka-wire/reader.ts";
import { BATCH_HEADER_BYTES } from "../../../src/core/record/batch.ts";
import { BatchBuilder } from "../../../src/core/record/records.ts";
import { alteredBatch } from "../../support/raw-client.ts";
import type { Target } from "../target.ts";

const TIMEOUT_MS = 30_000;
const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const [GZIP, SNAPPY, LZ4, ZSTD] = [1, 2, 3, 4];
/** The first version with per-record errors (KIP-467). */
const PRODUCE_VERSION = 8;

export async function recordsScript(target: Target): Promise<void> {
  await recordErrors(target);
  await recordSizes(target);
  await malformedBatches(target);
  await topicCompression(target);
  await forgottenProducer(target);
  await minBytes(target);
  await deletionPolicy(target);
}

interface TestRecord {
  readonly timestamp?: number;
  readonly key?: string | null;
  readonly value?: string;
}

const NO_PRODUCER = { producerId: -1, producerEpoch: -1, baseSequence: -1 };

function batch(target: Target, records: readonly TestRecord[], producer = NO_PRODUCER): Uint8Array {
  const builder = new BatchBuilder(1_024);
  for (const { timestamp = target.baseTimestamp, key = "key", value = "value" } of records) {
    builder.append({
      timestamp,
      key: key === null ? null : utf8(key),
      value: utf8(value),
      headers: [],
    });
  }
  return Uint8Array.from(builder.seal({ codec: "none", ...producer, crc32c: nativeCodecs.crc32c }));
}

/** The batch with its records replaced by what `compress` makes of them, and a valid CRC. */
function compressed(
  plain: Uint8Array,
  codec: number,
  compress: (records: Uint8Array) => Uint8Array,
): Uint8Array {
  const records = compress(plain.subarray(BATCH_HEADER_BYTES));
  const whole = Buffer.concat([plain.subarray(0, BATCH_HEADER_BYTES), records]);
  return alteredBatch(whole, (view) => {
    view.setInt32(8, whole.length - 12);
    view.setInt16(21, codec);
  });
}

function gzipped(plain: Uint8Array): Uint8Array {
  return compressed(plain, GZIP, gzipSync);
}

/** One raw block in a frame that declares a window of 128 MiB, as streaming at level 22 does. */
function wideZstdFrame(content: Uint8Array): Uint8Array {
  const head = Buffer.from([0x28, 0xb5, 0x2f, 0xfd, 0x00, 0x88, 0, 0, 0]);
  head.writeUIntLE((content.length << 3) | 1, 6, 3);
  return Buffer.concat([head, content]);
}

function produce(target: Target, label: string, topic: string, records: Uint8Array) {
  const partitionData = [{ index: 0, records }];
  return target.observe(label, 1, "Produce", PRODUCE_VERSION, {
    transactionalId: null,
    acks: -1,
    timeoutMs: TIMEOUT_MS,
    topicData: [{ name: target.name(topic), topicId: ZERO_UUID, partitionData }],
  });
}

function fetch(target: Target, label: string, topic: string, wait = { maxWaitMs: 0, minBytes: 0 }) {
  const partition = { partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000_000 };
  return target.observe(label, 1, "Fetch", 11, {
    ...wait,
    maxBytes: 1_000_000,
    isolationLevel: 0,
    topics: [{ topic: target.name(topic), topicId: ZERO_UUID, partitions: [partition] }],
    forgottenTopicsData: [],
  });
}

function deleteAll(target: Target, label: string, topic: string) {
  return target.observe(label, 1, "DeleteRecords", 2, {
    topics: [{ name: target.name(topic), partitions: [{ partitionIndex: 0, offset: -1 }] }],
    timeoutMs: TIMEOUT_MS,
  });
}

async function recordSizes(target: Target): Promise<void> {
  for (const type of ["producer", "gzip", "uncompressed"]) {
    const topic = `bounded-${type}`;
    const configs = { "max.decompressed.message.bytes": "50", "compression.type": type };
    await target.topic(topic, { configs });
    for (const size of [50, 51]) {
      // The key and the other fields of a record take 9 bytes.
      const records = batch(target, [{}, { value: "v".repeat(size - 9) }]);
      const label = `a record of ${size} bytes, a limit of 50, compression.type=${type}`;
      await produce(target, label, topic, records);
      await produce(target, `${label}, gzip`, topic, gzipped(records));
    }
  }
}

async function recordErrors(target: Target): Promise<void> {
  const configs = {
    "cleanup.policy": "compact",
    "message.timestamp.before.max.ms": String(HOUR_MS),
    "message.timestamp.after.max.ms": String(HOUR_MS),
  };
  await target.topic("checked", { configs });
  const old = { timestamp: target.baseTimestamp - DAY_MS };
  const future = { timestamp: target.baseTimestamp + DAY_MS };
  const cases: Record<string, readonly TestRecord[]> = {
    "two of four records without a key": [{}, { key: null }, {}, { key: null }],
    "an empty key": [{ key: "" }],
    "an old timestamp in the middle": [{}, old, {}],
    "a future timestamp in the middle": [{}, future, {}],
    "a negative timestamp in the middle": [{}, { timestamp: -5 }, {}],
    "a timestamp of -1 in the middle": [{}, { timestamp: -1 }, {}],
    "a missing key and an old timestamp": [{ key: null }, {}, old],
  };
  for (const [label, records] of Object.entries(cases)) {
    await produce(target, label, "checked", batch(target, records));
    await produce(target, `${label}, gzip`, "checked", gzipped(batch(target, records)));
  }
  const wide = compressed(batch(target, [{}]), ZSTD, wideZstdFrame);
  await produce(target, "zstd with a window of 128 MiB", "checked", wide);
}

async function malformedBatches(target: Target): Promise<void> {
  await target.topic("malformed");
  const good = batch(target, [{}, {}]);
  const garbage = (): Uint8Array => Buffer.alloc(40, 0x55);
  const cases: Record<string, Uint8Array> = {
    "gzip of garbage": compressed(good, GZIP, () => gzipSync(garbage())),
    "gzip cut short": compressed(good, GZIP, (records) => gzipSync(records).subarray(0, 20)),
    "gzip of nothing": compressed(good, GZIP, () => gzipSync("")),
    "gzip with a record missing": compressed(good, GZIP, (records) =>
      gzipSync(records.subarray(0, records.length / 2)),
    ),
    "gzip with a record too many": compressed(batch(target, [{}]), GZIP, () =>
      gzipSync(good.subarray(BATCH_HEADER_BYTES)),
    ),
    "garbage marked as snappy": compressed(good, SNAPPY, garbage),
    "garbage marked as lz4": compressed(good, LZ4, garbage),
  };
  for (const [label, records] of Object.entries(cases)) {
    await produce(target, `malformed: ${label}`, "malformed", records);
  }
  await produce(target, "a good batch after malformed ones", "malformed", gzipped(good));
  await fetch(target, "after malformed batches", "malformed");
}

async function topicCompression(target: Target): Promise<void> {
  const plain = batch(target, [{}, {}]);
  for (const type of ["producer", "uncompressed", "gzip", "snappy", "lz4", "zstd"]) {
    const topic = `stored-${type}`;
    await target.topic(topic, { configs: { "compression.type": type } });
    await produce(target, `compression.type=${type}, sent uncompressed`, topic, plain);
    await produce(target, `compression.type=${type}, sent as gzip`, topic, gzipped(plain));
    await fetch(target, `compression.type=${type}`, topic);
  }
}

async function forgottenProducer(target: Target): Promise<void> {
  await target.topic("forgotten");
  const request = { transactionalId: null, transactionTimeoutMs: 0 };
  const { producerId } = await target.ask(1, "InitProducerId", 4, request);
  const send = (label: string, baseSequence: number) =>
    produce(
      target,
      label,
      "forgotten",
      batch(target, [{}], { producerId, producerEpoch: 0, baseSequence }),
    );
  await send("a producer's first batch", 0);
  await deleteAll(target, "all of a producer's records", "forgotten");
  await send("a producer's next batch after its records were deleted", 1);
  await send("a producer's batch after that", 2);
}

/** A fetch that waits for its timeout gets no answer in time. */
async function minBytes(target: Target): Promise<void> {
  await target.topic("backlog");
  const large = batch(target, [{ value: "v".repeat(400_000) }]);
  for (let index = 0; index < 4; index++) {
    await produce(target, `large batch ${index}`, "backlog", large);
  }
  const wait = { maxWaitMs: 120_000, minBytes: 900_000 };
  await fetch(
    target,
    "min bytes below the backlog, above the whole batches that fit",
    "backlog",
    wait,
  );
}

async function deletionPolicy(target: Target): Promise<void> {
  for (const [index, policy] of ["compact", "compact,delete", ""].entries()) {
    const topic = `policy${index}`;
    await target.topic(topic, { configs: { "cleanup.policy": policy } });
    await produce(target, `cleanup.policy=${policy}`, topic, batch(target, [{}]));
    await deleteAll(target, `cleanup.policy=${policy}`, topic);
    await fetch(target, `after DeleteRecords with cleanup.policy=${policy}`, topic);
  }
}

/**
 * The broker's CPU for a compressed batch. The baseline is an uncompressed batch with as many records
 * and stored bytes, plus the library's own synchronous decompression.
 */
import assert from "node:assert/strict";
import * as zlib from "node:zlib";
import { compressFrameSync, decompressFrameSync } from "lz4-napi";
import { compressSync, uncompressSync } from "snappy";
import { XERIAL_HEAD } from "../../../src/adapters/codecs/frame-sizes.ts";
import type { Compression } from "../../../src/core/model/compression.ts";
import type { Cluster } from "../../../src/testing/index.ts";
import { createTopic, endOffsetsOf } from "../../peers/kafka-requests.ts";
import { KafkaLink } from "../../peers/readers/kafka-link.ts";
import type { Figure } from "../../report.ts";
import { produceFrame } from "../../workloads/overload/clients.ts";
import { ownSeconds } from "../../workloads/processor.ts";
import { compare } from "../compare.ts";
import { clusterSeconds } from "../costs.ts";
import type { Sweep } from "../sweep.ts";
import { builderOf, microsPerCall, orders, seal, TARGET } from "./load.ts";

interface Framed {
  readonly bytes: Uint8Array;
  readonly decompress: () => unknown;
}

interface Shape {
  readonly codec: Exclude<Compression, "none">;
  readonly client: "Java" | "librdkafka";
  readonly recordsCount: number;
}

const TOPIC = "batches";
const CONNECTIONS_COUNT = 16;
const WARM_UP_MS = 4_000;
const SAMPLE_MS = 450;
const LIBRARY_MS = 50;
const XERIAL_BLOCK_BYTES = 32 * 1024;
/** Before compression, 64 records fill Java's default batch of 16 KiB, and 2,000 take 500 KB. */
const SHAPES: readonly Shape[] = [
  ...(["gzip", "snappy", "lz4", "zstd"] as const).flatMap((codec): Shape[] => [
    { codec, client: "Java", recordsCount: 2 },
    { codec, client: "Java", recordsCount: 64 },
    { codec, client: "librdkafka", recordsCount: 2_000 },
  ]),
  // The clients frame the other codecs alike.
  { codec: "snappy", client: "Java", recordsCount: 2_000 },
];

export async function compressionCosts(cluster: Cluster, sweep: Sweep): Promise<Figure[]> {
  await createTopic(cluster.kafkaBootstrapServers, TOPIC, { partitions: 1, replicationFactor: 1 });
  // Without this, the first shapes would pay for compiling the broker's write path.
  await writeCost(cluster, seal(builderOf(orders(1))), 1, WARM_UP_MS * sweep.scale);
  const figures: Figure[] = [];
  for (const shape of SHAPES) {
    const { client, codec, recordsCount } = shape;
    const builder = builderOf(orders(recordsCount));
    const { bytes, decompress } = await frame(shape, Buffer.from(builder.section()));
    const compressed = seal(builder, codec, bytes);
    const emptyBytes = builderOf(Array(recordsCount).fill({})).section().length;
    const value = "x".repeat(Math.round((bytes.length - emptyBytes) / recordsCount));
    const plain = seal(builderOf(Array(recordsCount).fill({ value })));
    const write = (batch: Uint8Array) =>
      writeCost(cluster, batch, recordsCount, SAMPLE_MS * sweep.scale);
    const library = () => microsPerCall(ownSeconds, LIBRARY_MS, [async () => decompress()]);
    const compared = await compare({
      title: `broker CPU per ${codec} batch of ${client}, ${recordsCount} records`,
      unit: "µs",
      target: TARGET,
      runs: sweep.runs,
      ours: ["compressed", () => write(compressed)],
      theirs: ["uncompressed + library", async () => (await write(plain)) + (await library())],
    });
    figures.push(...compared);
  }
  return figures;
}

async function frame({ client, codec }: Shape, section: Buffer): Promise<Framed> {
  switch (codec) {
    case "gzip": {
      const bytes = zlib.gzipSync(section);
      return { bytes, decompress: () => zlib.gunzipSync(bytes) };
    }
    case "lz4": {
      const bytes = compressFrameSync(section);
      return { bytes, decompress: () => decompressFrameSync(bytes) };
    }
    case "zstd": {
      // Both clients compress a stream, so the frame does not declare its size.
      const stream = zlib.createZstdCompress();
      stream.write(section, () => stream.end());
      const bytes = Buffer.concat(await stream.toArray());
      return { bytes, decompress: () => zlib.zstdDecompressSync(bytes) };
    }
    case "snappy":
      return client === "Java" ? xerialFrame(section) : rawSnappy(section);
  }
}

function rawSnappy(section: Buffer): Framed {
  const bytes = compressSync(section);
  return { bytes, decompress: () => uncompressSync(bytes) };
}

function xerialFrame(section: Buffer): Framed {
  const blocks: Framed[] = [];
  for (let at = 0; at < section.length; at += XERIAL_BLOCK_BYTES)
    blocks.push(rawSnappy(section.subarray(at, at + XERIAL_BLOCK_BYTES)));
  const parts = blocks.flatMap(({ bytes }) => {
    const length = Buffer.alloc(4);
    length.writeUInt32BE(bytes.length);
    return [length, bytes];
  });
  return {
    bytes: Buffer.concat([XERIAL_HEAD, ...parts]),
    decompress: () => blocks.map((block) => block.decompress()),
  };
}

async function writeCost(
  cluster: Cluster,
  batch: Uint8Array,
  recordsCount: number,
  ms: number,
): Promise<number> {
  const address = cluster.kafkaBootstrapServers[0] as string;
  const endOffset = async () => (await endOffsetsOf({ address, partitions: [0] }, TOPIC)).get(0);
  const request = produceFrame(TOPIC, 0, batch);
  const links = await Promise.all(
    Array.from({ length: CONNECTIONS_COUNT }, () => KafkaLink.open(address)),
  );
  try {
    let expected = (await endOffset()) ?? 0;
    const lanes = links.map((link) => () => {
      expected += recordsCount;
      return link.produce(request);
    });
    const micros = await microsPerCall(() => clusterSeconds(cluster), ms, lanes);
    assert.equal(await endOffset(), expected);
    return micros;
  } finally {
    for (const link of links) link.close();
  }
}

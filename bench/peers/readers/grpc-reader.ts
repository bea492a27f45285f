/** A gRPC fetch stream on bare HTTP/2, which only skips over the batches. */
import { connect } from "node:http2";
import { ottla } from "../../../src/gen/ottla.js";
import type { Positions } from "./kafka-link.ts";
import { feed, type Parser, skipBatches } from "./skipping-parser.ts";

/** About what the SDK gives each of three brokers. */
const WINDOW_BYTES = 8 * 1024 * 1024;
const FIELDS = { handle: 1, error: 2, batches: 6 } as const;

export interface Circuit {
  readonly topic: string;
  readonly positions: Positions;
  /** A partition starts again from 0 at this offset. */
  readonly endOffset: number;
  /** Returns whether to go on. */
  readonly onRecords: (count: number) => boolean;
}

export function readOverGrpc(address: string, circuit: Circuit): Promise<void> {
  const { endOffset, onRecords, positions, topic } = circuit;
  const settings = { initialWindowSize: WINDOW_BYTES };
  const session = connect(`http://${address}`, { settings }, () =>
    session.setLocalWindowSize(WINDOW_BYTES),
  );
  const stream = session.request({
    ":method": "POST",
    ":path": "/ottla.v1.Log/Fetch",
    "content-type": "application/grpc",
    te: "trailers",
  });
  const send = (partitions: readonly number[], creditBytes: number): void => {
    const start = partitions.map((partition) => {
      const offset = positions.get(partition) ?? 0;
      return {
        handle: partition,
        topic,
        partition,
        offset,
        currentLeaderEpoch: -1,
        maxBytes: 1_048_576,
      };
    });
    const message = ottla.v1.FetchRequest.encode({ start, creditBytes }).finish();
    const framed = Buffer.concat([Buffer.alloc(5), message]);
    framed.writeUInt32BE(message.length, 1);
    stream.write(framed);
  };
  return new Promise<void>((resolve, reject) => {
    let usedBytes = 0;
    const take = feed(
      responses(function* (partition, sizeBytes) {
        const from = positions.get(partition) ?? 0;
        const next = yield* skipBatches(sizeBytes, from);
        positions.set(partition, next % endOffset);
        if (!onRecords(next - from)) resolve();
        usedBytes += sizeBytes;
        if (next < endOffset && usedBytes < WINDOW_BYTES / 4) return;
        send(next < endOffset ? [] : [partition], usedBytes);
        usedBytes = 0;
      }),
    );
    stream.on("data", (chunk: Buffer) => {
      try {
        take(chunk);
      } catch (thrown) {
        reject(thrown);
      }
    });
    stream.on("error", reject).on("end", () => reject(new Error(`${address} ended the fetch`)));
    session.on("error", reject);
    send([...positions.keys()], WINDOW_BYTES);
  }).finally(() => session.destroy());
}

/** Reads the fields of all partitions as one sequence, because a response has nothing else. */
function* responses(batches: (handle: number, sizeBytes: number) => Parser): Parser {
  let leftBytes = 0;
  function* varint(): Parser<number> {
    for (let value = 0, scale = 1; ; scale *= 128) {
      const byte = (yield 1).readUInt8(0);
      leftBytes--;
      value += (byte & 127) * scale;
      if (byte < 128) return value;
    }
  }
  for (let handle = 0; ;) {
    if (leftBytes === 0) leftBytes = (yield 5).readUInt32BE(1);
    const field = (yield* varint()) >> 3;
    const value = yield* varint();
    // The length of a partition has the same field number, and its handle follows.
    if (field === FIELDS.handle) handle = value;
    else if (field === FIELDS.error) throw new Error(`a fetch failed: ${yield value}`);
    else if (field === FIELDS.batches) {
      leftBytes -= value;
      yield* batches(handle, value);
    }
  }
}

/** The gateway opens a large batch in parts and slices. No record may be lost between them. */

import { gzipSync } from "node:zlib";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { RecordPage } from "../../src/api/http/v1/records-contract.ts";
import { BATCH_HEADER_BYTES } from "../../src/core/record/batch.ts";
import { batchOf } from "../../tools/fuzz/cost/batches.ts";
import { Target, TOPIC } from "../../tools/fuzz/cost/target.ts";
import { store } from "../../tools/fuzz/http/loads.ts";
import { rawBatch } from "../../tools/support/raw-client.ts";
import { callApi, openTail } from "../support/http-api.ts";

const COUNT = 3_000;
const GZIP = 1;
const PATH = `/topics/${TOPIC}/records?partition=0`;
const ALL = Array.from({ length: 2 * COUNT }, (_, offset) => offset);

let target: Target;
let origin: string;

/** A batch of 9 MB with gzip, and an uncompressed one. */
beforeAll(async () => {
  target = await Target.start();
  origin = `http://127.0.0.1:${target.httpPort}`;
  const batch = (offsets: number[], bytes: number) =>
    rawBatch(offsets.map((offset) => ({ key: String(offset), value: "a".repeat(bytes) })));
  const inflated = batch(ALL.slice(0, COUNT), 3_000).subarray(BATCH_HEADER_BYTES);
  const batches = [batchOf(gzipSync(inflated), COUNT, GZIP), batch(ALL.slice(COUNT), 200)];
  await store(target, TOPIC, batches);
});
afterAll(() => target.close());

const keysOf = (records: RecordPage["records"]) =>
  records.map(({ key, offset }) => (key === String(offset) ? offset : -1));

test.each(["oldest", "newest"])("pages have every record once, the %s first", async (order) => {
  const found: number[] = [];
  for (let cursor = "", done = false; !done;) {
    const { json } = await callApi(origin, `GET ${PATH}&limit=10000&order=${order}${cursor}`);
    found.push(...keysOf(json.records));
    [cursor, done] = [`&cursor=${json.cursor}`, json.done];
  }
  expect(found).toEqual(order === "oldest" ? ALL : ALL.toReversed());
});

test("a tail has every record once, and ends at one that is too large to read", async () => {
  using tail = await openTail(origin, `${PATH}&offset=7`);
  await expect.poll(() => tail.records.length).toBe(ALL.length - 7);
  expect(keysOf(tail.records)).toEqual(ALL.slice(7));
  const huge = rawBatch([{ value: "a".repeat(34_000_000) }]).subarray(BATCH_HEADER_BYTES);
  await store(target, TOPIC, [batchOf(gzipSync(huge), 1, GZIP)]);
  await tail.ended;
  const message = expect.stringContaining(`start at offset ${ALL.length + 1}`);
  expect(tail.failures).toMatchObject([{ code: "MESSAGE_TOO_LARGE", message }]);
  expect((await callApi(origin, `GET ${PATH}&last=1`)).status).toBe(413);
});

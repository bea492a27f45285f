import { expect, test } from "vitest";
import { concatBytes } from "../../../src/core/base/bytes.ts";
import { splitBatches } from "../../../src/core/record/batch.ts";
import { encodeDocument } from "../../../src/core/tier/document.ts";
import { partitionFolder } from "../../../src/core/tier/keys.ts";
import { LogObjectBuilder } from "../../../src/core/tier/log-object.ts";
import { trimBatch } from "../../../src/server/tiering/upload/erased-records.ts";
import { SimBucket } from "../../../src/simulation/world/objects/sim-bucket.ts";
import { crc32c } from "../../../src/simulation/world/sim-codecs.ts";
import { STORE_URL } from "../../../tools/sim/clients/tiered-plan.ts";
import {
  bytesOf,
  type Fixture,
  play,
  TOPIC,
  TOPIC_ID,
} from "../../../tools/sim/invariants/fixture.ts";
import { tieredStorage } from "../../../tools/sim/invariants/storage/u-tiered-storage.ts";
import { TrimmedBatches } from "../../../tools/sim/observers/logs/trimmed-batches.ts";
import { wholeLogs } from "../../../tools/sim/observers/logs/whole-logs.ts";
import type { RunContext } from "../../../tools/sim/observers/run-context.ts";
import { createMemoryPorts } from "../../../tools/support/memory-ports.ts";

const AT = { topicId: TOPIC_ID, partition: 0 };
const FOLDER = partitionFolder("cluster", AT);

const bucketOf = ({ world }: Pick<RunContext, "world">): SimBucket =>
  SimBucket.at(world, STORE_URL);

/** The fixture's cluster has no store of its own. */
function withStore(context: RunContext) {
  return tieredStorage(Object.defineProperty(context, "bucket", { value: bucketOf(context) }));
}

/** Broker 1 stores offsets 0 and 1, and an object with offset 0 is committed. */
async function upload(fixture: Fixture, { value = "0", endOffset = 1 } = {}): Promise<void> {
  await fixture.cluster3();
  await fixture.commit(
    { type: "cluster", clusterId: "cluster" },
    { type: "config", resource: "topic", name: TOPIC, key: "remote.storage.enable", value: "true" },
  );
  for (const base of [0, 1]) await fixture.batch(1, { base, epoch: 0 });
  const builder = new LogObjectBuilder(crc32c);
  for (const batch of splitBatches(bytesOf({ base: 0, epoch: 0, value }))) builder.add(batch);
  const { parts, entry } = builder.finish("0.log", { aborted: [], producers: [] });
  const manifest = encodeDocument("manifest", { pages: [], objects: [entry], epochs: [] }, crc32c);
  bucketOf(fixture).change(`${FOLDER}0.log`, concatBytes([...parts]), "broker-1", 0);
  bucketOf(fixture).change(`${FOLDER}0.manifest`, manifest, "broker-1", 0);
  const range = { startOffset: 0, endOffset, lastEpoch: 0, sizeBytes: entry.dataBytes };
  const log = { revision: 1, manifest: "0.manifest", tiered: true, ...range };
  await fixture.commit({ type: "remote-log", ...AT, ...log });
}

test("U1: a replica drops a record that is in no object", async () => {
  const script = (logStartOffset: number) => async (fixture: Fixture) => {
    await upload(fixture);
    await fixture.head(1, { logStartOffset });
  };
  expect(await play(withStore, script(2))).toMatch(/^U1/);
  expect(await play(withStore, script(1))).toBeUndefined();
});

test("U1: a commit claims more than its objects hold", async () => {
  expect(await play(withStore, (fixture) => upload(fixture, { endOffset: 2 }))).toMatch(/^U1/);
});

test("U2: an object has another batch than the log", async () => {
  expect(await play(withStore, (fixture) => upload(fixture, { value: "other" }))).toMatch(/^U2/);
});

test("U3: a named object is deleted", async () => {
  const script = (name: string) => async (fixture: Fixture) => {
    await upload(fixture);
    bucketOf(fixture).change(FOLDER + name, undefined, "broker-1", 0);
  };
  expect(await play(withStore, script("0.log"))).toMatch(/^U3/);
  expect(await play(withStore, script("orphan.log"))).toBeUndefined();
});

test("a whole log has each batch once, from the store or from the leader's disk", async () => {
  await play(withStore, async (fixture) => {
    const offsets = (): number[] =>
      wholeLogs(fixture.cluster, TOPIC).flatMap(({ batches }) =>
        batches.map(({ baseOffset }) => baseOffset),
      );
    await upload(fixture);
    expect(offsets()).toEqual([0, 1]);
    await fixture.dropBatch(1, 0);
    expect(offsets()).toEqual([0, 1]);
  });
});

test("S5, P2: a served batch may lack only the records below a committed start", async () => {
  const memory = createMemoryPorts();
  const made = { base: 0, epoch: 0, count: 3 };
  const trimmed = new TrimmedBatches();
  trimmed.onMetadata([{ type: "remote-log", ...AT, startOffset: 1 }]);
  const accepts = async (start, value) => {
    const [batch] = splitBatches(bytesOf({ ...made, value }));
    return trimmed.isTrimOf(
      `${TOPIC_ID}-0`,
      bytesOf(made),
      await trimBatch(memory.ports, batch, start),
    );
  };
  expect([await accepts(1), await accepts(2), await accepts(1, "other")]).toEqual([
    true,
    false,
    false,
  ]);
  memory.dispose();
});

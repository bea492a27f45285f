import { afterEach, beforeEach, expect, test } from "vitest";
import { utf8 } from "../../../../src/core/base/bytes.ts";
import { EMPTY_IMAGE } from "../../../../src/core/metadata/image.ts";
import { objectName, pointId } from "../../../../src/core/tier/keys.ts";
import { Bucket } from "../../../../src/server/tiering/bucket.ts";
import { listedLog } from "../../../../src/server/tiering/rejoin/stored-log.ts";
import {
  hasForkSince,
  keptNotes,
  markFork,
  unaccountedTopics,
} from "../../../../src/server/tiering/sweep/kept.ts";
import { sweep } from "../../../../src/server/tiering/sweep/sweep.ts";
import { readForeignTokens } from "../../../../src/server/tiering/sweep/tokens.ts";
import { createMemoryPorts, type MemoryPorts } from "../../../../tools/support/memory-ports.ts";

/** As release 0.4.0 stores them. */
const CATALOG = `{"createdMs":1,"topics":[{"topicId":"t","name":"orders","configs":{"retention.ms":"-1"},"startOffsets":[5]}],"untiered":["deleted"]}`;
const NOTE = `{"topicId":"t","name":"orders","partition":0,"objects":["00000000000000000000-0-1-00.log"],"reason":"why"}`;
const AT = { topicId: "t", partition: 0 };

let memory: MemoryPorts;
let bucket: Bucket;

beforeEach(() => {
  memory = createMemoryPorts({ storeUrl: "s3://sim/sweep?region=sim" });
  bucket = new Bucket(memory.ports.objects!, "c", memory.ports.codecs.crc32c);
});
afterEach(() => memory.dispose());

const named = (revision, kind = "log") =>
  objectName(kind, 0, { leaderEpoch: 0, revision }, Uint8Array.of(0));

function store(key, kind, json) {
  const crc = memory.ports.codecs.crc32c(utf8(json)) >>> 0;
  return bucket.store.put(key, [utf8(`ottla ${kind} 1 ${crc}\n${json}`)]);
}

async function sweptOf(...names) {
  for (const name of names) await bucket.store.put(bucket.keyOf(AT, name), []);
  const removed: string[] = [];
  await sweep({
    bucket,
    image: EMPTY_IMAGE,
    topicIds: ["t"],
    isStopped: () => false,
    remove: async (key) => void removed.push(key.split("/").at(-1)!),
    onError: (error) => expect.fail(String(error)),
  });
  return removed;
}

test("a wiped cluster keeps each topic that its predecessor's catalog does not rule out", async () => {
  await store("c/tokens/new", "catalog", CATALOG);
  await bucket.store.put("c/tokens/of-0.3.0", []);
  const keptWith = async (token) => {
    const foreign = await readForeignTokens(bucket, [token], EMPTY_IMAGE);
    const found = { ...foreign, topicIds: ["t", "deleted", "newer"], notes: [] };
    return unaccountedTopics(EMPTY_IMAGE, new Map(), found).map(
      ({ name, topicId }) => name ?? topicId,
    );
  };
  expect(await keptWith("new")).toEqual(["orders", "newer"]);
  expect(await keptWith("of-0.3.0")).toEqual(["t", "deleted", "newer"]);
});

test.each([
  ["0.4.0", "", undefined],
  ["0.5.0", `,"startOffset":5`, 5],
])("a manifest of release %s opens with its start", async (_, field, deletedBelow) => {
  const name = objectName("manifest", 9, { leaderEpoch: 0, revision: 1 }, Uint8Array.of(0));
  const json = `{"pages":[],"objects":[{"name":"${named(1)}","baseOffset":0,"endOffset":9}],"epochs":[]${field}}`;
  await store(bucket.keyOf(AT, name), "manifest", json);
  expect(await listedLog({ bucket, at: AT }, name)).toMatchObject({
    startOffset: 0,
    deletedBelow,
    endOffset: 9,
  });
});

test("a note keeps its objects, and a damaged note keeps the whole topic", async () => {
  await store("c/kept/t.a", "kept", NOTE);
  expect(await sweptOf(named(1), named(2))).toEqual([named(2)]);
  await bucket.store.put("c/kept/t.b", []);
  expect(await keptNotes(bucket)).toHaveLength(2);
  expect(await sweptOf()).toEqual([]);
});

test("points of two histories keep their objects, although their revisions are mixed", async () => {
  for (const [object, revision] of [
    [2, 3],
    [1, 4],
  ]) {
    const manifest = named(revision, "manifest");
    await bucket.writeManifest(AT, manifest, {
      pages: [],
      objects: [{ name: named(object) }],
      epochs: [],
    });
    const id = pointId(memory.ports.clock.wallMs(), Uint8Array.of(revision));
    await bucket.writeContents(id, { metadata: "", partitions: [{ ...AT, manifest, tail: [] }] });
  }
  await markFork(memory.ports, bucket);
  expect(await sweptOf(named(0), named(1), named(2))).toEqual([named(0)]);
});

test("a fork covers the restore points that were named by a clock that was ahead", async () => {
  const aheadMs = Math.floor(memory.ports.clock.wallMs()) + 365 * 86_400_000;
  await bucket.store.put(bucket.pointKey(pointId(aheadMs, Uint8Array.of(0)), "contents"), []);
  await markFork(memory.ports, bucket);
  expect(await hasForkSince(bucket, aheadMs)).toBe(true);
});

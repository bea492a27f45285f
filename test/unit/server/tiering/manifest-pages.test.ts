/** A manifest with more entries than a page holds, which the simulator's scenarios do not reach. */

import { expect, onTestFinished, test } from "vitest";
import { compareText } from "../../../../src/core/base/text.ts";
import { EMPTY_IMAGE } from "../../../../src/core/metadata/image.ts";
import { objectName, partitionFolder } from "../../../../src/core/tier/keys.ts";
import { EMPTY_MANIFEST, type ObjectEntry } from "../../../../src/core/tier/manifest.ts";
import { Bucket } from "../../../../src/server/tiering/bucket.ts";
import { sweep } from "../../../../src/server/tiering/sweep/sweep.ts";
import { ManifestDraft } from "../../../../src/server/tiering/upload/manifest-draft.ts";
import { objectsOf } from "../../../../tools/support/backup-objects.ts";
import { createMemoryPorts } from "../../../../tools/support/memory-ports.ts";

const AT = { topicId: "topic", partition: 0 };
const RANDOM = Uint8Array.of(1);
const OBJECTS: readonly ObjectEntry[] = Array.from({ length: 2_001 }, (_, at) => ({
  name: objectName("log", at, { leaderEpoch: 0, revision: 1 }, RANDOM),
  baseOffset: at,
  endOffset: at + 1,
  dataBytes: 10,
  sizeBytes: 20,
  maxTimestamp: at,
}));

/** Revision 1 lists all objects. Revision 2, the current one, has dropped the first 1,200. */
async function trimmedLog() {
  const memory = createMemoryPorts({ storeUrl: "s3://sim/pages?region=sim" });
  onTestFinished(() => memory.dispose());
  const bucket = new Bucket(memory.ports.objects!, "cluster", memory.ports.codecs.crc32c);
  const save = (draft: ManifestDraft, revision: number) =>
    draft.save((kind, offset) => objectName(kind, offset, { leaderEpoch: 0, revision }, RANDOM));
  const first = new ManifestDraft(bucket, AT, EMPTY_MANIFEST);
  first.append(OBJECTS);
  const whole = await bucket.readManifest(AT, await save(first, 1));
  const second = new ManifestDraft(bucket, AT, whole);
  const droppedEnd = await second.dropWhile((_, dataBytes) => dataBytes > 8_010);
  const manifest = await save(second, 2);

  const { objects } = memory.bucket!;
  const folder = partitionFolder("cluster", AT);
  for (const at of [0, 1_199, 1_200, 2_000]) {
    objects.set(folder + OBJECTS[at]!.name, { bytes: RANDOM, modifiedMs: 0 });
  }
  const range = { startOffset: droppedEnd, endOffset: 2_001, sizeBytes: second.dataBytes };
  const remote = { ...range, manifest, revision: 2, tiered: true, lastEpoch: 0 };
  const errors: unknown[] = [];
  const runSweep = () =>
    sweep({
      bucket,
      image: { ...EMPTY_IMAGE, remoteLogs: new Map([[AT.topicId, new Map([[0, remote]])]]) },
      topicIds: [AT.topicId],
      isStopped: () => false,
      remove: (key) => bucket.store.delete(key),
      onError: (error) => errors.push(error),
    });
  const names = () => [...objects.keys()].map((key) => key.slice(folder.length)).sort(compareText);
  return { bucket, objects, folder, whole, remote, errors, runSweep, names };
}

test("old entries move into pages, and retention trims the first page", async () => {
  const { bucket, whole, remote } = await trimmedLog();
  expect([whole.pages.length, whole.objects.length]).toEqual([2, 1]);
  expect(remote).toMatchObject({ startOffset: 1_200, sizeBytes: 8_010 });
  const listed: ObjectEntry[] = [];
  const backup = { ...AT, ...remote, startOffset: 0, tail: [] };
  for await (const object of objectsOf(bucket, backup)) listed.push(object);
  expect(listed).toEqual(OBJECTS.slice(1_200));
});

test("a sweep keeps the current page and the objects in it", async () => {
  const { bucket, remote, runSweep, names } = await trimmedLog();
  const { pages } = await bucket.readManifest(AT, remote.manifest);
  await runSweep();
  const kept = [remote.manifest, pages[0]!.name, OBJECTS[1_200]!.name, OBJECTS[2_000]!.name];
  expect(names()).toEqual(kept.sort(compareText));
});

test("a sweep deletes nothing of a partition whose page is missing", async () => {
  const { bucket, objects, folder, remote, errors, runSweep, names } = await trimmedLog();
  const { pages } = await bucket.readManifest(AT, remote.manifest);
  objects.delete(folder + pages[0]!.name);
  const before = names();
  await runSweep();
  expect(errors).toMatchObject([{ code: "REMOTE_OBJECT_DAMAGED" }]);
  expect(names()).toEqual(before);
});

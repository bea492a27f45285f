import { expect, test } from "vitest";
import { creationTime } from "../../../../src/core/metadata/creation-times.ts";
import { imageToRecords, recordsToImage } from "../../../../src/core/metadata/delta.ts";
import { decodeRecords, encodeRecords } from "../../../../src/core/metadata/record-codec.ts";
import type { MetadataRecord } from "../../../../src/core/metadata/records.ts";
import { partition } from "../../server/replication/cluster-image.ts";

const CREATED: readonly MetadataRecord[] = [
  { type: "feature-level", name: "metadata.version", level: 14 },
  { type: "topic", topicId: "id", name: "orders" },
  { type: "partition", topicId: "id", partition: 0, ...partition({ createdMs: 500 }) },
  { type: "partition-change", topicId: "id", partition: 0, leader: 2 },
];

function afterSnapshot(records: readonly MetadataRecord[]) {
  const snapshot = encodeRecords([...imageToRecords(recordsToImage(records, 1, 1))]);
  return recordsToImage(decodeRecords(snapshot), 1, 1);
}

test("a partition keeps its creation time through changes and snapshots", () => {
  expect(afterSnapshot(CREATED).topics.get("id")?.partitions[0]?.createdMs).toBe(500);
});

test("times rise although the clock is set back and the newest topic is deleted", () => {
  const image = afterSnapshot([...CREATED, { type: "remove-topic", topicId: "id" }]);
  expect(creationTime(image, 100)).toEqual({ createdMs: 501 });
  expect(creationTime(image, 900)).toEqual({ createdMs: 900 });
  expect(creationTime({ ...image, metadataVersion: 13 }, 900)).toEqual({});
});

import { expect, test } from "vitest";
import { imageToRecords, recordsToImage } from "../../../../src/core/metadata/delta.ts";
import type { MetadataImage } from "../../../../src/core/metadata/image.ts";
import {
  currentName,
  fullStopError,
  migrated,
  migrationRecords,
} from "../../../../src/core/metadata/migration.ts";
import { decodeRecords, encodeRecords } from "../../../../src/core/metadata/record-codec.ts";
import type { MetadataRecord } from "../../../../src/core/metadata/records.ts";
import { isTieredTopic } from "../../../../src/core/metadata/remote-settings.ts";
import { pointOf } from "../../../../src/server/backup/restore/core/plan.ts";
import { olderNodesError } from "../../../../src/server/quorum/older-nodes.ts";
import { contentsOf } from "../../server/backup/restore/points.ts";

const RESERVED = ["__transaction_state", "__scheduled"];

/** Each topic has its name as its id, asks for tiering, and has a Deny. */
function recordsAt(level: number, names: readonly string[]): MetadataRecord[] {
  return [
    { type: "feature-level", name: "metadata.version", level },
    ...names.flatMap((name): MetadataRecord[] => [
      { type: "topic", topicId: name, name },
      { type: "config", resource: "topic", name, key: "remote.storage.enable", value: "true" },
      {
        type: "acl",
        resourceType: "topic",
        resourceName: name,
        patternType: "literal",
        principal: "User:eve",
        host: "*",
        operation: "read",
        permission: "deny",
      },
    ]),
  ];
}

function imageOf(records: readonly MetadataRecord[]): MetadataImage {
  return recordsToImage(decodeRecords(encodeRecords(records)), 1, 1);
}

test.each([0, 13, 14])("level %i is not migrated", (level) => {
  expect(migrationRecords(imageOf(level === 0 ? [] : recordsAt(level, RESERVED)))).toEqual([]);
});

test.each([
  [8, false],
  [9, true],
])(
  "after a migration from level %i, remote.storage.enable has an effect: %s",
  (level, isTiered) => {
    const image = migrated(imageOf(recordsAt(level, ["orders"])));
    expect([image.metadataVersion, isTieredTopic(image, "orders")]).toEqual([13, isTiered]);
  },
);

test.each([
  [1, ["__transaction_state-renamed", "__scheduled-renamed"]],
  [2, ["__transaction_state", "__scheduled-renamed"]],
  [9, ["__transaction_state", "__scheduled-renamed"]],
  [10, RESERVED],
])("from level %i, the reserved names become %j, with their settings and ACLs", (level, names) => {
  const image = migrated(imageOf(recordsAt(level, RESERVED)));
  expect(RESERVED.map((id) => image.topics.get(id)?.name)).toEqual(names);
  expect(image.topicIds).toEqual(new Map(names.map((name, at) => [name, RESERVED[at]])));
  expect(new Set(image.configs.keys())).toEqual(new Set(names.map((name) => `topic:${name}`)));
  const protectedNames = [...image.acls.values()].map(({ resourceName }) => resourceName);
  expect(new Set(protectedNames)).toEqual(new Set(names));
  for (const name of names) expect(isTieredTopic(image, name)).toBe(level >= 9);
});

test("a renamed topic does not take the name of another one", () => {
  const image = migrated(imageOf(recordsAt(7, ["__scheduled", "__scheduled-renamed"])));
  expect(image.topics.get("__scheduled")?.name).toBe("__scheduled-renamed-2");
  expect(image.topics.get("__scheduled-renamed")?.name).toBe("__scheduled-renamed");
});

test.each([
  ["__scheduled", ["__scheduled"]],
  ["__scheduled", ["__scheduled", "__scheduled-renamed"]],
  ["__transaction_state", RESERVED],
  ["orders", ["orders", "orders-renamed"]],
])("the old name %s leads to its topic among %j", (old, names) => {
  const { topicIds } = migrated(imageOf(recordsAt(1, names)));
  expect(topicIds.get(currentName(old, topicIds))).toBe(old);
});

test("a migration that ends after any record is completed with the same result", () => {
  const old = recordsAt(1, ["orders", ...RESERVED]);
  const records = migrationRecords(imageOf(old));
  const whole = [...imageToRecords(imageOf([...old, ...records]))];
  for (let count = 0; count < records.length; count++) {
    const interrupted = imageOf([...old, ...records.slice(0, count)]);
    expect(interrupted.metadataVersion).toBe(1);
    expect([...imageToRecords(migrated(interrupted))]).toEqual(whole);
  }
});

test("a restore point of level 9 has the user's __scheduled under its new name", () => {
  const { backups, image } = pointOf(contentsOf([{ name: "__scheduled", id: "own" }]));
  expect([...image.topicIds]).toEqual([["__scheduled-renamed", "own"]]);
  expect(backups.get("own")).toMatchObject([{ endOffset: 10 }]);
});

test("a refusal names the cluster's level only if its controller has told it", () => {
  expect(olderNodesError(12, [{ node: { id: 2 } } as never])?.message).toMatch(
    /^this node's data is at metadata.version 12, and these nodes still run an older release: 2;/,
  );
  expect(fullStopError(12).message).toMatch(/^the cluster is at metadata.version 12, /);
});

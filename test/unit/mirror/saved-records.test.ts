import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { SavedRecords, savedJson } from "../../../src/cli/mirror/removed-records.ts";
import { recordFromJson } from "../../../src/cli/records/record-json.ts";
import { utf8 } from "../../../src/core/base/bytes.ts";
import { encodeContent, pack, recordKey } from "../../../src/core/schedule/records.ts";

const RECORD = { offset: 7, timestamp: 1, key: utf8("k"), value: Uint8Array.of(255), headers: [] };

test("a saved record can be produced again, and a failure to save names --save-to", async () => {
  const parent = mkdtempSync(join(tmpdir(), "saved-"));
  onTestFinished(() => rmSync(parent, { recursive: true }));
  const saved = new SavedRecords(undefined, parent);
  await saved.write("orders", 2, "committed", [RECORD]);
  await saved.sync();
  const { partition, value } = recordFromJson(
    readFileSync(join(saved.directory, "committed/orders.jsonl")),
  );
  expect([partition, ...value]).toEqual([2, 255]);

  writeFileSync(join(parent, "file"), "");
  const blocked = new SavedRecords(undefined, join(parent, "file"));
  await blocked.write("orders", 2, "committed", [RECORD]);
  await expect(blocked.sync()).rejects.toThrow("--save-to");
});

test("a pending record is also saved as it was sent", () => {
  const value = pack({ lane: "due id 0 home", dueMs: 9 }, encodeContent(RECORD));
  const jsonOf = (topic) =>
    savedJson("__scheduled", 0, { ...RECORD, key: utf8(recordKey(topic, "cart")), value });
  expect(jsonOf("due").scheduled).toMatchObject({
    topic: "due",
    scheduleId: "cart",
    deliverAt: 9,
    key: "k",
  });
  expect(jsonOf("")).not.toHaveProperty("scheduled");
});

import { expect, test } from "vitest";
import { EMPTY_IMAGE } from "../../../../src/core/metadata/image.ts";
import type { MetadataRecord } from "../../../../src/core/metadata/records.ts";
import { OttlaError } from "../../../../src/core/model/errors.ts";
import { LIMITS } from "../../../../src/core/model/limits.ts";
import { ActiveTerm } from "../../../../src/server/controller/active-term.ts";
import type { MetadataLog } from "../../../../src/server/quorum/metadata-log.ts";

test.each([
  ["refused as a whole was not made", 0, "NOT_CONTROLLER"],
  ["of which the log took a part may be made", 1, "REQUEST_TIMED_OUT"],
])("a change %s", async (_, takenCount, code) => {
  const key = "x".repeat(LIMITS.metadataEntryBytes / 2);
  const records = ["a", "b", "c"].flatMap((name): MetadataRecord[] => [
    { type: "topic", topicId: name, name },
    { type: "config", resource: "topic", name, key, value: "" },
  ]);
  let askedCount = 0;
  const log: Partial<MetadataLog> = {
    propose: async () => {
      if (askedCount++ < takenCount) return await new Promise<never>(() => undefined);
      throw new OttlaError("NOT_CONTROLLER", "the term is over");
    },
  };
  const active = new ActiveTerm({
    term: 1,
    sinceMs: 0,
    log: log as MetadataLog,
    committedImage: () => ({ ...EMPTY_IMAGE, metadataVersion: 1 }),
  });
  await expect(active.propose(records)).rejects.toMatchObject({ code });
  expect(askedCount).toBe(3);
});

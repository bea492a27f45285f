import { expect, test } from "vitest";
import { verifyStep } from "../../../../src/server/backup/verify.ts";
import type { Bucket } from "../../../../src/server/tiering/bucket.ts";

test("a cursor without its point is refused, because the newest point may have changed", async () => {
  const step = { point: undefined, cursor: "3", budgetMs: 1 };
  await expect(verifyStep({} as Bucket, { monotonicMs: () => 0 }, step)).rejects.toMatchObject({
    code: "INVALID_REQUEST",
    field: "point",
  });
});

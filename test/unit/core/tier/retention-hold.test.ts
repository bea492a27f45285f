import { expect, test } from "vitest";
import { RetentionHold } from "../../../../src/core/tier/retention-hold.ts";

/** Retention checks half an hour apart. Each letter is the running backup, and "-" is none. */
test.each([
  ["only while a backup runs", "-aa-bb-", ".HH.HH."],
  ["an hour at most for a slow backup", "aaaaab", "HH...H"],
  ["an hour at most for backups without a pause", "abcdef", "HH.HH."],
])("retention waits %s", (_, backups, expected) => {
  const hold = new RetentionHold();
  const held = [...backups].map((id, at) =>
    hold.isHeld(id === "-" ? undefined : id, false, at * 1_800_000),
  );
  expect(held.map((isHeld) => (isHeld ? "H" : ".")).join("")).toBe(expected);
});

test("retention does not wait on a full disk", () => {
  expect(new RetentionHold().isHeld("a", true, 0)).toBe(false);
});

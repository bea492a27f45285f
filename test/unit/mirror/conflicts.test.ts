import { Command } from "commander";
import { expect, it } from "vitest";
import { registerMirror } from "../../../src/cli/mirror/mirror.ts";

it.each([
  ["run --topics x --rate-limit 1MB --rate-limit 2MB", "--rate-limit is repeated"],
  ["run --topics _schemas --schema-registry url", "imports into that topic"],
  ["promote --groups g", "name them with --move-groups"],
  ["promote --move-groups g --acls", "--acls has no effect without --topics"],
  ["promote --move-groups g --moved-groups .*", "group g the source's offsets"],
])("refuses mirror %s", async (line, message) => {
  const program = new Command().exitOverride();
  registerMirror(program);
  await expect(
    program.parseAsync(["mirror", ...line.split(" ")], { from: "user" }),
  ).rejects.toThrow(message);
});

import { Command } from "commander";
import { expect, it, onTestFinished, vi } from "vitest";
import { refusingConflicts } from "../../../src/cli/mirror/conflicts.ts";
import { registerMirror } from "../../../src/cli/mirror/mirror.ts";

it.each([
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

it("warns of a repeated option, and uses its last value", () => {
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  const command = refusingConflicts(new Command().option("--source <x>")).action(() => {});
  command.parse(["--source", "a", "--source", "b"], { from: "user" });
  expect(command.opts().source).toBe("b");
  expect(write.mock.calls.join()).toContain("--source is repeated");
});

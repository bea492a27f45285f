import { expect, onTestFinished, test } from "vitest";
import { Saturation } from "../../../../src/server/broker/saturation.ts";
import { createMemoryPorts } from "../../../../tools/support/memory-ports.ts";

test("saturation ignores a burst, outlasts a lull, and logs only its start and end", async () => {
  const memory = createMemoryPorts({ auto: false });
  onTestFinished(() => memory.dispose());
  const turns = { ...memory.ports.turns, hasBacklog: false };
  let waitsForCommits = false;
  const saturation = new Saturation({ ...memory.ports, turns }, () =>
    waitsForCommits ? "commits" : undefined,
  );
  const after = async (seconds: number, load?: "commits" | "cpu"): Promise<unknown> => {
    waitsForCommits = load === "commits";
    turns.hasBacklog = load === "cpu";
    await memory.world.settle(memory.ports.timers.sleep(seconds * 1_000));
    return saturation.cause;
  };
  expect(await after(4, "commits")).toBeUndefined();
  expect(await after(7, "commits")).toBe("commits");
  expect(await after(6)).toBe("commits");
  expect(await after(10, "cpu")).toBe("cpu");
  expect(await after(10)).toBeUndefined();
  expect(memory.logs.map(({ level }) => level)).toEqual(["warn", "info"]);
});

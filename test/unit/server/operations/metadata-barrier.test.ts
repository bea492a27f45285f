import { beforeEach, expect, test } from "vitest";
import { MetadataBarrier } from "../../../../src/server/operations/metadata-barrier.ts";
import type { World } from "../../../../src/simulation/world/world.ts";
import { createMemoryPorts } from "../../../../tools/support/memory-ports.ts";

let world: World;
let barrier: MetadataBarrier;
let appliedIndex: number;
/** Answer the questions to the controller, in the order in which they were asked. */
let answers: ((index: number | undefined) => void)[];

beforeEach(() => {
  const memory = createMemoryPorts({ auto: false });
  world = memory.world;
  appliedIndex = 5;
  answers = [];
  barrier = new MetadataBarrier(memory.ports.timers, {
    appliedIndex: () => appliedIndex,
    readIndex: () => new Promise((resolve) => answers.push(resolve)),
  });
});

async function answer(index: number | undefined): Promise<void> {
  await world.runFor(1);
  answers.at(-1)?.(index);
  await world.runFor(1);
}

test.each([
  { committed: 5, applied: 5, passes: true },
  { committed: 7, applied: 7, passes: true },
  { committed: 7, applied: 6, passes: false },
  { committed: undefined, applied: 9, passes: false },
])("committed $committed, applied up to $applied: $passes", async (row) => {
  const passed = barrier.pass();
  await answer(row.committed);
  appliedIndex = row.applied;
  barrier.onMetadata();
  expect(await world.settle(passed)).toBe(row.passes);
});

test("all who come while a question is under way share the next, and not its answer", async () => {
  const first = barrier.pass();
  await world.runFor(1);
  const later = [barrier.pass(), barrier.pass()];
  await answer(5);
  await answer(6);
  expect(await world.settle(Promise.all([first, ...later]))).toEqual([true, false, false]);
  expect(answers).toHaveLength(2);
});

import { expect, onTestFinished, test, vi } from "vitest";
import { ProducerStates } from "../../../../src/core/replica/producer-states.ts";
import { emptySegmentSummary } from "../../../../src/server/storage/log/checkpoint.ts";
import { CheckpointSchedule } from "../../../../src/server/storage/log/checkpoint-schedule.ts";
import { LevelLogs } from "../../../../src/server/storage/manager/level-logs.ts";
import { Segment } from "../../../../src/server/storage/segments/segment.ts";
import { createMemoryPorts } from "../../../../tools/support/memory-ports.ts";
import { makeBatch, TOPIC_CONFIG } from "../../../support/storage.ts";

/** The offsets of the checkpoints that remain after `count` batches of 1 KiB. */
function keptAfter(count: number, producersCount: number): number[] {
  const summary = emptySegmentSummary(0);
  const schedule = new CheckpointSchedule("replica", [], new Segment("", summary, true));
  const kept = new Set<number>();
  for (let offset = 1; offset <= count; offset++) {
    schedule.onBatchAdded();
    const segment = { ...summary, endOffset: offset, sizeBytes: offset * 1_024 };
    const active = new Segment("", segment, true);
    if (!schedule.isDue(active, producersCount)) continue;
    schedule.taken(active);
    kept.add(offset);
    for (const change of schedule.storing({ offset, segment, epochs: [], producers: [] })) {
      if (change.type === "drop-checkpoint") kept.delete(change.offset);
    }
  }
  return [...kept];
}

test("interim checkpoints do not displace those of every 16 MiB", () => {
  expect(keptAfter(62_000, 1)).toEqual([16_384, 32_768, 49_152, 57_344, 61_440]);
});

test("many producers make interim checkpoints rarer", () => {
  expect(keptAfter(15_000, 500)).toEqual([8_000]);
});

test("a truncation replays only the small batches after an interim checkpoint", async () => {
  const memory = createMemoryPorts();
  onTestFinished(() => memory.dispose());
  const logs = await LevelLogs.open(memory.ports, { brokerId: 1, logDirs: ["/data"] });
  await logs.recover();
  const name = { topic: "events", topicId: "AAAAAAAAAAAAAAAAAAAAAA", partition: 0 };
  const log = await logs.open(name, TOPIC_CONFIG);
  for (let baseOffset = 0; baseOffset < 4_200; baseOffset++) {
    log.append([makeBatch({ baseOffset })]);
    if (baseOffset % 100 === 0) await log.flush();
  }
  const replays = vi.spyOn(ProducerStates.prototype, "apply");
  onTestFinished(() => replays.mockRestore());
  await log.truncateTo(4_196);
  expect([log.logEndOffset, replays.mock.calls.length]).toEqual([4_196, 100]);
});

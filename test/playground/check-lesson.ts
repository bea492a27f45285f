import { expect } from "vitest";
import type { Lesson } from "../../playground/lessons/lesson.ts";
import { Run } from "../../playground/run/run.ts";

const readBack = (read: number, lost: number): string =>
  `reads ${read} records. Acknowledged but lost: ${lost}. Duplicates: 0`;

/** A pattern for the outcome of each step. */
const OUTCOMES: Record<string, readonly string[]> = {
  topic: ["Broker 3 leads partition 2", "per partition: 3, 3, 2"],
  keys: ["partition 0, at offset 0", "partition 0, at offset 1", "partition 2, at offset 0"],
  replication: ["appends offset 3", "follower.*follower.*passes offset 3", "after \\d+\\sms"],
  acks: ["after \\d\\sms", "after \\d\\d+\\sms", "after \\d\\d+\\sms"],
  consumers: ["1 reads 0, 1, 2", "2 reads 2", "4 is idle", "4 reads 2"],
  failover: ["Broker 2 is elected", "#4 is acknowledged at offset 3", readBack(4, 0)],
  recovery: ["5 records behind", "in sync, with 8 records"],
  "lost-record": [
    "#4 is acknowledged at offset 3",
    "only 3 records",
    "#5 is acknowledged at offset 3",
    readBack(4, 1),
  ],
  "min-isr": ["only in-sync replica", "NOT_ENOUGH_REPLICAS", "#5 is acknowledged at offset 3"],
  "cut-off-leader": [
    "holds 2 uncommitted",
    "#5 is acknowledged",
    "drops 2 records",
    readBack(5, 0),
  ],
  "power-loss": ["7 records acknowledged", "in sync", readBack(7, 0)],
  "fenced-transaction": [
    "2 records, and the consumer has read 0",
    "start at offset 3",
    "fails with PRODUCER_FENCED",
    "succeeds. The consumer reads #3 and #4\\.",
  ],
};

/** Runs every step in Node, and checks that the lesson shows what its text explains. */
export async function checkLesson({ path, steps }: Lesson, seed: number): Promise<Run> {
  const run = await Run.start({ lesson: path, seed, actions: [] });
  for (const _ of steps) {
    await run.act("next", "");
    await run.advance({ timeMs: 60_000 });
  }
  expect(run.outcomes, `${path}, seed ${seed}`).toEqual(
    OUTCOMES[path]?.map((pattern) => expect.stringMatching(pattern)),
  );
  expect(run.stage.ledger.count("lost"), path).toBe(path === "lost-record" ? 1 : 0);
  return run;
}

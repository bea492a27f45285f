import fc from "fast-check";
import { expect, it } from "vitest";
import { Prng } from "../../src/core/base/prng.ts";
import { compile } from "../../src/streams/processor/compile.ts";
import {
  type Case,
  type CaseRecord,
  GLOBAL_TOPIC,
  randomCase,
} from "../../tools/differential/streams/cases.ts";
import { driverResults, lineOf, topologyOf } from "../../tools/differential/streams/topologies.ts";
import { StreamTask } from "../support/stream-task.ts";

/** Runs one subtopology after the other. Returns the input and all committed output. */
async function runWithAborts(given: Case, prng: Prng): Promise<CaseRecord[]> {
  const topology = topologyOf(given);
  const log = [...given.records];
  const recordsOf = (name: string): CaseRecord[] => log.filter(({ topic }) => topic === name);
  for (const [index, { sources }] of compile(topology, "app").subtopologies.entries()) {
    const inputs = new Map(sources.map(({ topic }) => [topic, recordsOf(topic)]));
    const committed = new Map(sources.map(({ topic }) => [topic, 0]));
    let fetched = new Map(committed);
    const hasUnfetched = (topic: string): boolean =>
      fetched.get(topic)! < inputs.get(topic)!.length;
    const task = new StreamTask(topology, { hasUnfetched }, index);
    for (const { key, value } of recordsOf(GLOBAL_TOPIC)) {
      task.state.apply([
        { store: GLOBAL_TOPIC, key: Buffer.from(key!), value: Buffer.from(value!) },
      ]);
    }
    const work = () => {
      for (const [topic, from] of fetched) {
        const records = inputs.get(topic)!.slice(from, from + prng.pick([0, 1, 3, 10, 30]));
        task.add(topic, records, from);
        fetched.set(topic, from + records.length);
      }
      return task.step();
    };
    let open = [await work()];
    while ([...inputs].some(([topic, { length }]) => committed.get(topic)! < length)) {
      while (prng.chance(1, 2)) open.push(await work());
      if (prng.chance(1, 5)) {
        task.restart();
        fetched = new Map(committed);
        open = [];
        continue;
      }
      for (const { offsets, outputs } of open) {
        for (const [topic, offset] of offsets) committed.set(topic, offset);
        log.push(...(outputs as CaseRecord[]));
      }
      const changes = task.processor.takeChanges();
      open = prng.chance(1, 2) ? [await work()] : [];
      task.commit(changes);
    }
  }
  return log;
}

it("results do not depend on fetches, batches, commits or aborts", async () => {
  const property = fc.asyncProperty(fc.noShrink(fc.noBias(fc.nat())), async (seed) => {
    const given = randomCase(seed, { isForKafka: false });
    const log = await runWithAborts(given, new Prng(seed));
    const outputs = given.steps.flatMap((_, step) =>
      log.filter(({ topic }) => topic === `out${step}`),
    );
    expect(outputs.map(lineOf)).toEqual(await driverResults(given));
  });
  await fc.assert(property, { numRuns: 50 });
});

/** Runs a case on `TestDriver`. */
import { Prng } from "../../src/core/base/prng.ts";
import * as library from "../../src/streams/index.ts";
import { batchResults } from "./batch.ts";
import {
  type Case,
  END_MS,
  feedsTable,
  GLOBAL_ROWS,
  groupBy,
  type Placed,
  scheduleOf,
  upstreamOf,
} from "./case.ts";
import { differenceOf, isUnexpected } from "./compare.ts";
import { applicationOf, GLOBAL_TOPIC, RESULTS_TOPIC, recordOf } from "./topology.ts";

const { codecs, TestDriver, topic } = library;
const TEXT = { key: codecs.string, value: codecs.string };

/** Rejects if the results differ from the batch computation's. */
export async function checkOnDriver(given: Case): Promise<void> {
  const { partitions, seed } = given;
  const prng = new Prng(seed).fork("driver");
  const driver = new TestDriver(applicationOf(library, given).topology, { partitions });
  await driver.send(
    topic(GLOBAL_TOPIC, TEXT),
    [...GLOBAL_ROWS].map(([key, value]) => ({ key, value: String(value) })),
  );
  const maxCount = prng.pick([1, 10, 50, Number.POSITIVE_INFINITY]);
  for (const left = scheduleOf(given); left.length > 0;) {
    let count = maxCount;
    while (left[count] !== undefined && isLateAfterPause(given, left[count - 1]!, left[count]!))
      count++;
    // The driver finds these records as a backlog, in which the partitions come in any order.
    const backlog = groupBy(
      left.splice(0, count),
      (record) => `${record.topic} ${record.partition}`,
    );
    await driver.pause();
    for (const records of prng.shuffle(backlog)) {
      await driver.send(
        topic(records[0]!.topic, TEXT),
        records.map((record) => recordOf(given, record)),
      );
    }
    await driver.resume();
  }
  if (given.closeAfterIdleMs) {
    await driver.idle(prng.between(1, 500));
    // The results of one step can start the quiet time of the next anew.
    for (const _ of given.steps) await driver.idle(END_MS);
  }
  const results = (await driver.read(topic(RESULTS_TOPIC, TEXT))).map(({ value }) =>
    JSON.parse(value!),
  );
  const kept = driver.kept.filter(({ reason }) => isUnexpected(reason));
  if (kept.length > 0) throw new Error(`${kept.length} records were kept: ${kept[0]!.message}`);
  const difference = differenceOf(given, batchResults(given), results);
  if (difference !== undefined) throw new Error(difference);
}

/** An idle input's watermark includes its position, so a join after a `keyBy` waits for no more rows of that time. */
function isLateAfterPause({ steps }: Case, last: Placed, next: Placed): boolean {
  return (
    next.position === last.position &&
    steps.some(
      ({ kind, name }) =>
        kind === "keyBy" && feedsTable(steps, name) && upstreamOf(steps, name).has(next.topic),
    )
  );
}

/**
 * Consumers without a group. One kind reads everything and follows the log. The other assigns
 * partitions, seeks by offset, end and time, pauses and resumes.
 */
import type { TopicPartition } from "../../../../src/client/index.ts";
import type { ClientInstance } from "../client-process.ts";
import type { ClientShared } from "../client-shared.ts";
import { HistoryReader } from "../history-reader.ts";
import type { ConsumerPlan } from "../workload-plan.ts";

/** How far a wanderer goes back at most. */
const BACK_RECORDS = 60;

export async function consume(
  shared: ClientShared,
  plan: ConsumerPlan,
  instance: ClientInstance,
): Promise<void> {
  const reader = new HistoryReader(shared, instance, plan);
  if (plan.habit === "tail") await tail(shared, plan, instance, reader);
  else await seekRandomly(shared, plan, instance, reader);
  await reader.consumer.close();
}

function allPartitions({ topics }: ClientShared): readonly TopicPartition[] {
  return topics.flatMap(({ name: topic, partitionsCount }) =>
    Array.from({ length: partitionsCount }, (_, partition) => ({ topic, partition })),
  );
}

async function pollOnce(plan: ConsumerPlan, reader: HistoryReader): Promise<void> {
  const error = await reader.poll(plan.pollMs);
  if (error !== undefined) await reader.recover();
}

async function tail(
  shared: ClientShared,
  plan: ConsumerPlan,
  instance: ClientInstance,
  reader: HistoryReader,
): Promise<void> {
  let assigned = 0;
  while (!instance.ending) {
    const partitions = allPartitions(shared);
    if (partitions.length !== assigned) {
      // New partitions are read from their beginning, the others go on.
      if (assigned === 0) {
        if (!(await reader.assign(partitions, "beginning"))) {
          await instance.sleep(200);
          continue;
        }
      } else {
        const places = partitions.map((each) => ({
          ...each,
          offset: reader.position(each) ?? 0,
        }));
        if (!(await reader.assignAt(places))) await reader.recover();
      }
      assigned = partitions.length;
    }
    await pollOnce(plan, reader);
  }
}

async function seekRandomly(
  shared: ClientShared,
  plan: ConsumerPlan,
  instance: ClientInstance,
  reader: HistoryReader,
): Promise<void> {
  const { prng } = instance;
  while (!instance.ending) {
    const all = allPartitions(shared);
    const some = prng.shuffle(all).slice(0, prng.between(1, all.length));
    if (!(await begin(instance, reader, some))) {
      await instance.sleep(100);
      continue;
    }
    for (let rounds = prng.between(1, 20); rounds > 0 && !instance.ending; rounds--) {
      await pollOnce(plan, reader);
      if (!prng.chance(1, 4)) continue;
      const place = prng.pick(some);
      if (prng.chance(1, 2)) {
        reader.consumer.pause([place]);
        await pollOnce(plan, reader);
        reader.consumer.resume([place]);
      } else {
        // Back a little: to read everything again and again would be most of the run.
        const position = reader.position(place) ?? 0;
        reader.seek({ ...place, offset: Math.max(0, position - prng.below(BACK_RECORDS)) });
      }
    }
  }
}

/** Assigns from somewhere; false if the cluster would not say where that is. */
async function begin(
  instance: ClientInstance,
  reader: HistoryReader,
  partitions: readonly TopicPartition[],
): Promise<boolean> {
  const { prng } = instance;
  const from = prng.chance(1, 12)
    ? "beginning"
    : prng.pick(["end", "offset", "offset", "time"] as const);
  if (from === "beginning" || from === "end") return await reader.assign(partitions, from);
  try {
    const [starts, ends] = await Promise.all([
      reader.consumer.beginningOffsets(partitions),
      reader.consumer.endOffsets(partitions),
    ]);
    if (from === "offset") {
      const places = starts.map(({ topic, partition, offset: start }, index) => {
        const end = Math.max(start, ends[index]?.offset ?? start);
        const offset = Math.max(start, end - prng.below(BACK_RECORDS));
        return { topic, partition, offset };
      });
      return await reader.assignAt(places);
    }
    const timestampMs = Math.max(0, instance.environment.clock.wallMs() - prng.below(3_000));
    const found = await reader.consumer.offsetsForTimes(
      partitions.map((each) => ({ ...each, timestampMs })),
    );
    const places = found.map(({ topic, partition, offset }, index) => ({
      topic,
      partition,
      offset: offset ?? ends[index]?.offset ?? 0,
    }));
    return await reader.assignAt(places);
  } catch (thrown) {
    reader.expect(thrown);
    return false;
  }
}

/** A group's reader that has only seen a partition empty, or not at all, and finds its first records gone. */
import { expect, test } from "vitest";
import { Consumer, type GapEvent, Producer } from "../../src/client/index.ts";
import { type Stage, streamsScenario } from "../../tools/sim/scenarios/streams/stage.ts";

type Way = "run" | "transform";

async function start(stage: Stage, way: Way) {
  const options = stage.boot("service");
  const consumer = new Consumer({ ...options, groupId: "service" });
  const gaps: GapEvent[] = [];
  consumer.on("gap", (gap) => gaps.push(gap));
  await consumer.subscribe({ topics: ["in"] });
  const producer = new Producer({ ...options, transactionalId: "service" });
  const running =
    way === "run"
      ? consumer.run({ eachMessage: ({ value }) => void stage.output.push(Number(String(value))) })
      : consumer.transform({
          producer,
          eachMessage: ({ value }, tx) => tx.send({ topic: "out", value }),
        });
  return { gaps, stop: () => Promise.all([consumer.close(), running]) };
}

test.each(
  (["run", "transform"] as const).flatMap((way) =>
    ["of an empty topic", "beside a busy one", "that was added"].map((kind) => ({ way, kind })),
  ),
)("$way reports the gap in a partition $kind", async ({ kind, way }) => {
  const { failure } = await streamsScenario("gap", "a gap", async (stage) => {
    const isAdded = kind === "that was added";
    await stage.create(isAdded ? 1 : 2, "in");
    const before = kind === "of an empty topic" ? [] : [1];
    for (const value of before)
      await stage.producer.send({ topic: "in", partition: 0, value: `${value}` });
    const first = await start(stage, way);
    await stage.outputIs(...before);
    if (before.length === 0) await stage.sleep(2_000);
    await first.stop();
    if (isAdded) await stage.admin.createPartitions({ topic: "in", partitions: 2 });
    const quiet = { topic: "in", partition: 1 };
    for (const value of ["2", "3"]) await stage.producer.send({ ...quiet, value });
    await stage.admin.deleteRecords([{ ...quiet, beforeOffset: 1 }]);
    const { gaps } = await start(stage, way);
    await stage.outputIs(...before, 3);
    expect(gaps).toMatchObject([{ ...quiet, fromOffset: 0, toOffset: 1 }]);
  }).run();
  expect(failure?.message).toBeUndefined();
});

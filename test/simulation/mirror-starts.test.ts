/** A mirror whose source deletes the first records of a partition while no copier runs. */
import { expect, test } from "vitest";
import { mirror, onTwoSites } from "../support/mirror-pair.ts";

test.each(["empty", "added"])("a mirror stops if an %s partition loses its first records", (kind) =>
  onTwoSites(async ({ a, b, sleep, until }) => {
    await a.admin.createTopics([{ name: "x", partitions: kind === "empty" ? 2 : 1 }]);
    const mark = () =>
      [...b.cluster.newestImage().topics.values()].find(({ name }) => name === "x")?.mirror;
    const { kill } = mirror(a, b).run();
    await until(() => mark()?.caughtUpMs);
    kill();
    if (kind === "added") await a.admin.createPartitions({ topic: "x", partitions: 2 });
    await sleep(2_000);
    await a.producer.send({ topic: "x", partition: 1, value: "1" });
    await a.admin.deleteRecords([{ topic: "x", partition: 1, beforeOffset: 1 }]);
    mirror(a, b).run();
    await until(() => mark()?.state === "stopped");
    expect(JSON.stringify(mark())).toContain("deleted");
  }),
);

/** 0.3.0 knows only a reader's offset, so it must stop while later repartition records are processed. */
import { join } from "node:path";
import { expect, it } from "vitest";
import type * as Library from "../../../src/streams/index.ts";
import { eventually } from "../../../tools/support/eventually.ts";
import {
  type Build,
  buildRelease,
  importFrom,
  loadBuild,
  RELEASES,
  REPOSITORY,
} from "../builds.ts";
import { newCluster, stateOf } from "../data/streams.ts";
import type { MixedCluster } from "../mixed-cluster.ts";

/** With three `keyBy`s, the records bypass the first and wait in a `.held` store before the second. */
async function application(
  { root }: Build,
  cluster: MixedCluster,
  keyBys: number,
  more: Partial<Library.StreamsOptions> = {},
): Promise<Library.Streams> {
  const { codecs, Streams, Topology, topic } = await importFrom<typeof Library>(
    root,
    "dist/streams/index.js",
  );
  const text = { key: codecs.string, value: codecs.string };
  const topology = new Topology();
  let stream = topology.stream(topic(`in${keyBys}`, text));
  for (let at = 0; at < keyBys; at++) {
    const moved = stream.keyBy(`all${at}`, () => "all", text);
    stream = keyBys === 3 && at === 0 ? stream.merge(moved.filter(() => false)) : moved;
  }
  stream.aggregate("list", {
    initial: () => "",
    add: (all, each) => all + each,
    value: text.value,
  });
  return new Streams(topology, {
    bootstrapServers: cluster.bootstrapServers,
    applicationId: `app${keyBys}`,
    stateDir: join(stateOf(cluster), `${keyBys}`),
    ...more,
  });
}

it("0.3.0 stops instead of repeating records, and continues once the lag is gone", async () => {
  const release = RELEASES.find(({ version }) => version === "0.3.0")!;
  const [old, current] = await Promise.all([buildRelease(release), loadBuild(REPOSITORY)]);
  await using cluster = await newCluster();
  await cluster.start(1, current);
  const { bootstrapServers } = cluster;
  await using admin = new current.sdk.Admin({ bootstrapServers });
  await using producer = new current.sdk.Producer({ bootstrapServers });

  const rollBack = async (keyBys: number, error: RegExp): Promise<void> => {
    const topic = `in${keyBys}`;
    const send = (partition: number, timestamp: number): Promise<unknown> =>
      producer.send({ topic, partition, timestamp, key: "k", value: `${timestamp}` });
    const runUntil = async (build: Build, list: string): Promise<void> => {
      await using app = await application(build, cluster, keyBys);
      const running = app.run();
      const query = app.query<string, unknown>("list" as never);
      await Promise.race([
        running,
        eventually(`the list is ${list}`, async () => (await query.get("all")) === list),
      ]);
    };
    await admin.createTopics([{ name: topic, partitions: 2, configs: { "retention.ms": "-1" } }]);
    await using first = await application(current, cluster, keyBys, { idleAfterMs: 60_000 });
    const running = first.run();
    await send(0, 5);
    await eventually("5 is repartitioned", () => first.status().records.processed === 1);
    await send(1, 1);
    await eventually("1 has overtaken it", () => first.status().records.processed >= 3);
    await Promise.all([first.close(), running]);

    await using refused = await application(old, cluster, keyBys);
    await expect(refused.run()).rejects.toThrow(error);
    await runUntil(current, "15");
    await send(0, 7);
    await runUntil(old, "157");
  };
  // The task between two keyBys has no store.
  await Promise.all([
    rollBack(1, /up to offset Infinity/),
    rollBack(2, /drain-before-rollback/),
    rollBack(3, /drain-before-rollback/),
  ]);
});

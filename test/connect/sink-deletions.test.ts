import { globSync, readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { newTopic } from "./sink-support.ts";
import { newCase, recordsOf, useWorld } from "./support.ts";

const world = useWorld();

it.each(["toPostgres", "toFiles"])(
  "stops %s after compaction has removed a tombstone that it has not read",
  async (kind) => {
    const { command, directory, file, name, sql, start, url, write } = await newCase(world);
    const send = await newTopic(world, name, { compact: true });
    const configure = (settings: Record<string, number>) => {
      const changes = Object.entries(settings).map(([key, value]) => ({
        key,
        value,
        operation: "set",
      }));
      return world.admin.alterConfigs([{ type: "topic", name, changes }], { confirm: true });
    };
    await configure({ "delete.retention.ms": 1_000 });
    const place = kind === "toFiles" ? { url: "lake", interval: "100ms" } : { url };
    write({ [kind]: [{ name, topics: [name], ...place }] });
    const stored = async () => {
      if (kind === "toPostgres")
        return (
          await sql(`SELECT next_offset::int AS offset,
            extract(epoch FROM current_at)::float8 * 1000 AS "currentMs" FROM ottla_positions`)
        )[0];
      const newest = globSync(`${directory}/lake/*/_positions/0/*`).toSorted().at(-1)!;
      return JSON.parse(readFileSync(newest, "utf8"));
    };
    const runUntil = async (offset: number) => {
      const sink = start();
      await sink.until("it stores", async () => (await stored().catch(() => {}))?.offset >= offset);
      return sink;
    };

    await send([{ key: "a", value: "{}" }]);
    const first = await runUntil(1);
    const idleSinceMs = Date.now();
    await first.until(
      "the time of an idle position moves",
      async () => (await stored().catch(() => {}))?.currentMs > idleSinceMs + 1_000,
    );
    await first.stop();

    // Without compaction, a long absence does no harm.
    await expect.poll(async () => Date.now() - (await stored()).currentMs).toBeGreaterThan(1_000);
    await send([{ key: "b", value: "{}" }]);
    await (await runUntil(2)).stop();

    await send([{ key: "a", value: null }]);
    await configure({ "segment.ms": 100, "max.compaction.lag.ms": 100 });
    // The cleaner returns only for new records.
    const keys = async () => {
      await send([{ key: "b", value: "{}" }]);
      return (await recordsOf(world, name)).map(({ key }) => `${key}`);
    };
    await expect.poll(keys, { timeout: 90_000, interval: 1_000 }).not.toContain("a");
    const { code, stderr } = await command(file);
    expect([code, (await stored()).offset], stderr).toEqual([3, 2]);
    expect(stderr).toContain("compaction may have removed deletions");
    await configure({ "delete.retention.ms": 3_600_000 });
    await runUntil(3);
  },
);

it("counts the time for which its group has held the tombstones", async () => {
  const { command, file, name, sql, start, url, write } = await newCase(world);
  const send = await newTopic(world, name, { compact: true });
  write({ toPostgres: [{ name, url, topics: [name] }] });
  const group = `connect.${name}`;
  const runUntil = async (offset: number) => {
    const sink = start();
    await sink.until("it commits", async () =>
      (await world.admin.listGroupOffsets(group)).some((each) => each.offset === offset),
    );
    await sink.stop();
  };
  const setPosition = (days: number) =>
    sql(`UPDATE ottla_positions SET next_offset = 1, current_at = now() - interval '${days} days'`);
  await send([{ key: "a", value: "{}" }]);
  await runUntil(1);
  await send(["b", "b"].map((key) => ({ key, value: "{}" })));
  const changes = [{ key: "max.compaction.lag.ms", value: 100, operation: "set" as const }];
  await world.admin.alterConfigs([{ type: "topic", name, changes }], { confirm: true });
  await expect.poll(() => recordsOf(world, name), { timeout: 90_000 }).toHaveLength(2);

  await setPosition(32);
  expect((await command(file)).stderr).toContain("they stay for 2678400000 ms");
  await setPosition(2);
  await runUntil(3);
  // As after a restore of the database: the group is ahead, so it has held nothing.
  await setPosition(2);
  for (const _ of [1, 2])
    expect((await command(file)).stderr).toContain("they stay for 86400000 ms");
});

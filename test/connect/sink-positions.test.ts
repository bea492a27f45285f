import { expect, it } from "vitest";
import { newTopic } from "./sink-support.ts";
import { newCase, useWorld } from "./support.ts";

const world = useWorld();

it("keeps each partition's own position when a copy gets the partitions of another", async () => {
  const { name, sql, start, url, write } = await newCase(world);
  const topics = ["a", "b"].map((table) => `${name}.${table}`);
  const sends = await Promise.all(topics.map((topic) => newTopic(world, topic, { partitions: 3 })));
  write({ toPostgres: [{ name, url, topics }] });
  /** Each partition gets another number of records: 63 in all. */
  const round = () =>
    Promise.all(
      sends.flatMap((send, at) =>
        [0, 1, 2].map((partition) =>
          send(
            Array.from({ length: 2 ** (3 * at + partition) }, () => ({
              partition,
              value: '{"n":1}',
            })),
          ),
        ),
      ),
    );
  const count = async () => (await sql("TABLE a UNION ALL TABLE b").catch(() => [])).length;
  const members = async () => (await world.admin.describeGroups([`connect.${name}`]))[0]!.members;
  await round();
  const [first, second] = [start(), start()];
  await first.until("all is stored", async () => (await count()) === 63);
  await expect
    .poll(async () => (await members()).filter(({ assignment }) => assignment.length > 0))
    .toHaveLength(2);
  await second.stop();
  for (const expected of [126, 189]) {
    await round();
    await first.until("all is stored", async () => (await count()) === expected);
  }
  const stored = await sql(
    "SELECT next_offset::int FROM ottla_positions ORDER BY topic, partition",
  );
  expect(stored.map((row) => row.next_offset)).toEqual([3, 6, 12, 24, 48, 96]);
  expect(first.stderr).not.toContain("has lost records");
});

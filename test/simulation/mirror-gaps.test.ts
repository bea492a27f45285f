/** Mirrors that skip offsets which the source has deleted. */
import { expect, test, vi } from "vitest";
import { Producer } from "../../src/client/index.ts";
import { failFetches, mirror, onTwoSites, type Site } from "../support/mirror-pair.ts";

const topic = "app-repartition";
const place = { topic, partition: 0 };

const create = ({ admin }: Site, ...names: string[]) =>
  admin.createTopics(names.map((name) => ({ name, partitions: 1 })));

const purge = ({ admin }: Site, beforeOffset: number) =>
  admin.deleteRecords([{ ...place, beforeOffset }]);

const endsAt =
  (
    { admin }: Site,
    end: number,
    isolationLevel: "read_committed" | "read_uncommitted" = "read_uncommitted",
  ) =>
  async () =>
    (await admin.listOffsets([{ ...place, offset: "end" }], { isolationLevel }).catch(() => []))[0]
      ?.offset === end;

const inTransaction = (
  { options }: Site,
  transactionalId: string,
  meanwhile: () => Promise<void>,
) =>
  new Producer({ ...options, transactionalId }).transaction(async (tx) => {
    await tx.send({ topic, value: "v" });
    await meanwhile();
  });

test("a gap of one offset ends the right one of two transactions", () =>
  onTwoSites(async ({ a, b, until }) => {
    await create(a, topic);
    const copier = mirror(a, b).run();
    await inTransaction(a, "spans the gap", async () => {
      await inTransaction(a, "ends in the gap", async () => {
        await until(endsAt(b, 2));
        copier.kill();
      });
      await until(endsAt(a, 3));
      await purge(a, 3);
      const { warnings } = mirror(a, b).run();
      await until(() => warnings.join().includes("2 open transactions"));
    });
    await until(endsAt(b, 4, "read_committed"));
  }));

test("positions wait for the results of the repartition records that were skipped", () =>
  onTwoSites(async ({ a, b, until }) => {
    await create(a, topic, "in", "out");
    const copier = mirror(a, b).run();
    await a.producer.send({ topic, value: "v" });
    await until(endsAt(b, 1));
    copier.kill();
    for (const name of ["in", topic]) await a.producer.send({ topic: name, value: "v" });
    await a.admin.alterGroupOffsets("app", [{ topic: "in", partition: 0, offset: 1 }]);
    const link = mirror(a, b);
    const { fetch } = link.context.source;
    void failFetches(link, topic);
    const rounds = vi.spyOn(link.groups, "follow").mock;
    const caughtUp = (name: string) =>
      rounds.lastCall?.[0]().find((one) => one.name === name)?.caughtUpAtMs;
    /** Waits until these topics are copied up to a later time, and a whole round of positions has seen that. */
    const passed = async (...names: string[]) => {
      const laterMs = link.context.ports.clock.monotonicMs() + 5_000;
      await until(() => names.every((name) => caughtUp(name) > laterMs));
      const { length } = rounds.calls;
      await until(() => rounds.calls.length > length + 1);
    };
    link.run();
    await passed("in", "out");
    void failFetches(link, "out");
    // A fetch that began earlier could still bring the result.
    const fetches = vi.spyOn(link.context.source, "fetch").mock;
    await until(() => fetches.calls.some(([, asked]) => asked.some((one) => one.topic === "out")));
    await a.producer.send({ topic: "out", value: "result" });
    await purge(a, 2);
    link.context.source.fetch = fetch;
    void failFetches(link, "out");
    await until(endsAt(b, 2));
    await passed("in", topic);
    expect(await b.admin.listGroupOffsets("app")).toEqual([]);
    link.context.source.fetch = fetch;
    await until(async () => (await b.admin.listGroupOffsets("app")).length > 0);
  }));

test.each([false, true])(
  "a promotion counts the offsets that it skips (refused: %s)",
  (isRefused) =>
    onTwoSites(async ({ a, b, until }) => {
      await create(a, topic);
      const copier = mirror(a, b).run();
      await a.producer.send({ topic, value: "v" });
      await until(endsAt(b, 1));
      copier.kill();
      await a.producer.sendBatch(topic, Array(3).fill({ value: "v" }));
      await purge(a, 4);
      if (isRefused) void until(endsAt(b, 4)).then(() => create(a, "late"));
      const promotion = mirror(a, b).promote({ quietMs: 3_000 });
      const skipped = `topic ${topic}: skipped 3 offsets that the source had deleted`;
      if (isRefused) await expect(promotion).rejects.toThrow(skipped);
      else expect((await promotion).warnings).toEqual([skipped]);
    }),
);

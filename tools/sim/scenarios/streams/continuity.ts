/** Operations and deployments that would lose state or count records twice, and their remedies. */
import assert from "node:assert/strict";
import { crc32 } from "node:zlib";
import {
  recoverApplication,
  recoverOffsets,
  resetApplication,
  type StreamsOptions,
  Topology,
} from "../../../../src/streams/index.ts";
import type { Scenario } from "../scenario.ts";
import { begin } from "./restoration.ts";
import { CHANGELOG, numbers, type Stage, SUM, streamsScenario, summing } from "./stage.ts";

export const REPARTITION = "app-all-repartition";
export const LEDGER = "app-streams.ledger";

/** The task that reads `in` has no store of its own. */
function rekeyed(): Topology {
  const topology = new Topology();
  const { key, value } = numbers("in");
  topology
    .stream(numbers("in"))
    .keyBy("all", () => "all", { key, value })
    .aggregate("sums", SUM)
    .toStream()
    .to(numbers("out"));
  return topology;
}

async function runOnce(stage: Stage, topology: Topology): Promise<void> {
  await stage.create(1, "in");
  const one = stage.start("one", topology);
  await stage.send("in", "a", 1);
  await stage.outputIs(1);
  await one.app.close();
}

export function collecting(warnings: string[]): Partial<StreamsOptions> {
  const ignore = (): void => undefined;
  const warn = (_: unknown, text: unknown): void => void warnings.push(String(text));
  return { logger: { debug: ignore, info: ignore, error: ignore, warn } };
}

export function setOffset(stage: Stage, topic: string, offset: number): Promise<void> {
  return stage.admin.alterGroupOffsets("app", [{ topic, partition: 0, offset }]);
}

async function recover(stage: Stage, machine: string, dryRun = false): Promise<string> {
  const results = await recoverApplication({
    ...stage.boot(machine),
    applicationId: "app",
    stateDir: "/state",
    dryRun,
  });
  return results.map(({ result }) => result).join();
}

async function appTopics(stage: Stage): Promise<string[]> {
  return (await stage.admin.listTopics())
    .map(({ name }) => name)
    .filter((name) => name.startsWith("app"))
    .sort();
}

function recreateChangelog(stage: Stage): Promise<unknown> {
  return stage.admin.createTopics([
    { name: CHANGELOG, partitions: 1, configs: { "cleanup.policy": "compact" } },
  ]);
}

export const CONTINUITY_SCENARIOS: readonly Scenario[] = [
  streamsScenario(
    "deleted-changelog",
    "a deleted changelog is recovered from the last copy",
    async (stage) => {
      await runOnce(stage, summing());
      const two = stage.start("two");
      await stage.send("in", "a", 2);
      await stage.outputIs(1, 3);
      await two.app.close();
      await stage.admin.deleteTopics([CHANGELOG]);
      await stage.stops(stage.start("two"), /changelog was deleted, but.*streams recover app/);
      assert.equal(await recover(stage, "two", true), "recovered");
      await recreateChangelog(stage);
      await stage.stops(stage.start("two"), /changelog-0 was deleted and recreated/);
      assert.equal(await recover(stage, "one"), "no-copy");
      assert.equal(await recover(stage, "two"), "recovered");
      assert.equal(await recover(stage, "two"), "");
      stage.start("one");
      await stage.send("in", "a", 4);
      await stage.outputIs(1, 3, 7);
    },
  ),

  streamsScenario(
    "changelog-replaced-live",
    "nothing is committed to a changelog that replaces the running one",
    async (stage) => {
      const one = await begin(stage);
      await stage.admin.deleteTopics([CHANGELOG]);
      await recreateChangelog(stage);
      await stage.send("in", "b", 5);
      await stage.stops(one, /recreated/);
      assert.equal(await recover(stage, "one"), "recovered");
      stage.start("two");
      await stage.send("in", "a", 2);
      await stage.outputIs(1, 5, 3);
    },
  ),

  streamsScenario(
    "truncated-changelog",
    "a changelog that lacks its first records is refused",
    async (stage) => {
      await runOnce(stage, summing());
      const setPolicy = (policy: string) =>
        stage.admin.alterConfigs(
          [
            {
              type: "topic",
              name: CHANGELOG,
              changes: [{ operation: "set", key: "cleanup.policy", value: policy }],
            },
          ],
          { confirm: true },
        );
      await setPolicy("delete");
      await stage.admin.deleteRecords([{ topic: CHANGELOG, partition: 0, beforeOffset: 2 }]);
      await setPolicy("compact");
      await stage.stops(stage.start("two"), /lost its records before offset 2/);
      assert.equal(await recover(stage, "one"), "not-empty");
      await stage.admin.deleteTopics([CHANGELOG]);
      assert.equal(await recover(stage, "one"), "recovered");
      assert.equal(await stage.start("two").get("a"), 1);
    },
  ),

  streamsScenario(
    "deleted-repartition",
    "a deleted repartition topic needs the operator's consent",
    async (stage) => {
      await runOnce(stage, rekeyed());
      await stage.admin.deleteTopics([REPARTITION]);
      await stage.stops(stage.start("one", rekeyed()), /repartition was deleted.*create it/);
      await stage.create(1, REPARTITION);
      await stage.stops(stage.start("one", rekeyed()), /repartition was deleted/);
      await setOffset(stage, REPARTITION, 0);
      stage.start("one", rekeyed());
      await stage.send("in", "a", 2);
      await stage.outputIs(1, 3);
    },
  ),

  streamsScenario(
    "rewound-offsets",
    "offsets may skip records, but not repeat them in a sum",
    async (stage) => {
      await runOnce(stage, rekeyed());
      await setOffset(stage, "in", 0);
      await stage.stops(stage.start("two", rekeyed()), /in-0 was rewound from 1 to 0/);
      await stage.admin.deleteGroupOffsets("app", [{ topic: "in", partition: 0 }]);
      await stage.stops(stage.start("two", rekeyed()), /no committed offset.*--offsets/);
      const recovered = await recoverOffsets({ ...stage.options, applicationId: "app" });
      assert.deepEqual(recovered, [{ topic: "in", partition: 0, offset: 1 }]);
      const resumed = stage.start("two", rekeyed());
      assert.equal(await resumed.get("all"), 1);
      await resumed.app.close();
      await stage.send("in", "a", 2);
      await stage.send("in", "a", 4);
      await setOffset(stage, "in", 2);
      const two = stage.start("two", rekeyed());
      await stage.outputIs(1, 5);
      await two.app.close();
      // A reset by hand may leave the ledger.
      await stage.admin.deleteGroups(["app"]);
      await stage.admin.deleteTopics([CHANGELOG, REPARTITION]);
      stage.start("two", rekeyed(), collecting([]));
      await stage.outputIs(1, 5, 1, 3, 7);
    },
  ),

  streamsScenario(
    "added-table",
    "an added table is refused until its topic is read again",
    async (stage) => {
      const version = (number: number): Topology => {
        const topology = new Topology();
        const rates = topology.table(numbers("rates"));
        const table = number > 1 ? topology.table(numbers("in")) : undefined;
        if (table === undefined) topology.stream(numbers("in")).to(numbers("out"));
        if (number > 2)
          table?.join(rates, (one, other) => one * other, { name: "both", value: SUM.value });
        return topology;
      };
      await stage.create(1, "rates");
      await stage.send("rates", "a", 10);
      await runOnce(stage, version(1));
      for (const [number, store, value] of [
        [2, "in", 1],
        [3, "both", 10],
      ] as const) {
        await stage.stops(
          stage.start("one", version(number)),
          new RegExp(`added table "${store}".*--topic in `),
        );
        await setOffset(stage, "in", 0);
        const one = stage.start("one", version(number));
        await stage.until(() => one.get("a", store), value);
        await one.app.close();
      }
    },
  ),

  streamsScenario(
    "other-partitioner",
    "an aggregate takes any one partitioner, and stops at a second one, also after a restart",
    async (stage) => {
      await stage.create(2, "in");
      const records = Array.from({ length: 40 }, (_, at) => ({ key: `c${at}`, value: "1" }));
      const one = stage.start("one");
      await stage.producer.sendBatch(
        "in",
        records.map((each) => ({ ...each, partition: crc32(each.key) % 2 })),
      );
      await stage.until(() => stage.output.length, records.length);
      await one.app.close();
      await stage.producer.sendBatch("in", records);
      await stage.stops(stage.start("two"), /in feeds a store.*crc32.*murmur2_random/);
      assert.equal(stage.output.filter((sum) => sum === 1).length, records.length);
    },
  ),

  streamsScenario(
    "reset",
    "a reset spares running instances and other applications",
    async (stage) => {
      const options = { ...stage.options, applicationId: "app" };
      await assert.rejects(resetApplication(options), { code: "GROUP_ID_NOT_FOUND" });
      const one = await begin(stage);
      const other = stage.start("two", summing(), { applicationId: "app-eu" });
      await stage.outputIs(1, 1);
      await other.app.close();
      await stage.create(1, "app-audit-changelog");
      await assert.rejects(resetApplication(options), { code: "NON_EMPTY_GROUP" });
      await one.app.close();
      await assert.rejects(
        resetApplication({ ...options, dryrun: true } as typeof options),
        /dryrun/,
      );
      const plan = await resetApplication({ ...options, dryRun: true });
      assert.deepEqual([plan.inputTopics, plan.internalTopics], [["in"], [CHANGELOG, LEDGER]]);
      // Release 0.3.0 kept no ledger.
      await stage.admin.deleteTopics([LEDGER]);
      const { unclaimedTopics } = await resetApplication(options);
      assert.deepEqual(unclaimedTopics, ["app-audit-changelog"]);
      assert.deepEqual(await appTopics(stage), [
        "app-audit-changelog",
        "app-eu-streams.ledger",
        "app-eu-sums-changelog",
      ]);
      stage.start("one");
      await stage.outputIs(1, 1, 1);
    },
  ),

  streamsScenario(
    "interrupted-reset",
    "no instance runs on what an interrupted reset has left",
    async (stage) => {
      await runOnce(stage, rekeyed());
      // With few topics, the reset can send its last deletion before the first one is seen.
      const internalTopics = Array.from({ length: 10 }, (_, at) => `app-old${at}-changelog`);
      await stage.create(1, ...internalTopics);
      const { length } = await appTopics(stage);
      const interruption = new AbortController();
      const options = { ...stage.options, applicationId: "app" };
      const ended = assert.rejects(
        resetApplication({ ...options, internalTopics, signal: interruption.signal }),
      );
      while ((await appTopics(stage)).length === length) await stage.sleep(0);
      interruption.abort();
      await ended;
      await stage.stops(
        stage.start("one", rekeyed()),
        /reset of app is running or was interrupted/,
      );
      await resetApplication(options);
      assert.deepEqual(await appTopics(stage), []);
      stage.start("one", rekeyed());
      await stage.outputIs(1, 1);
    },
  ),

  streamsScenario(
    "lost-changelog-and-offsets",
    "the ledger reveals a lost changelog that no offset names",
    async (stage) => {
      await runOnce(stage, summing());
      await stage.admin.deleteTopics([CHANGELOG]);
      await setOffset(stage, "in", 0);
      await stage.admin.deleteRecords([{ topic: "in", partition: 0, beforeOffset: 1 }]);
      await stage.stops(stage.start("one"), /changelog was deleted/);
      assert.equal(await recover(stage, "one"), "recovered");
      await stage.stops(stage.start("one"), /was rewound/);
      await recoverOffsets({ ...stage.options, applicationId: "app" });
      const one = stage.start("one");
      await stage.send("in", "a", 2);
      await stage.outputIs(1, 3);
      await stage.admin.deleteTopics([CHANGELOG]);
      await stage.send("in", "a", 4);
      await stage.stops(one, /streams recover/);
    },
  ),

  streamsScenario(
    "lost-ledger",
    "state after a keyBy is guarded without a ledger",
    async (stage) => {
      await runOnce(stage, rekeyed());
      const offsets = await stage.admin.listGroupOffsets("app");
      await stage.admin.deleteTopics([LEDGER]);
      await setOffset(stage, "in", 0);
      await stage.stops(stage.start("two", rekeyed()), /offsets of in were rewound to 0/);
      await stage.admin.alterGroupOffsets("app", offsets);
      await stage.admin.deleteTopics([CHANGELOG, REPARTITION]);
      await stage.stops(stage.start("two", rekeyed()), /lacks its ledger and/);
    },
  ),

  streamsScenario(
    "changed-table-join",
    "a join that would lack rows is reported",
    async (stage) => {
      const joining = (method: "join" | "leftJoin"): Topology => {
        const topology = new Topology();
        topology
          .table(numbers("in"))
          [method](topology.table(numbers("rates")), () => 1, { name: "sums", value: SUM.value });
        return topology;
      };
      await stage.create(1, "in", "rates");
      await stage.send("in", "a", 1);
      await setOffset(stage, "in", 1);
      const warnings: string[] = [];
      const one = stage.start("one", joining("join"), collecting(warnings));
      await stage.until(
        () => warnings.some((text) => text.includes("lacks the rows before offset 1 of in-0")),
        true,
      );
      await one.app.close();
      await stage.stops(stage.start("one", joining("leftJoin")), /holds in.join\(rates\)/);
    },
  ),

  streamsScenario(
    "one-input-rewound",
    "a join's table may be read again, but not the stream that it sums",
    async (stage) => {
      const topology = new Topology();
      topology
        .stream(numbers("in"))
        .join(topology.table(numbers("rates")), (value) => value)
        .aggregate("sums", SUM)
        .toStream()
        .to(numbers("out"));
      await stage.create(1, "rates");
      await stage.send("rates", "a", 10);
      await runOnce(stage, topology);
      await setOffset(stage, "rates", 0);
      const one = stage.start("one", topology);
      await stage.send("in", "a", 2);
      await stage.outputIs(1, 3);
      await one.app.close();
      // Release 0.3.0 kept no ledger.
      await stage.admin.deleteTopics([LEDGER]);
      await setOffset(stage, "in", 0);
      for (const machine of ["one", "two"])
        await stage.stops(stage.start(machine, topology), /offsets of in were rewound to 0/);
      await setOffset(stage, "in", 2);
      const warnings: string[] = [];
      stage.start("one", topology, collecting(warnings));
      await stage.send("in", "a", 4);
      await stage.outputIs(1, 3, 7);
      assert.match(warnings.join(), /offsets of in were set by hand/);
    },
  ),

  streamsScenario(
    "rewind-for-a-new-store",
    "without a ledger, a table is read again only while its sum is empty",
    async (stage) => {
      const topology = new Topology();
      const updates = topology.table(numbers("in")).toStream().map(Number);
      updates.to(numbers("out"));
      await runOnce(stage, topology);
      updates.aggregate("sums", SUM);
      const rewound = async () => {
        await stage.admin.deleteTopics([LEDGER]);
        await setOffset(stage, "in", 0);
        return stage.start("one", topology);
      };
      const one = await rewound();
      await stage.outputIs(1, 1);
      await one.app.close();
      await stage.stops(await rewound(), /rewound to 0/);
    },
  ),

  streamsScenario(
    "lost-ledger-and-offsets",
    "without a ledger, state without any offset is refused",
    async (stage) => {
      await runOnce(stage, rekeyed());
      await stage.admin.deleteTopics([LEDGER]);
      await stage.admin.deleteGroups(["app"]);
      await stage.stops(stage.start("one", rekeyed()), /no committed offset for in, so/);
    },
  ),

  streamsScenario(
    "reset-by-hand",
    "deleting the group and all internal topics starts over, although input has expired",
    async (stage) => {
      await runOnce(stage, rekeyed());
      await stage.admin.deleteRecords([{ topic: "in", partition: 0, beforeOffset: 1 }]);
      await stage.admin.deleteGroups(["app"]);
      await stage.admin.deleteTopics([CHANGELOG]);
      await stage.stops(stage.start("one", rekeyed()), /streams recover/);
      await stage.admin.deleteTopics([REPARTITION]);
      const warnings: string[] = [];
      stage.start("one", rekeyed(), collecting(warnings));
      await stage.send("in", "a", 2);
      await stage.outputIs(1, 2);
      assert.match(warnings.join(), /starts over/);
    },
  ),

  streamsScenario(
    "stateless-version",
    "a keyBy and its store may return after a version without internal topics",
    async (stage) => {
      await runOnce(stage, rekeyed());
      await stage.admin.deleteTopics([CHANGELOG, REPARTITION]);
      const stateless = new Topology();
      stateless.stream(numbers("in")).to(numbers("out"));
      const one = stage.start("one", stateless);
      await stage.send("in", "a", 2);
      await stage.outputIs(1, 2);
      await one.app.close();
      stage.start("one", rekeyed(), collecting([]));
      await stage.send("in", "a", 4);
      await stage.outputIs(1, 2, 4);
    },
  ),
];

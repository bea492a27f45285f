/** One machine's clock is wrong by a year. Nothing may expire early, there or on the others. */
import { SCHEDULED_TOPIC } from "../../../../src/core/model/internal-topics.ts";
import { timeOfToken } from "../../../../src/core/tier/keys.ts";
import { Stage, TARGET } from "../clients/schedules.ts";
import { type Script, scenario, TOPIC } from "../script/script.ts";
import { simBucket } from "../script/scripted-backups.ts";
import { GROUP_OVERRIDES, ScriptedGroup } from "../script/scripted-members.ts";
import { STORE_PROPERTIES, UploadedLog } from "../tiering/uploaded-log.ts";

const DAY_MS = 86_400_000;
const YEAR_MS = 365 * DAY_MS;
const SHAPE = {
  configs: { "retention.ms": String(DAY_MS) },
  overrides: { ...GROUP_OVERRIDES, retentionCheckIntervalMs: 100, clockOffsetMaxMs: 300_000 },
};

async function expectRecords(script: Script, count: number): Promise<void> {
  script.expectEqual("nothing was deleted", (await script.read()).values.length, count);
}

const whileRunning = scenario(
  "wrong-clock-while-running",
  "each broker's clock in turn is a year off, also with only two brokers up, and nothing expires",
  SHAPE,
  async (script) => {
    await script.produce("first");
    const group = new ScriptedGroup(script, "readers");
    await group.found();
    const member = group.add("member");
    await group.untilStable();
    await group.commit(member, 1);
    for (const { id, node } of script.cluster.brokers) {
      for (const offsetMs of [YEAR_MS, -YEAR_MS]) {
        node.wallOffsetMs = offsetMs;
        await script.wait(3_000);
        await script.produce(`broker ${id} at ${offsetMs}`);
      }
      node.wallOffsetMs = 0;
      await script.wait(500);
    }
    script.expectEqual("each broker warns once", script.said(/clock differs/).length, 3);
    script.expectEqual("the offset is there", await group.committed(), 1);

    const { leader } = script;
    script.kill(...script.replicas.filter((id) => id !== leader).slice(-1));
    script.broker(leader).node.wallOffsetMs = YEAR_MS;
    await script.wait(3_000);
    await expectRecords(script, 7);
  },
);

const atStart = scenario(
  "wrong-clock-at-start",
  "two of three brokers start with clocks a year apart, and wait until the wrong one is set",
  SHAPE,
  async (script) => {
    await script.produce("m1", "m2");
    const { leader } = script;
    script.kill(...script.replicas);
    script.broker(leader).node.wallOffsetMs = YEAR_MS;
    script.start(leader, ...script.replicas.filter((id) => id !== leader).slice(-1));
    await script.wait(15_000);
    script.expectEqual("both say why they wait", script.said(/waits until.*clock/).length, 2);
    script.broker(leader).node.wallOffsetMs = 0;
    await script.until("a leader is elected", () => script.leader > 0, 30_000);
    await script.produce("m3");
    await expectRecords(script, 3);
  },
);

const delayAfterStart = scenario(
  "delay-after-clock-is-set",
  "a broker waits with a clock that is a year ahead, and once that is set, a delay ends on time",
  SHAPE,
  async (script) => {
    const stage = new Stage(script);
    await stage.createTopic(SCHEDULED_TOPIC, [2], { "cleanup.policy": "compact" });
    await stage.createTopic(TARGET, [1, 2, 3]);
    for (const id of [3, 2]) await script.stop(id);
    script.broker(2).node.wallOffsetMs = YEAR_MS;
    script.start(2);
    await script.wait(10_000);
    script.broker(2).node.wallOffsetMs = 0;
    await stage.schedule("soon", 500);
    await stage.untilDelivered();
    await stage.done(Promise.all([stage.admin.close(), stage.producer.close()]));
  },
);

const soleVoter = scenario(
  "wrong-clock-of-sole-voter",
  "the only voter starts first and a year ahead, and retention waits for another node's clock",
  { ...SHAPE, voters: 1 },
  async (script) => {
    await script.produce("m1", "m2");
    for (const id of [3, 2, 1]) await script.stop(id);
    script.broker(1).node.wallOffsetMs = YEAR_MS;
    script.start(1);
    await script.wait(15_000);
    script.expectEqual("it serves alone", script.leader, 1);
    script.broker(1).node.wallOffsetMs = 0;
    script.start(2, 3);
    await script.untilIsr(1, 2, 3);
    await script.wait(1_000);
    await expectRecords(script, 2);
    script.expectEqual("it has warned", script.said(/expiry and schedules wait/).length, 1);
  },
);

const soleVoterState = scenario(
  "sole-voter-keeps-state",
  "the only voter runs alone and a year ahead, and offsets, compaction and schedules wait",
  {
    ...SHAPE,
    voters: 1,
    overrides: {
      ...SHAPE.overrides,
      properties: new Map([
        ...(GROUP_OVERRIDES.properties ?? []),
        ["min.insync.replicas", "1"],
        ["log.cleaner.backoff.ms", "500"],
      ]),
    },
  },
  async (script) => {
    const stage = new Stage(script);
    const { admin, producer } = stage;
    const compact = { "cleanup.policy": "compact" };
    await stage.createTopic(SCHEDULED_TOPIC, [1], compact);
    await stage.createTopic(TARGET, [1]);
    await stage.createTopic("table", [1], {
      ...compact,
      "segment.ms": "1000",
      "min.compaction.lag.ms": String(DAY_MS),
    });
    for (const value of ["old", null, "new"]) {
      await stage.done(producer.send({ topic: "table", key: "k", value }));
      await script.wait(1_500);
    }
    await stage.done(
      admin.alterGroupOffsets("idle", [{ topic: "table", partition: 0, offset: 1 }]),
    );
    await stage.schedule("later", 50_000);
    for (const id of [3, 2, 1]) await script.stop(id);
    script.broker(1).node.wallOffsetMs = YEAR_MS;
    script.start(1);
    await script.wait(10_000);
    const sent = producer.send(stage.record("meanwhile", 20_000, "must arrive"));
    await script.wait(5_000);
    script.expectEqual("nothing is delivered", stage.ledger.missing().length, 2);
    const first = stage.log(1, "table")?.batches[0];
    script.expectEqual("nothing is compacted", first && !first.compacted, true);
    script.broker(1).node.wallOffsetMs = 0;
    script.start(2, 3);
    await stage.done(sent);
    await stage.untilDelivered(60_000);
    const offsets = await stage.done(admin.listGroupOffsets("idle"));
    script.expectEqual("the offset is there", offsets.length, 1);
    await stage.done(Promise.all([admin.close(), producer.close()]));
  },
);

const soleVoterTiered = scenario(
  "sole-voter-keeps-tiered-records",
  "the only voter runs alone and a year ahead, and a topic that has stopped uploading keeps its records",
  {
    voters: 1,
    properties: STORE_PROPERTIES,
    overrides: { retentionCheckIntervalMs: 100, clockOffsetMaxMs: 300_000 },
    configs: { ...SHAPE.configs, "remote.storage.enable": "true" },
  },
  async (script) => {
    const stage = new Stage(script);
    const log = new UploadedLog(script);
    await log.write(6);
    await log.untilUploaded();
    const changes = [{ key: "remote.log.copy.disable", operation: "set" as const, value: "true" }];
    await stage.done(
      stage.admin.alterConfigs([{ type: "topic", name: TOPIC, changes }], { confirm: true }),
    );
    await stage.done(Promise.all([stage.admin.close(), stage.producer.close()]));
    await log.write(3);
    const tokensMs: number[] = [];
    simBucket(script).onChange.push(({ key, kind }) => {
      const [, token] = key.split("/tokens/");
      if (kind === "put" && token !== undefined) tokensMs.push(timeOfToken(token));
    });
    for (const id of [3, 2, 1]) await script.stop(id);
    script.broker(1).node.wallOffsetMs = YEAR_MS;
    script.start(1);
    await script.wait(15_000);
    script.broker(1).node.wallOffsetMs = 0;
    script.start(2, 3);
    await script.untilIsr(1, 2, 3);
    await expectRecords(script, 9);
    const count = tokensMs.length;
    await script.until(
      "a confirmed clock dates a token",
      () => tokensMs.length > count + 1,
      30_000,
    );
    const aheadMs = Math.max(...tokensMs.slice(0, count)) - Math.max(...tokensMs.slice(count));
    script.expect("the earlier tokens are a little older", aheadMs < 0 && aheadMs > -5_000);
  },
);

const soleVoterBehind = scenario(
  "sole-voter-starts-behind",
  "the only voter starts alone and a year behind, serves once its clock is set, and makes no backup yet",
  { ...SHAPE, voters: 1, properties: STORE_PROPERTIES, overrides: { clockOffsetMaxMs: 300_000 } },
  async (script) => {
    await script.produce("m1");
    for (const id of [3, 2, 1]) await script.stop(id);
    const servesAlone = () => script.said(/expiry and schedules wait/).length > 0;
    script.broker(1).node.wallOffsetMs = -YEAR_MS;
    script.start(1);
    await script.wait(10_000);
    script.expectEqual("it does not serve", servesAlone(), false);
    script.broker(1).node.wallOffsetMs = 0;
    await script.until("it serves", servesAlone, 10_000);

    const stage = new Stage(script);
    const refusal = await stage.done(stage.admin.createBackup().then(() => "", String));
    script.expect("a backup is refused", refusal.includes("no other node has confirmed"), refusal);
    await stage.done(Promise.all([stage.admin.close(), stage.producer.close()]));
    script.start(2, 3);
    await script.untilIsr(1, 2, 3);
    await expectRecords(script, 1);
  },
);

const afterSuspend = scenario(
  "all-clocks-jump",
  "all clocks jump by hours, as after a suspend, and the very next write is accepted",
  SHAPE,
  async (script) => {
    await script.produce("before");
    script.setClocks(DAY_MS / 2);
    script.clients.wallOffsetMs = DAY_MS / 2;
    const outcome = await script.answer(script.send("after"));
    script.expect("its timestamp is valid", !outcome.includes("INVALID_TIMESTAMP"), outcome);
    await script.wait(6_000);
    script.expectEqual("no broker warns", script.said(/clock differs/), []);
    await expectRecords(script, 2);
    script.clients.wallOffsetMs = 0;
  },
);

export const wrongClockScenarios = [
  whileRunning,
  atStart,
  delayAfterStart,
  soleVoter,
  soleVoterState,
  soleVoterTiered,
  soleVoterBehind,
  afterSuspend,
];

/** Deduplicated sends and recreated schedules: the writes that depend on what `__scheduled` holds. */
import { Admin, Producer, type RecordInput } from "../../../../src/client/index.ts";
import { text, utf8 } from "../../../../src/core/base/bytes.ts";
import { SCHEDULED_TOPIC } from "../../../../src/core/model/internal-topics.ts";
import { processOn } from "../../backups/restored-cluster.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { deliveriesIn } from "../../invariants/d-deduplication.ts";
import { wholeLogs } from "../../observers/logs/whole-logs.ts";
import type { Scenario } from "../scenario.ts";
import { DEDICATED_CONTROLLER, LEADER_ACKS, type Script, scenario } from "../script/script.ts";
import { newCluster, SHAPE, startRestore } from "../script/scripted-restores.ts";
import { settle } from "../script/scripted-transactions.ts";

const TARGET = "invoices";
const [SCHEDULER, SUCCESSOR, TARGET_LEADER] = [2, 3, 4];
const HOUR_MS = 3_600_000;

/** One instance of an application. */
class App {
  readonly process;
  readonly admin: Admin;
  readonly producer: Producer;
  readonly #script: Script;

  constructor(script: Script, name: string, acks: "all" | 1 = "all", cluster = script.cluster) {
    this.#script = script;
    this.process = processOn(cluster, name);
    this.admin = new Admin(this.process.options);
    this.producer = new Producer({ ...this.process.options, acks, lingerMs: 0 });
  }

  done<Result>(work: Promise<Result>): Promise<Result> {
    return settle(this.#script, "the client is answered", work);
  }

  /** The id of a value is its first word. Resolves with the values that were duplicates. */
  async send(values: readonly string[], ttlMs = HOUR_MS, more: Partial<RecordInput> = {}) {
    const records = values.map((value) => ({
      value,
      deduplication: { id: value.split(" ")[0]!, ttlMs },
      ...more,
    }));
    const results = await this.producer.sendBatch(TARGET, records);
    return values.filter((_, at) => results[at]!.duplicate);
  }

  async expectDuplicates(sent: Promise<string[]>, duplicates: readonly string[]): Promise<void> {
    this.#script.expectEqual("the duplicates", await this.done(sent), duplicates);
  }

  boot(cron: string, value = "tick") {
    return this.producer.send({ topic: TARGET, scheduleId: "tick", cron, value });
  }

  async createTarget(replicas = [TARGET_LEADER]): Promise<void> {
    await this.done(this.admin.createTopics([{ name: TARGET, assignment: [replicas] }]));
    await this.#script.wait(200);
  }
}

async function expectValues(
  script: Script,
  values: readonly string[],
  cluster: Cluster = script.cluster,
) {
  await script.wait(2_000);
  script.expectEqual(
    "the target",
    deliveriesIn(cluster, TARGET).map(({ value }) => value),
    values,
  );
}

function appScenario(
  name: string,
  title: string,
  emit: (script: Script, app: App) => Promise<void>,
): Scenario {
  const properties = { "log.cleaner.backoff.ms": "500", ...LEADER_ACKS };
  return scenario(name, title, { ...DEDICATED_CONTROLLER, properties }, async (script) => {
    const app = new App(script, "app");
    const configs = {
      "cleanup.policy": "compact",
      "min.insync.replicas": "2",
      "segment.ms": "1000",
      "delete.retention.ms": "5000",
      "min.cleanable.dirty.ratio": "0.01",
    };
    await app.done(
      app.admin.createTopics([{ name: SCHEDULED_TOPIC, assignment: [[2, 3, 4]], configs }]),
    );
    await app.createTarget();
    await emit(script, app);
    await app.done(app.admin.cancelSchedule({ topic: TARGET, scheduleId: "tick" }));
    await script.wait(1_500);
  });
}

const uncommitted = appScenario(
  "deduplication-uncommitted-original",
  "a duplicate with acks=1 finds its original before the index does, and waits for its commit",
  async (script, app) => {
    const other = new App(script, "other", 1);
    await app.expectDuplicates(app.send(["a 1", "a 2"]), ["a 2"]);
    await other.expectDuplicates(other.send(["a 3"]), ["a 3"]);
    script.pause(SUCCESSOR);
    // With a delay, only the commit holds the answers back.
    const first = app.send(["b 1"], HOUR_MS, { delayMs: 1 });
    await script.wait(100);
    let isAnswered = false;
    const second = other.send(["b 2"]).finally(() => {
      isAnswered = true;
    });
    await script.wait(400);
    script.expect("the duplicate waits", !isAnswered);
    script.resume(SUCCESSOR);
    await app.expectDuplicates(first, []);
    await other.expectDuplicates(second, ["b 2"]);
    // A new producer's first sends wait for different lookups, and must keep their order.
    const { producer } = new App(script, "new");
    const timed = { topic: TARGET, scheduleId: "x", delayMs: 300 };
    const mixed = [
      { value: "a 4", deduplication: { id: "a", ttlMs: 1 } },
      { ...timed, value: "old" },
    ];
    await app.done(
      Promise.all([producer.sendBatch(TARGET, mixed), producer.send({ ...timed, value: "new" })]),
    );
    await expectValues(script, ["a 1", "b 1", "new"]);
  },
);

const retried = appScenario(
  "deduplication-retried-request",
  "the leader dies before it answers, and its successor gives the retries the first answers",
  async (script, app) => {
    const other = new App(script, "other", 1);
    await other.done(other.send(["a 1"]));
    await app.done(app.send(["b 1"], 300));
    await script.wait(100);
    script.mute([SUCCESSOR], [SCHEDULER]);
    const idempotent = app.send(["b 2", "c 1"]);
    await script.wait(20);
    const plain = other.send(["d 1", "a 2"]);
    await script.wait(400);
    script.kill(SCHEDULER);
    await app.expectDuplicates(idempotent, ["b 2"]);
    await other.expectDuplicates(plain, ["a 2"]);
    await expectValues(script, ["a 1", "b 1", "c 1", "d 1"]);
  },
);

const ordered = appScenario(
  "deduplication-keeps-order",
  "a record without a delay, its retry and its duplicate are acknowledged once it is in its topic",
  async (script, app) => {
    const other = new App(script, "other", 1);
    const expectArrival = async (value: string, sent: Promise<unknown>): Promise<void> => {
      await sent;
      const hasArrived = deliveriesIn(script.cluster, TARGET).some((each) => each.value === value);
      script.expect(`${value} is in its topic when it is acknowledged`, hasArrived);
    };
    await app.done(expectArrival("a 1", app.send(["a 1"])));
    await app.done(
      expectArrival("b", other.producer.send({ topic: TARGET, value: "b", delayMs: 0 })),
    );

    // An earlier record of the lane is due, and an open transaction holds it.
    const held = { topic: TARGET, scheduleId: "tick", value: "held" };
    const writer = new Producer({ ...app.process.options, transactionalId: "writer" });
    await app.done(app.producer.send({ ...held, delayMs: 2_000 }));
    await app.done(
      writer.transaction(async (transaction) => {
        await transaction.send({ ...held, delayMs: HOUR_MS });
        await app.process.ports.timers.sleep(2_000);
        await expectArrival("c 1", app.send(["c 1"]));
      }),
    );

    await script.stop(TARGET_LEADER);
    const original = expectArrival("d 1", app.send(["d 1"]));
    await script.wait(200);
    const answers = Promise.all([original, expectArrival("d 1", other.send(["d 2"]))]);
    answers.catch(() => undefined);
    await script.wait(200);
    script.kill(SCHEDULER);
    script.start(SCHEDULER);
    await script.wait(2_000);
    script.start(TARGET_LEADER);
    await app.done(answers);
    await script.untilAtRest();

    // The claim is committed, and the target refuses its batch.
    await app.done(app.admin.deleteTopics([TARGET]));
    await app.done(
      app.admin.createTopics([
        {
          name: TARGET,
          assignment: [[SUCCESSOR, TARGET_LEADER]],
          configs: { "min.insync.replicas": "2" },
        },
      ]),
    );
    await script.untilAtRest();
    await script.stop(TARGET_LEADER);
    const claimed = expectArrival("e 1", app.send(["e 1"]));
    claimed.catch(() => undefined);
    await script.wait(1_000);
    script.start(TARGET_LEADER);
    await app.done(claimed);
    await expectValues(script, ["e 1"]);
  },
);

const early = appScenario(
  "deduplication-early-claim",
  "a record that is claimed with its append overtakes no earlier record, and is delivered once",
  async (script, app) => {
    const other = new App(script, "other");
    const undelayed = (value: string) => ({ value, deduplication: { id: value, ttlMs: HOUR_MS } });
    await app.done(app.send(["a"]));
    await other.done(other.send(["b"]));

    // The first batch has a delay, so it waits for the index, which waits for the commit.
    script.pause(SUCCESSOR);
    const first = app.producer.sendBatch(TARGET, [
      undelayed("c"),
      { ...undelayed("late"), delayMs: 1_000 },
    ]);
    await script.wait(50);
    const second = other.send(["d"]);
    await script.wait(50);
    script.resume(SUCCESSOR);
    await app.done(Promise.all([first, second]));
    await script.wait(1_500);

    const deliverAt = app.process.ports.clock.wallMs() - HOUR_MS;
    const past = { ...undelayed("overdue"), deliverAt };
    await app.done(app.producer.sendBatch(TARGET, [undelayed("e"), past]));
    await script.wait(100);

    // The successor has the record and its claim, but the leader never learns that.
    script.mute([SUCCESSOR], [SCHEDULER]);
    const unanswered = app.send(["f"]);
    await script.wait(100);
    script.kill(SCHEDULER);
    await app.expectDuplicates(unanswered, []);
    await expectValues(script, ["a", "b", "c", "d", "late", "overdue", "e", "f"]);
  },
);

const filtered = appScenario(
  "deduplication-stored-ids",
  "an id that only the index's database has is found by its leader, and by the next one",
  async (script, app) => {
    await app.done(app.send(["a 1", "b 1"]));
    await script.wait(3_000);
    await app.expectDuplicates(app.send(["a 2"]), ["a 2"]);
    await script.wait(3_000);
    script.kill(SCHEDULER);
    for (const value of ["a 3", "b 2"]) {
      await app.expectDuplicates(app.send([value]), [value]);
      await script.wait(200);
    }
    await expectValues(script, ["a 1", "b 1"]);
  },
);

const expiry = appScenario(
  "deduplication-expiry",
  "an expired id leaves the index and the log, and a live one outlasts compaction and a lost disk",
  async (script, app) => {
    await app.done(app.send(["lasting 1"]));
    await app.done(app.send(["fleeting 1"], 500));
    await app.done(app.send(["reused 1"], 100, { delayMs: 1_000 }));
    await script.wait(200);
    await app.expectDuplicates(app.send(["reused 2"]), []);
    for (let round = 0; round < 4; round++) {
      await script.wait(1_200);
      await app.expectDuplicates(app.send(["reused 3"]), ["reused 3"]);
    }
    const stored = wholeLogs(script.cluster, SCHEDULED_TOPIC).flatMap(({ batches }) =>
      batches.map(({ bytes, compacted }) => text(compacted?.bytes ?? bytes)),
    );
    for (const [path, node] of script.broker(SUCCESSOR).node.disk.all()) {
      if (node.type !== "store" || !path.includes("/schedules/")) continue;
      for (const { key, value } of node.state.snapshot({ gte: utf8("a"), lt: utf8("z") }))
        stored.push(text(key), text(value));
    }
    const kept = ["lasting", "fleeting"].filter((id) => stored.join().includes(id));
    script.expectEqual("the ids on disk", kept, ["lasting"]);
    await script.stop(SUCCESSOR);
    script.wipe(SUCCESSOR);
    script.start(SUCCESSOR);
    await script.untilAtRest();
    await script.stop(SCHEDULER);
    await app.expectDuplicates(app.send(["lasting 2", "fleeting 2", "reused 4"]), [
      "lasting 2",
      "reused 4",
    ]);
    await expectValues(script, ["lasting 1", "fleeting 1", "reused 2", "reused 1", "fleeting 2"]);
  },
);

const restored = scenario(
  "deduplication-restored",
  "a restore keeps the ids, and a topic that is then deleted and created again has none",
  SHAPE,
  async (script) => {
    const before = new App(script, "before");
    await before.createTarget([2, 3]);
    await before.done(before.send(["delivered 1"]));
    await before.done(before.send(["pending 1"], HOUR_MS, { delayMs: HOUR_MS }));
    await expectValues(script, ["delivered 1"]);
    await before.done(before.admin.createBackup());
    const cluster = await newCluster(script);
    await before.done(startRestore(cluster, "command", {}));
    const app = new App(script, "after", "all", cluster);
    await app.expectDuplicates(app.send(["delivered 2", "pending 2", "new 1"]), [
      "delivered 2",
      "pending 2",
    ]);
    await expectValues(script, ["delivered 1", "new 1"], cluster);
    // The send follows at once, before the old topic's ids are deleted.
    await app.done(app.admin.deleteTopics([TARGET]));
    await app.done(app.admin.createTopics([{ name: TARGET, partitions: 1 }]));
    const again = ["delivered 3", "pending 3", "new 2"];
    await app.expectDuplicates(app.send(again), []);
    await expectValues(script, again, cluster);
    await app.expectDuplicates(app.send(again), again);
    for (const broker of cluster.brokers) cluster.kill(broker, "crash");
  },
);

const overdue = appScenario(
  "schedule-recreated-while-overdue",
  "a schedule is created again, unchanged and then changed, while its run waits for the target",
  async (script, app) => {
    await script.stop(TARGET_LEADER);
    const due = new Date(app.process.ports.clock.wallMs() + 2_000);
    const hourly = `${due.getUTCSeconds()} ${due.getUTCMinutes()} * * * *`;
    await app.done(app.boot(hourly, "old"));
    await script.wait(3_000);
    await app.done(app.boot(hourly, "old"));
    await app.done(app.boot("0 0 1 6 *", "new"));
    script.start(TARGET_LEADER);
    await script.untilAtRest();
    await expectValues(script, ["new"]);
  },
);

const skewed = appScenario(
  "schedule-recreated-on-a-slow-clock",
  "after a run, a leader whose clock has not reached its time takes the same and a changed schedule",
  async (script, app) => {
    const due = new Date(app.process.ports.clock.wallMs() + 2_000);
    await app.done(app.boot(`${due.getUTCSeconds()} * * * * *`));
    await expectValues(script, ["tick"]);
    // After a restart, the successor does not remember the time before the jump.
    script.setClocks(-8_000);
    await script.stop(SUCCESSOR);
    script.start(SUCCESSOR);
    await script.untilAtRest();
    await script.stop(SCHEDULER);
    await app.done(app.boot(`${due.getUTCSeconds()} * * * * *`));
    await app.done(app.boot(`${due.getUTCSeconds()} ${due.getUTCMinutes()} * * * *`));
    await script.wait(9_000);
    await expectValues(script, ["tick"]);
  },
);

const constantly = appScenario(
  "schedule-recreated-constantly",
  "three instances create a schedule without a pause, and it runs once in each second",
  async (script, app) => {
    const endMs = script.world.nowMs + 3_500;
    const instances = [app, new App(script, "second"), new App(script, "third")];
    const boots = instances.map(async (each) => {
      while (script.world.nowMs < endMs) await each.boot("* * * * * *", `${script.world.nowMs}`);
    });
    await app.done(Promise.all(boots));
    const times = deliveriesIn(script.cluster, TARGET).map(({ dueMs }) => dueMs);
    script.expectEqual(
      "the runs",
      times.slice(0, 3).map((ms) => ms - times[0]!),
      [0, 1_000, 2_000],
    );
  },
);

const claimed = appScenario(
  "schedule-recreated-while-claimed",
  "a schedule is created again while the claim of its run waits for a slow follower",
  async (script, app) => {
    const { clock } = app.process.ports;
    const dueMs = 1_000 * Math.ceil(clock.wallMs() / 1_000 + 1);
    const cron = `${new Date(dueMs).getUTCSeconds()} * * * * *`;
    await app.done(app.boot(cron));
    await script.wait(dueMs - clock.wallMs() - 20);
    script.mute([SUCCESSOR], [SCHEDULER]);
    await script.wait(100);
    const boot = app.boot(cron);
    await script.wait(1_200);
    script.unmute([SUCCESSOR], [SCHEDULER]);
    await app.done(boot);
    await expectValues(script, ["tick"]);
  },
);

export const DEDUPLICATION_SCENARIOS: readonly Scenario[] = [
  uncommitted,
  retried,
  ordered,
  early,
  filtered,
  expiry,
  restored,
  overdue,
  skewed,
  constantly,
  claimed,
];

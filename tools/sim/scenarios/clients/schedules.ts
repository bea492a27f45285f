/** Scheduled records through failovers, clock jumps, transactions and deleted topics. */
import { Admin, Producer, type ProducerRecord } from "../../../../src/client/index.ts";
import { utf8 } from "../../../../src/core/base/bytes.ts";
import { SCHEDULED_TOPIC } from "../../../../src/core/model/internal-topics.ts";
import { SHORTEST_ABSENCE_MS } from "../../../../src/core/replica/cleaned-offsets.ts";
import { bootstrapServers } from "../../../../src/simulation/cluster/broker-settings.ts";
import { SimTransport } from "../../../../src/simulation/transport/sim-transport.ts";
import { SimNode } from "../../../../src/simulation/world/sim-node.ts";
import { createIncarnation } from "../../../../src/simulation/world/sim-ports.ts";
import { type Fate, ScheduleLedger } from "../../invariants/d-schedules.ts";
import type { Scenario } from "../scenario.ts";
import { DEDICATED_CONTROLLER, type Script, scenario } from "../script/script.ts";
import { moveLeader } from "../script/scripted-transactions.ts";

export const TARGET = "reminders";
/** Broker 2 leads `__scheduled` and 3 follows it there. Broker 4 leads the target. */
export const [SCHEDULER, SUCCESSOR, TARGET_LEADER] = [2, 3, 4];
const HOUR_MS = 3_600_000;

export class Stage {
  readonly ledger: ScheduleLedger;
  readonly options;
  readonly admin: Admin;
  readonly producer: Producer;
  readonly #script: Script;

  constructor(script: Script) {
    const { world, cluster } = script;
    const node = new SimNode({ world, name: "client", prng: world.prng.fork("client") });
    cluster.network.attach(node);
    const { clock, codecs, random, timers, network } = createIncarnation(
      node,
      cluster.network,
    ).ports;
    const environment = {
      clock,
      timers,
      random,
      codecs,
      transport: new SimTransport({ clock, network, timers }),
    };
    this.#script = script;
    this.options = { bootstrapServers: bootstrapServers(cluster.shape), environment };
    this.ledger = new ScheduleLedger(cluster, TARGET, true);
    this.admin = new Admin(this.options);
    this.producer = new Producer({ ...this.options, lingerMs: 0 });
  }

  async done<Result>(work: Promise<Result>): Promise<Result> {
    let isSettled = false;
    void Promise.allSettled([work]).then(() => {
      isSettled = true;
    });
    await this.#script.until("the client is answered", () => isSettled, 60_000);
    return await work;
  }

  async createTopic(
    name: string,
    replicas: readonly number[],
    configs: Record<string, string> = {},
  ): Promise<void> {
    const topic = {
      name,
      partitionsCount: -1,
      replicationFactor: -1,
      assignment: [replicas],
      configs,
    };
    const created = this.#script.clients.call(1, "create a topic", (api) =>
      api.controller("create-topics", { topics: [topic], validateOnly: false }, 5_000),
    );
    await this.#script.until(
      `${name} is created`,
      () => created.settled && this.#script.image.topicIds.has(name),
    );
    await this.#script.untilAtRest();
  }

  log(id: number, topic: string) {
    const { cluster, image } = this.#script;
    return cluster.logs.log(cluster.nodeOf(id), `${image.topicIds.get(topic)}-0`);
  }

  record(value: string, delayMs: number, fate: Fate, scheduleId?: string): ProducerRecord {
    this.ledger.add(value, { delayMs });
    this.ledger.settle(value, fate);
    return { topic: TARGET, value, delayMs, scheduleId };
  }

  async schedule(value: string, delayMs: number, scheduleId?: string): Promise<void> {
    await this.done(this.producer.send(this.record(value, delayMs, "must arrive", scheduleId)));
  }

  async untilDelivered(maxMs = 30_000): Promise<void> {
    await this.#script.until(
      "D3 everything is delivered",
      () => this.ledger.missing().length === 0,
      maxMs,
    );
  }
}

export function scheduleScenario(
  name: string,
  title: string,
  emit: (script: Script, stage: Stage) => Promise<void>,
  scheduledConfigs: Record<string, string> = {},
  brokerConfigs: Record<string, string> = {},
): Scenario {
  const properties = {
    "log.cleaner.backoff.ms": "500",
    // With a factor that is set, a replica that a scenario moves off is not added again.
    "offsets.topic.replication.factor": "3",
    ...brokerConfigs,
  };
  return scenario(name, title, { ...DEDICATED_CONTROLLER, properties }, async (script) => {
    const stage = new Stage(script);
    const strict = { "min.insync.replicas": "2" };
    await stage.createTopic(SCHEDULED_TOPIC, [2, 3, 4], {
      "cleanup.policy": "compact",
      ...strict,
      ...scheduledConfigs,
    });
    await stage.createTopic(TARGET, [4, 3, 2], strict);
    await emit(script, stage);
    await stage.untilDelivered();
    await script.wait(3_000);
    stage.ledger.judge();
    await stage.done(Promise.all([stage.admin.close(), stage.producer.close()]));
  });
}

const failover = scheduleScenario(
  "schedule-failover",
  "the scheduler dies after the target has a batch, and its successor sends the batch again",
  async (script, stage) => {
    await stage.schedule("first", 200);
    await stage.schedule("second", 4_000);
    await script.until("the first is delivered", () => stage.ledger.delivered().length > 0);
    script.losePower(SCHEDULER);
    await stage.untilDelivered();
    script.start(SCHEDULER);
    script.expectEqual("the order", stage.ledger.delivered(), ["first", "second"]);
  },
);

const oneOff = scheduleScenario(
  "schedule-one-off-at-every-boot",
  "a record with an id and a fixed time is created before, during and after its delivery, and after a failover",
  async (script, stage) => {
    const deliverAt = Math.ceil(stage.ledger.nowMs) + 300;
    const record = { topic: TARGET, scheduleId: "launch", value: "first", deliverAt };
    const boot = async (more = {}) =>
      (await stage.done(stage.producer.send({ ...record, ...more }))).duplicate;
    script.expectEqual(
      "a pending record is replaced",
      [await boot(), await boot()],
      [false, false],
    );
    while (stage.ledger.nowMs < deliverAt + 200) {
      await boot();
      await script.wait(5);
    }
    await script.until("it is delivered", () => stage.ledger.delivered().length > 0);
    await boot({ value: "second", deliverAt: deliverAt + 5_000 });
    script.losePower(SCHEDULER);
    script.expectEqual("a delivered record is a duplicate", await boot(), true);
    script.start(SCHEDULER);
    await script.until("another time is another run", () => stage.ledger.delivered().length > 1);
    script.expectEqual("each runs once", stage.ledger.delivered(), ["first", "second"]);
    script.expectEqual(
      "receipts are not listed",
      (await stage.done(stage.admin.listSchedules())).total,
      0,
    );
    await stage.done(stage.admin.deleteTopics([TARGET]));
    await stage.createTopic(TARGET, [4, 3, 2]);
    script.expectEqual("a new topic has no receipts", await boot(), false);
  },
);

const claimedOnly = scheduleScenario(
  "schedule-claimed-only",
  "the scheduler dies after it has claimed a record, and before the target has it",
  async (script, stage) => {
    await stage.schedule("first", 200);
    await script.untilSent("the batch leaves", ({ channel }) => channel === "shares");
    script.mute([SCHEDULER], [TARGET_LEADER]);
    script.losePower(SCHEDULER);
    script.expectEqual("not yet delivered", stage.ledger.delivered(), []);
    await stage.untilDelivered();
  },
);

const deposed = scheduleScenario(
  "schedule-deposed-leader",
  "a scheduler that cannot commit still reaches the target, while its successor delivers",
  async (script, stage) => {
    await stage.schedule("first", 0);
    await stage.untilDelivered();
    await stage.schedule("second", 500);
    script.cut([SCHEDULER], [1, SUCCESSOR]);
    await script.wait(15_000);
    await stage.untilDelivered();
    script.join([SCHEDULER], [1, SUCCESSOR]);
  },
);

const clockJumps = scheduleScenario(
  "schedule-clock-jumps",
  "all clocks jump an hour ahead and an hour back, and no record is early",
  async (script, stage) => {
    await stage.schedule("before the jump ahead", 8_000);
    script.setClocks(HOUR_MS);
    await script.wait(4_000);
    script.setClocks(-HOUR_MS);
    await script.wait(600);
    await stage.schedule("during the jump back", 6_000);
    await script.wait(1_000);
    script.setClocks(0);
  },
);

const cancelRace = scheduleScenario(
  "schedule-cancel-race",
  "a record comes due while its cancellation waits for a slow follower",
  async (script, stage) => {
    await stage.schedule("old", 300, "moved");
    await stage.done(stage.producer.send(stage.record("cancelled", 300, "must not arrive", "id")));
    stage.ledger.settle("old", "must not arrive");
    script.pause(SUCCESSOR);
    const cancel = stage.admin.cancelSchedule({ topic: TARGET, scheduleId: "id" });
    const replace = stage.producer.send(stage.record("new", 1_000, "must arrive", "moved"));
    await script.wait(600);
    script.resume(SUCCESSOR);
    script.expectEqual("the answer", await stage.done(cancel), { cancelled: true });
    await stage.done(replace);
  },
);

const transactions = scheduleScenario(
  "schedule-transactions",
  "an open transaction holds back the id that it replaces, and no other record",
  async (script, stage) => {
    const producer = new Producer({ ...stage.options, transactionalId: "schedules" });
    await stage.done(producer.initTransactions());
    for (const commits of [true, false]) {
      const [old, fresh] = commits
        ? (["must not arrive", "must arrive"] as const)
        : (["must arrive", "must not arrive"] as const);
      await stage.done(stage.producer.send(stage.record(`old ${commits}`, 1_000, old, "id")));
      const ended = producer.transaction(async (transaction) => {
        await transaction.send(stage.record(`new ${commits}`, 0, fresh, "id"));
        await stage.options.environment.timers.sleep(3_000);
        if (!commits) throw new Error("abort");
      });
      const outcome = ended.then(
        () => true,
        () => false,
      );
      await script.wait(500);
      await stage.schedule(`other ${commits}`, 1_000);
      await script.wait(2_000);
      script.expectEqual(
        "only the other",
        stage.ledger.delivered().filter((value) => value.endsWith(`${commits}`)),
        [`other ${commits}`],
      );
      const { schedules } = await stage.done(stage.admin.listSchedules());
      script.expectEqual("the reason", schedules[0]?.stopped?.reason, "transaction");
      script.expectEqual("the outcome", await stage.done(outcome), commits);
      await stage.untilDelivered();
    }
    await stage.done(producer.close());
  },
);

const targets = scheduleScenario(
  "schedule-lost-targets",
  "an offline target holds up no other, and a recreated topic gets nothing of its predecessor",
  async (script, stage) => {
    await stage.createTopic("offline", [SUCCESSOR], { "min.insync.replicas": "1" });
    await stage.schedule("for the old topic", 6_000);
    stage.ledger.settle("for the old topic", "must not arrive");
    await stage.done(stage.admin.deleteTopics([TARGET]));
    await stage.createTopic(TARGET, [4, 2, 3]);
    await stage.done(stage.producer.send({ topic: "offline", value: "late", delayMs: 3_000 }));
    await script.stop(SUCCESSOR);
    await stage.schedule("for the new topic", 6_000);
    await stage.untilDelivered();
    const pending = async () =>
      (await stage.done(stage.admin.listSchedules())).schedules.map(({ topic }) => topic);
    script.expectEqual("pending", await pending(), ["offline"]);
    script.expectEqual("the reason", (await stage.done(stage.admin.listSchedules())).stopped, [
      { topic: "offline", reason: "unavailable", message: "offline-0 has no leader", count: 1 },
    ]);
    script.expectEqual("dropped", script.said(/dropped scheduled records/).length, 1);
    script.start(SUCCESSOR);
    await script.untilAtRest();
    await script.wait(2_000);
    script.expectEqual("pending", await pending(), []);
  },
);

const outage = scheduleScenario(
  "schedule-cron-outage",
  "a recurring record misses three times while every replica is down, and fires once for them",
  async (script, stage) => {
    await stage.createTopic("ticks", [4, 3, 2]);
    const ticks = new ScheduleLedger(script.cluster, "ticks", true);
    await stage.done(
      stage.admin.createSchedule({
        topic: "ticks",
        scheduleId: "t",
        cron: "*/20 * * * * *",
        value: "tick",
      }),
    );
    await stage.schedule("survivor", 30_000);
    await script.until("the first tick", () => ticks.delivered().length === 1, 25_000);
    script.losePower(2, 3, 4);
    await script.wait(61_000);
    script.start(2, 3, 4);
    await stage.untilDelivered();
    await script.wait(2_000);
    script.expectEqual("one for the outage", ticks.delivered().length, 2);
    await script.until("the next tick", () => ticks.delivered().length === 3, 20_000);
    const name = { topic: "ticks", scheduleId: "t" };
    script.expectEqual("cancelled", await stage.done(stage.admin.cancelSchedule(name)), {
      cancelled: true,
    });
  },
);

const staleReplica = scheduleScenario(
  "schedule-stale-replica",
  "a replica misses a delivery and two cleanings, and then leads",
  async (script, stage) => {
    await stage.schedule("once", 3_000);
    await script.stop(SUCCESSOR);
    await stage.untilDelivered();
    for (let round = 0; round < 10; round++) {
      await stage.schedule(`filler ${round}`, 0);
      await script.wait(1_500);
    }
    script.start(SUCCESSOR);
    await script.untilAtRest();
    await script.stop(SCHEDULER);
    await stage.schedule("last", 1_000);
  },
  { "segment.ms": "1000", "delete.retention.ms": "100", "min.cleanable.dirty.ratio": "0.01" },
);

const movedBack = (crashes: boolean): Scenario =>
  scheduleScenario(
    crashes ? "schedule-crash-after-reset" : "schedule-replica-moved-back",
    `a replica is moved off and back while it is away, misses a tombstone, ${crashes ? "crashes, " : ""}and then leads`,
    async (script, stage) => {
      await stage.schedule("once", 5_000);
      await script.wait(1_000);
      await script.stop(SUCCESSOR);
      await moveLeader(script, SCHEDULED_TOPIC, [SCHEDULER, TARGET_LEADER]);
      await stage.untilDelivered();
      await script.wait(SHORTEST_ABSENCE_MS);
      for (let round = 0; round < 10; round++) {
        await stage.schedule(`filler ${round}`, 0);
        await script.wait(1_500);
      }
      await moveLeader(script, SCHEDULED_TOPIC, [SCHEDULER, TARGET_LEADER, SUCCESSOR]);
      // The index is open before the log is discarded. Without the crash, it is a new one.
      if (!crashes) script.broker(SUCCESSOR).node.disk.remove(indexOf(script, SUCCESSOR).path);
      script.cut([SCHEDULER], [SUCCESSOR]);
      script.start(SUCCESSOR);
      await script.wait(2_000);
      script.join([SCHEDULER], [SUCCESSOR]);
      if (crashes) {
        const { path, state } = indexOf(script, SUCCESSOR);
        await script.until(
          "it has copied the log anew",
          () => (stage.log(SUCCESSOR, SCHEDULED_TOPIC)?.endOffset ?? 0) > 10,
        );
        script.kill(SUCCESSOR);
        // The crash comes before the old index is replaced, whenever the broker's next tick was due.
        const { disk } = script.broker(SUCCESSOR).node;
        disk.makeDirectories(path);
        disk.store(path, true);
        Object.assign(disk.node(path)!, { state });
        script.start(SUCCESSOR);
      }
      await script.untilAtRest();
      await moveLeader(script, SCHEDULED_TOPIC, [SUCCESSOR, SCHEDULER, TARGET_LEADER]);
      await stage.schedule("last", 1_000);
    },
    { "segment.ms": "1000", "delete.retention.ms": "100", "min.cleanable.dirty.ratio": "0.01" },
  );

const truncated = scheduleScenario(
  "schedule-replica-truncated",
  "after an unclean election, a replica gets a new record at an offset that its index has passed",
  async (script, stage) => {
    await moveLeader(script, SCHEDULED_TOPIC, [SCHEDULER, SUCCESSOR]);
    await stage.createTopic("ticks", [TARGET_LEADER]);
    const tick = { topic: "ticks", scheduleId: "t", cron: "* * * * * *", value: "tick" };
    await stage.done(stage.admin.createSchedule(tick));
    await script.stop(SUCCESSOR);
    // Each tick adds records that the election will drop.
    await script.wait(20_000);
    script.kill(SCHEDULER);
    script.start(SUCCESSOR);
    await stage.done(
      stage.admin.createSchedule({
        ...stage.record("new", 20_000, "must arrive"),
        scheduleId: "new",
      }),
    );
    await stage.done(stage.admin.cancelSchedule({ topic: "ticks", scheduleId: "t" }));
    script.start(SCHEDULER);
    await script.untilAtRest();
    await moveLeader(script, SCHEDULED_TOPIC, [SCHEDULER, SUCCESSOR]);
  },
  { "min.insync.replicas": "1", "unclean.leader.election.enable": "true" },
);

/** The index that a broker keeps for `__scheduled`. */
function indexOf(script: Script, id: number) {
  for (const [path, node] of script.broker(id).node.disk.all()) {
    if (node.type === "store" && path.includes("/schedules/")) return { path, state: node.state };
  }
  throw new Error(`broker ${id} has no index`);
}

const damagedIndex = scheduleScenario(
  "schedule-damaged-index",
  "a record rots in the scheduler's index, and its successor's index does not open; both are rebuilt",
  async (script, stage) => {
    await stage.schedule("delivered", 0);
    await stage.schedule("rotten", 5_000);
    await stage.schedule("for the successor", 30_000);
    await script.wait(3_500);
    const { state } = indexOf(script, SCHEDULER);
    const [first] = state.snapshot({ gte: utf8("d"), lt: utf8("e") });
    // The last byte of the record's value, which precedes the number of headers.
    state.rot(first!.key, first!.value.with(-2, 0));
    await script.stop(SUCCESSOR);
    script.broker(SUCCESSOR).node.disk.damageStore(indexOf(script, SUCCESSOR).path);
    script.start(SUCCESSOR);
    await script.untilAtRest();
    await script.until("the rotten one arrives", () => stage.ledger.delivered().includes("rotten"));
    await script.stop(SCHEDULER);
    await stage.untilDelivered();
    const failed = script.said(/index of scheduled records failed/).map(({ node }) => node);
    script.expectEqual("each damage is logged", new Set(failed).size, 2);
  },
);

const indexWithHole = scheduleScenario(
  "schedule-index-with-a-hole",
  "a power loss takes writes from the middle of a follower's index, which is rebuilt before it leads",
  async (script, stage) => {
    script.broker(SUCCESSOR).node.disk.powerLossShape = "hole";
    // A hole in the last block is only a lost tail, so this may take another round.
    for (let round = 0, hasHole = false; !hasHole; round++) {
      script.expect("a power loss leaves a hole", round < 4);
      for (let count = 0; count < 8; count++) {
        const record = stage.record(`${round} ${count}`, 20_000, "must arrive");
        await stage.done(stage.producer.send({ ...record, key: "x".repeat(30_000) }));
        // An idle index writes its draft.
        await script.wait(1_600);
      }
      script.losePower(SUCCESSOR);
      hasHole = indexOf(script, SUCCESSOR).state.hasLostWrites;
      script.start(SUCCESSOR);
      await script.untilAtRest();
    }
    await script.stop(SCHEDULER);
  },
);

const targetLosesData = scheduleScenario(
  "schedule-target-loses-data",
  "an unclean election takes a delivered record from the target, which then refuses the next sequence",
  async (script, stage) => {
    const configs = { "min.insync.replicas": "1", "unclean.leader.election.enable": "true" };
    await stage.createTopic("lossy", [TARGET_LEADER, SUCCESSOR], configs);
    const lossy = new ScheduleLedger(script.cluster, "lossy", true);
    const deliver = async (value: string): Promise<void> => {
      await stage.done(stage.producer.send({ topic: "lossy", value, delayMs: 0 }));
      await script.until(`${value} is delivered`, () => lossy.delivered().includes(value), 30_000);
      await script.wait(500);
    };
    await deliver("kept");
    await script.stop(SUCCESSOR);
    await deliver("lost");
    script.kill(TARGET_LEADER);
    script.start(SUCCESSOR);
    await deliver("next");
    script.start(TARGET_LEADER);
    await script.untilAtRest();
    script.expectEqual("the target", lossy.delivered(), ["kept", "next"]);
  },
);

export const SCHEDULE_SCENARIOS: readonly Scenario[] = [
  failover,
  oneOff,
  claimedOnly,
  deposed,
  clockJumps,
  cancelRace,
  transactions,
  targets,
  outage,
  staleReplica,
  movedBack(false),
  movedBack(true),
  truncated,
  damagedIndex,
  indexWithHole,
  targetLosesData,
];

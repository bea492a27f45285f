/** The row `new-groups`: share groups and the consumer group protocol on Ottla and Kafka. */
import { Admin, QueueConsumer } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { eventually } from "../../tools/support/eventually.ts";
import { orderOf } from "../in-turn.ts";
import { assignmentStall } from "./assignment-stall.ts";
import { type Build, startKafka } from "./clusters.ts";
import { type Readings, SIDES } from "./comparison.ts";
import { JavaLoad } from "./java-load.ts";
import type { Journal } from "./journal.ts";
import { createTopic } from "./kafka-requests.ts";
import { compilerSeconds, settle, wait } from "./programs.ts";
import { launcherOf } from "./toolchain.ts";

const QUEUE = "jobs";
const RECORDS = 2_000_000;
const WARM_SECONDS = { kafka: 35, ottla: 5 } as const;
const ROUNDS = 2;
const SDK_WORKERS = 8;
const SDK_CONCURRENCY = 500;
const SDK_SAMPLE_MS = 2_000;
const EVENTS = "events";
const PARTITIONS = 100;
const MEMBERS = 50;
const JOINS = 2;
/** Every sample forms a new share group, and these settings only make that quick. */
const QUICK_SHARE_GROUPS = {
  "group.share.heartbeat.interval.ms": "500",
  "group.share.min.heartbeat.interval.ms": "500",
  "group.share.assignment.interval.ms": "0",
};

interface Side {
  readonly side: "ottla" | "kafka";
  readonly addresses: readonly string[];
  readonly pids: readonly number[];
}

interface Context {
  readonly java: JavaLoad;
  readonly journal: Journal;
  readonly scale: number;
}

export async function newGroupsRow(build: Build, scale: number, journal: Journal): Promise<void> {
  await compareWithKafka(build, scale, journal);
  journal.add("ottla", 1, { assignmentStall: await assignmentStall(build) });
}

async function compareWithKafka(build: Build, scale: number, journal: Journal): Promise<void> {
  const launcher = launcherOf("kafka");
  const properties = { ...QUICK_SHARE_GROUPS, ...build.properties };
  await using ottla = await startCluster({ properties, nodeArguments: build.nodeArguments });
  const settings = Object.entries(QUICK_SHARE_GROUPS).map((entry) => entry.join("="));
  const kafka = await startKafka(launcher, settings);
  const java = new JavaLoad(launcher, "GroupLoad");
  const ottlaPids = ottla.brokerIds.map((id) => ottla.pidOf(id) as number);
  const sides: readonly Side[] = [
    { side: "ottla", addresses: ottla.kafkaBootstrapServers, pids: ottlaPids },
    { side: "kafka", addresses: kafka.addresses, pids: [...kafka.pids.values()] },
  ];
  try {
    const context = { java, journal, scale };
    for (const side of sides) await warmUp(side, context);
    for (let round = 1; round <= Math.ceil(ROUNDS * scale); round++) {
      for (const side of orderOf(sides, round)) {
        await settle();
        journal.add(side.side, round, { shareRate: await shareRate(side, context) });
      }
    }
    journal.add("ottla", 1, { queueRate: await queueRate(ottla) });
    for (const side of sides) await joins(side, context);
  } finally {
    java.close();
    await kafka.stop();
  }
}

async function warmUp(subject: Side, context: Context): Promise<void> {
  const { side, addresses, pids } = subject;
  const { java, journal, scale } = context;
  await createTopic(addresses, QUEUE);
  await java.run("fill", addresses.join(), QUEUE, Math.ceil(RECORDS * scale));
  const used = () => compilerSeconds(pids);
  const end = performance.now() + WARM_SECONDS[side] * scale * 1e3;
  const rates: number[] = [];
  let cores = 0;
  while (performance.now() < end) {
    const [before, began] = [used(), performance.now()];
    rates.push(Math.round((await shareRate(subject, context)) / 1e3));
    cores = (used() - before) / ((performance.now() - began) / 1e3);
  }
  const compilers = ` Its compilers last used ${Math.round(cores * 100)}% of a core.`;
  journal.note(
    `Share workers on ${SIDES[side]} warmed up at ${rates.join(", ")} thousand records/s.${side === "kafka" ? compilers : ""}`,
  );
}

async function shareRate({ addresses }: Side, { java, scale }: Context): Promise<number> {
  const line = await java.run("share", addresses.join(), QUEUE, Math.ceil(RECORDS * scale));
  return (JSON.parse(line) as { readonly rate: number }).rate;
}

async function joins({ side, addresses }: Side, { java, journal, scale }: Context): Promise<void> {
  await createTopic(addresses, EVENTS, { partitions: PARTITIONS });
  const line = await java.run("join", addresses.join(), EVENTS, MEMBERS, Math.ceil(JOINS * scale));
  for (const [index, readings] of (JSON.parse(line) as readonly Readings[]).entries()) {
    journal.add(side, index + 1, readings);
  }
}

/** The rate at which the group's start offsets advance. All workers run in this process. */
async function queueRate({ clientOptions }: Cluster): Promise<number> {
  const groupId = "sdk";
  await using admin = new Admin(clientOptions);
  await admin.alterGroupConfigs(groupId, { "share.auto.offset.reset": "earliest" });
  const workers = Array.from(
    { length: SDK_WORKERS },
    () => new QueueConsumer({ ...clientOptions, groupId, topics: [QUEUE] }),
  );
  let handled = 0;
  const sample = async (): Promise<number> => {
    const acknowledged = async () =>
      (await admin.listShareGroupOffsets(groupId)).reduce((sum, each) => sum + each.startOffset, 0);
    await eventually("the workers are warm", () => handled >= 100_000, 30_000);
    const [before, began] = [await acknowledged(), performance.now()];
    await wait(SDK_SAMPLE_MS);
    return ((await acknowledged()) - before) / ((performance.now() - began) / 1e3);
  };
  const runs = workers.map((worker) =>
    worker.run({ concurrency: SDK_CONCURRENCY, eachMessage: () => void handled++ }),
  );
  try {
    return await Promise.race([sample(), Promise.all(runs).then(() => Number.NaN)]);
  } finally {
    await Promise.all(workers.map((worker) => worker.close()));
  }
}

/** The clients that live as long as the cluster. They end with the process. */
import { join } from "node:path";
import type * as Stores from "../../src/adapters/leveldb/level-stores.ts";
import { importFrom } from "../../test/release/builds.ts";
import { eventually } from "../support/eventually.ts";
import { temporaryName } from "./counts.ts";
import { type Activities, type Activity, type Site, times, VALUE } from "./site.ts";

const RECORDS = 20;
/** More than a minute, which is the longest of the shortened expiries. */
const IDLE_ROUNDS = 24;
/** Just small enough for the journal. Ten of them make it write out the quiet partitions. */
const BUSY_VALUE = Buffer.alloc(60_000, 1);

export async function startLasting(site: Site): Promise<Activities> {
  const { admin, producer } = site;
  const [steady, idle] = [await startPipeline(site, "events"), await startPipeline(site, "rare")];
  return {
    "steady clients": steady,
    "clients that are idle past every expiry": async (round) => {
      if (round % IDLE_ROUNDS === 0) await idle(round);
    },
    "a queue with retries and dead letters": startQueue(site),
    "a busy partition": async () => {
      for (let n = 0; n < 10; n++) await producer.send({ topic: "busy", value: BUSY_VALUE });
    },
    "a database that stays open": await openDatabase(site),
    "offset commits": (round) => commitOffsets(site, round),
    compaction: async (round) => {
      const keys = times(RECORDS, (n) => `${temporaryName("key", round)}-${n}`);
      for (const value of [VALUE, null]) {
        await Promise.all(keys.map((key) => producer.send({ topic: "compacted", key, value })));
      }
    },
    "schedules and deduplication": (round) => schedule(site, round),
    "tiering and backups": async (round) => {
      await Promise.all(times(RECORDS, () => producer.send({ topic: "tiered", value: VALUE })));
      if (round % 3 === 2) await readTieredTopic(site);
      if (round % 3 === 0) await admin.createBackup();
    },
  };
}

/** The last round that a running client has handled. */
class Progress {
  readonly #name: string;
  #reached = -1;
  #ending: unknown;

  constructor(name: string, loop: (reach: (round: unknown) => void) => Promise<unknown>) {
    this.#name = name;
    loop((round) => (this.#reached = Number.parseInt(String(round), 10))).then(
      () => (this.#ending = "without an error"),
      (thrown: unknown) => (this.#ending = thrown),
    );
  }

  until(round: number): Promise<void> {
    return eventually(`${this.#name} reaches round ${round}`, () => {
      if (this.#ending !== undefined) throw new Error(`${this.#name} has ended: ${this.#ending}`);
      return this.#reached >= round;
    });
  }
}

/**
 * A pipeline: a transactional producer, `transform` in a classic group, a streams application, and a
 * consumer group. Each value starts with its round, and arrives only if every stage has committed.
 */
async function startPipeline(site: Site, input: string): Promise<Activity> {
  const { admin, cluster, sdk, streams } = site;
  const options = cluster.clientOptions;
  const [copied, latest] = [`${input}-copied`, `${input}-latest`];
  const configs = { "retention.bytes": 16 * 1024 };
  await admin.createTopics([copied, latest].map((name) => ({ name, configs })));
  const subscribe = async (topic: string, groupProtocol: "classic" | "consumer") => {
    const group = { groupId: topic, groupProtocol, autoOffsetReset: "earliest" } as const;
    const consumer = new sdk.Consumer({ ...group, ...options });
    await consumer.subscribe({ topics: [topic] });
    return consumer;
  };
  const [copier, reader] = [await subscribe(input, "classic"), await subscribe(latest, "consumer")];
  const text = { key: streams.codecs.string, value: streams.codecs.string };
  const topology = new streams.Topology();
  topology
    .stream(streams.topic(copied, text))
    .aggregate("last", { initial: () => "", add: (_, value) => value, value: text.value })
    .toStream()
    .to(streams.topic(latest, text));
  const application = new streams.Streams(topology, {
    applicationId: `${input}-app`,
    stateDir: join(cluster.directory, "streams", input),
    ...options,
  });
  const progress = new Progress(`the pipeline of ${input}`, (reach) =>
    Promise.race([
      copier.transform({
        producer: new sdk.Producer({ transactionalId: copied, ...options }),
        eachMessage: ({ key, value }, tx) => void tx.send({ topic: copied, key, value }),
      }),
      application.run(),
      reader.run({
        onError: ({ error }) => console.log(error),
        eachMessage: ({ value }) => reach(value),
      }),
    ]),
  );
  const producer = new sdk.Producer({ transactionalId: input, ...options });
  return async (round) => {
    const value = `${round} ${VALUE}`;
    await producer.transaction((tx) =>
      Promise.all(times(RECORDS, (key) => tx.send({ topic: input, key: `${key}`, value }))),
    );
    await progress.until(round);
  };
}

/** In each round, one job succeeds at its second attempt, and one becomes a dead letter. */
function startQueue({ cluster, producer, sdk }: Site): Activity {
  const queue = new sdk.QueueConsumer({
    groupId: "workers",
    topics: ["jobs"],
    autoOffsetReset: "earliest",
    deadLetterTopic: "output",
    ...cluster.clientOptions,
  });
  queue.on("error", () => undefined);
  const progress = new Progress("the queue", (reach) =>
    queue.run({
      concurrency: 4,
      retry: { attempts: 2, backoffMs: 10 },
      eachMessage: ({ deliveryCount, key, value }) => {
        const job = Number(String(key));
        if (job === 0 || (job === 1 && deliveryCount === 1)) throw new Error("a failing job");
        if (job === 1) reach(value);
      },
    }),
  );
  return async (round) => {
    const value = `${round} ${VALUE}`;
    await Promise.all(times(RECORDS, (n) => producer.send({ topic: "jobs", key: `${n}`, value })));
    await progress.until(round);
  };
}

/**
 * A manifest and `LOG` grow with each write buffer that is flushed, and no setting shrinks the buffers
 * of a broker's databases. So the build's adapter runs here, with a buffer that each write fills.
 */
async function openDatabase({ cluster, root }: Site): Promise<Activity> {
  const { levelStores } = await importFrom<typeof Stores>(
    root,
    "dist/adapters/leveldb/level-stores.js",
  );
  const value = Buffer.alloc(64 * 1024);
  const store = await levelStores.open(join(cluster.directory, "database"), {
    writeBufferBytes: value.length,
  });
  const put = { type: "put", key: Buffer.from("the-state-of-a-replica"), value } as const;
  return async () => {
    for (let n = 0; n < 50; n++) await store.write([put], { sync: false });
  };
}

/** A few large commits have the bytes of an hour's small ones. Another group is left to expire. */
async function commitOffsets({ admin }: Site, round: number): Promise<void> {
  const metadata = "x".repeat(4_000);
  const offsets = times(4, (partition) => ({ topic: "functions", partition, offset: 0, metadata }));
  await Promise.all(times(16, () => admin.alterGroupOffsets("committer", offsets)));
  if (round % 3 !== 0) return;
  const abandoned = temporaryName("abandoned", round);
  await admin.alterGroupOffsets(abandoned, [{ topic: "quiet", partition: 0, offset: 0 }]);
}

async function schedule({ admin, producer }: Site, round: number): Promise<void> {
  const record = { topic: "output", value: VALUE };
  const scheduleId = temporaryName("schedule", round);
  await admin.createSchedule({ scheduleId, cron: "* * * * *", ...record });
  await Promise.all(times(RECORDS, () => producer.send({ delayMs: 100, ...record })));
  const deduplication = { id: temporaryName("deduplication", round), ttlMs: 2_000 };
  await Promise.all(times(2, () => producer.send({ deduplication, ...record })));
  await admin.cancelSchedule({ topic: record.topic, scheduleId });
}

/** The oldest records are only in the object store. */
async function readTieredTopic({ cluster, sdk }: Site): Promise<void> {
  await using consumer = new sdk.Consumer({
    autoOffsetReset: "earliest",
    ...cluster.clientOptions,
  });
  await consumer.assign([{ topic: "tiered", partition: 0, offset: "beginning" }]);
  for await (const _ of consumer) break;
}

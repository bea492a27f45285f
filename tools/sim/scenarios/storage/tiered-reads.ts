/** Tiered topics: local deletion, remote reads, outages of the store, and replicas that start anew. */
import { remoteLogOf } from "../../../../src/core/metadata/remote-logs.ts";
import type { BrokerId } from "../../../../src/core/model/ids.ts";
import type { ListenerApi } from "../../../../src/server/access/broker-api.ts";
import type { SimBucket } from "../../../../src/simulation/world/objects/sim-bucket.ts";
import { WALL_EPOCH_MS } from "../../../../src/simulation/world/sim-timers.ts";
import { STORE_URL } from "../../clients/tiered-plan.ts";
import { logStart } from "../../observers/run-context.ts";
import type { Scenario } from "../scenario.ts";
import { DEDICATED_CONTROLLER, type Script, scenario, TOPIC } from "../script/script.ts";
import {
  readWithKafka,
  ScriptedTransactor,
  TRANSACTIONAL,
  untilMarked,
} from "../script/scripted-transactions.ts";

const [A, B, C] = [2, 3, 4];
const PARTITION = { topic: TOPIC, partition: 0 };
const TIERED = {
  ...DEDICATED_CONTROLLER,
  kafkaListener: true,
  configs: { "remote.storage.enable": "true", "local.retention.ms": "1000" },
  overrides: { retentionCheckIntervalMs: 500 },
  properties: {
    ...TRANSACTIONAL.properties,
    "remote.log.storage.url": STORE_URL,
    "remote.log.manager.task.interval.ms": "500",
  },
};

function storeOf(script: Script): SimBucket {
  return script.cluster.bucket as SimBucket;
}

function localStart({ cluster, key }: Script, id: BrokerId): number {
  return logStart(cluster, cluster.nodeOf(id), key);
}

async function untilOnlyRemote(script: Script, end: number): Promise<void> {
  const isGone = (id: BrokerId): boolean => localStart(script, id) === end;
  await script.until(
    `no replica has offsets below ${end}`,
    () => script.replicas.every(isGone),
    30_000,
  );
}

async function ask<Value>(
  script: Script,
  run: (api: ListenerApi) => Promise<Value>,
): Promise<Value> {
  const called = script.clients.call(script.leader, "ask", run);
  await script.until("the leader answers", () => called.settled);
  script.expectEqual("the call succeeds", called.error, undefined);
  return called.value as Value;
}

async function offsetsAt(script: Script, ...timestamps: number[]): Promise<(number | string)[]> {
  const items = timestamps.map((timestamp) => ({ ...PARTITION, timestamp }));
  const results = await ask(script, (api) => api.listOffsets(items));
  return results.map(({ error, offset }) => error?.code ?? offset);
}

/** The end of every script reads only the local log. */
async function expectAll(script: Script, values: readonly string[]): Promise<void> {
  script.expectEqual("a stream reads it all", (await script.read()).values, values);
  script.expectEqual("a Kafka client reads it all", await readWithKafka(script), values);
  script.clients.forget();
}

const remoteReads = scenario(
  "tiered-reads",
  "records leave every disk: both listeners read them, lookups find them, and DeleteRecords ends that",
  TIERED,
  async (script) => {
    await script.produce("a", "b");
    await script.wait(50);
    const betweenMs = WALL_EPOCH_MS + Math.floor(script.world.nowMs);
    await script.produce("c", "d");
    await untilOnlyRemote(script, 4);
    await script.produce("e");
    const offsets = await offsetsAt(script, -1, -2, -3, -4, -5, -6, 0, betweenMs);
    script.expectEqual("the offsets", offsets, [5, 0, 4, 4, 3, 4, 0, 2]);
    await expectAll(script, ["a", "b", "c", "d", "e"]);
    const items = [99, 3].map((beforeOffset) => ({ ...PARTITION, beforeOffset }));
    const results = await ask(script, (api) => api.deleteRecords(items, 5_000));
    const outcomes = results.map(({ error, lowWatermark }) => error?.code ?? lowWatermark);
    script.expectEqual("the deletions", outcomes, ["OFFSET_OUT_OF_RANGE", 3]);
    script.kill(A);
    await script.untilLeader(B);
    script.expectEqual("the next leader's start", await offsetsAt(script, -2, 0), [3, 3]);
    const below = await script.read({ offset: 2 });
    script.expectEqual("a deleted offset", below.error, "OFFSET_OUT_OF_RANGE");
    script.expectEqual("the rest", (await script.read({ offset: 3 })).values, ["d", "e"]);
  },
);

const storeOutage = scenario(
  "tiered-store-outage",
  "the store is down: writes go on, nothing local is deleted, and a remote read waits for it",
  TIERED,
  async (script) => {
    await script.produce("remote");
    await untilOnlyRemote(script, 1);
    await script.produce("uploaded");
    const tieredEnd = (): number => remoteLogOf(script.image, script.topicId, 0)?.endOffset ?? 0;
    await script.until("the second record is uploaded", () => tieredEnd() === 2);
    storeOf(script).faults = { failPercent: 100 };
    await script.produce("local");
    const read = script.follow(A, 0);
    await script.wait(15_000);
    script.expectEqual("the read waits", [read.error, read.values], [undefined, []]);
    const starts = script.replicas.map((id) => localStart(script, id));
    script.expectEqual("nothing is deleted", starts, [1, 1, 1]);
    script.expectEqual("no replica has left", script.isr, "2,3,4");
    storeOf(script).heal();
    await script.until("the read goes on", () => read.values.length === 3);
    await untilOnlyRemote(script, 3);
    await expectAll(script, ["remote", "uploaded", "local"]);
  },
);

const newReplica = scenario(
  "tiered-new-replica",
  "a replica with an empty disk copies no tiered record, and knows a retry of one when it leads",
  TIERED,
  async (script) => {
    const producer = script.clients.producer();
    const first = script.clients.prepare("first", { producer });
    await script.deliver(first);
    await script.deliver(script.clients.prepare("second", { producer }));
    await untilOnlyRemote(script, 2);
    script.kill(B);
    script.wipe(B);
    await script.untilIsr(A, C);
    script.start(B);
    await script.untilIsr(A, B, C);
    script.expectEqual("B starts at the tiered end", localStart(script, B), 2);
    script.kill(A);
    await script.untilLeader(B);
    script.clients.dispatch(first, { to: B });
    first.outcome = "waiting";
    script.expectEqual("the retry of an older batch", await script.answer(first), "acknowledged");
    await expectAll(script, ["first", "second"]);
  },
);

const uncleanElection = scenario(
  "tiered-unclean-election",
  "the only replica left has an empty disk: it continues the bucket, and no tiered record is lost",
  {
    ...TIERED,
    replicas: [A, B],
    minIsr: 1,
    configs: { ...TIERED.configs, "unclean.leader.election.enable": "true" },
  },
  async (script) => {
    await script.produce("a", "b");
    await untilOnlyRemote(script, 2);
    script.kill(B);
    await script.untilIsr(A);
    script.kill(A);
    script.wipe(B);
    script.start(B);
    await script.untilLeader(B, 60_000);
    const sent = script.clients.prepare("c");
    await script.deliver(sent);
    script.expectEqual("the next offset", sent.offset, 2);
    await expectAll(script, ["a", "b", "c"]);
  },
);

const abortedRecords = scenario(
  "tiered-aborted-records",
  "an aborted transaction is only in the store: read_committed consumers still skip it",
  TIERED,
  async (script) => {
    const transactor = await ScriptedTransactor.start(script, "tiered", { flow: 1 });
    await transactor.send("aborted");
    await transactor.abort();
    await untilMarked(script);
    await script.produce("plain");
    await untilOnlyRemote(script, 3);
    await expectAll(script, ["plain"]);
  },
);

export const TIERED_READ_SCENARIOS: readonly Scenario[] = [
  remoteReads,
  storeOutage,
  newReplica,
  uncleanElection,
  abortedRecords,
];

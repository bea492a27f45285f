/** Queues keep their jobs or count each loss, and say why they are stuck. */
import { type BrokerId, NONE } from "../../../../src/core/model/ids.ts";
import { recordsOfBatch } from "../../observers/logs/offsets-log.ts";
import { wholeLogs } from "../../observers/logs/whole-logs.ts";
import { type Script, scenario, TOPIC } from "../script/script.ts";
import { ask, COORDINATOR, QUEUE_SHAPE, ScriptedQueue } from "../script/scripted-queue.ts";
import { ScriptedTransactor, untilMarked } from "../script/scripted-transactions.ts";
import { STORE_PROPERTIES, UploadedLog } from "../tiering/uploaded-log.ts";

const [A, B, C] = [2, 3, 4];
const groupId = "workers";
const DEAD = "orders.dead";
const HOLD = "share.retention.hold.ms";
const TIMEOUT_MS = 5_000;
const COMPACTED = { "cleanup.policy": "compact,delete", "min.cleanable.dirty.ratio": "0" };

const shape = (configs: Record<string, string>, properties = {}) => ({
  ...QUEUE_SHAPE,
  configs: { "internal.segment.bytes": "300", ...configs },
  properties: { ...QUEUE_SHAPE.properties, "log.cleaner.backoff.ms": "200", ...properties },
  overrides: { retentionCheckIntervalMs: 200 },
});

/** Each job fills a segment. */
async function addJobs(queue: ScriptedQueue, keys: string): Promise<void> {
  for (const key of keys) await queue.produce(`${key}=`.padEnd(200, "x"));
}

async function describe(script: Script, coordinator: BrokerId = COORDINATOR) {
  const { partitions, problems = [] } = await ask(script, coordinator, "describe", (api) =>
    api.describeShareGroupOffsets({ groupId, partitions: null, diagnose: true }),
  );
  return {
    lost: partitions[0]?.lostCount,
    reasons: problems.map(({ reason }) => reason).join(" "),
  };
}

async function untilReasons(script: Script, wanted: string): Promise<void> {
  for (let left = 30; left > 0 && (await describe(script)).reasons !== wanted; left--) {
    await script.wait(500);
  }
  script.expectEqual("the queue's problems", (await describe(script)).reasons, wanted);
}

async function configure(script: Script, name: string, key: string, value: string): Promise<void> {
  const resource = name === groupId ? "group" : "topic";
  const resources = [{ resource, name, operations: [{ key, value, operation: "set" }] }] as const;
  await ask(script, 1, "configure", (api) =>
    api.controller("alter-configs", { resources, validateOnly: false }, TIMEOUT_MS),
  );
  await script.wait(100);
}

function deleteBefore(script: Script, beforeOffset: number): Promise<unknown> {
  return ask(script, script.leader, "delete records", (api) =>
    api.deleteRecords([{ topic: TOPIC, partition: 0, beforeOffset }], TIMEOUT_MS),
  );
}

const kept = scenario(
  "queue-keeps-unfinished-jobs",
  "retention and compaction spare unfinished jobs on every replica, also after a restart, until the hold ends",
  shape({ ...COMPACTED, "retention.ms": "500" }),
  async (script) => {
    const queue = await ScriptedQueue.start(script);
    await script.wait(500);
    await addJobs(queue, "aaaa");
    const member = queue.member();
    await member.expectFetch("two jobs are locked", [0, 1], 2);
    await member.acknowledge("accept", 0);
    await member.acknowledge("release", 1);
    await script.until("the finished job expires", () => script.log(B)?.at(0) === undefined);
    await script.stop(B);
    script.cut([B], [COORDINATOR]);
    script.start(B);
    await script.untilIsr(A, B, C);
    await script.wait(1_000);
    script.join([B], [COORDINATOR]);
    await queue.failOver();
    const next = queue.member();
    await describe(script);
    await next.expectFetch("the restarted follower has the other jobs", [1, 2, 3]);
    await next.acknowledge("release", 1, 2, 3);
    await configure(script, groupId, HOLD, "100");
    await untilReasons(script, "jobs-failing jobs-lost");
    script.expectEqual("the jobs are lost when the hold ends", (await describe(script)).lost, 3);
  },
);

const keptAfterDelay = scenario(
  "queue-keeps-job-after-delay",
  "a delay that has ended still extends the hold, also on a restarted leader with a new coordinator",
  shape({ "retention.ms": "500" }),
  async (script) => {
    const queue = await ScriptedQueue.start(script, {
      [HOLD]: "8000",
      "share.retry.backoff.ms": "9000",
    });
    await script.wait(500);
    await addJobs(queue, "ab");
    const member = queue.member();
    await member.expectFetch("a job is locked", [0], 1);
    await member.acknowledge("release", 0);
    await script.wait(9_100);
    await member.expectFetch("the delay has ended", [0, 1]);
    await member.acknowledge("accept", 1);
    await script.stop(COORDINATOR);
    await script.stop(B);
    script.start(B);
    await script.untilIsr(A, B, C);
    await queue.failOver();
    await script.wait(1_500);
    const next = queue.member();
    await next.expectFetch("the job is still there", [0]);
    await next.acknowledge("accept", 0);
    await script.until("the finished job expires", () => script.log(B)?.at(0) === undefined);
  },
);

const heldOnFullDisk = scenario(
  "queue-stops-its-topic-before-a-full-disk",
  "the default retention removes no job, even on a full disk; the topic takes no writes while a follower's disk is nearly full",
  shape({}),
  async (script) => {
    const queue = await ScriptedQueue.start(script);
    await queue.member().expectFetch("the queue is empty", []);
    await addJobs(queue, "a");
    const write = async (): Promise<string> => {
      await script.wait(1_000);
      return await script.answer(script.send("c"));
    };
    const free = script.broker(B).node.disk.fill(400 * 1024 ** 2);
    script.setClocks(30 * 86_400_000);
    script.expectEqual("one small expired job stops nothing", await write(), "acknowledged");
    for (const key of "de") await queue.produce(`${key}=`.padEnd(600_000, "x"));
    script.setClocks(60 * 86_400_000);
    await script.until("writes stop", () => script.said(/takes no writes/).length > 0);
    script.expectEqual("the leader refuses the batch", await write(), "DISK_FULL");
    await untilReasons(script, "no-workers topic-growing");
    const freeRest = script.broker(B).node.disk.fill(100 * 1024 ** 2);
    await script.wait(12_000);
    for (const id of [A, B, C]) script.expect("a replica has the jobs", !!script.log(id)?.at(0));
    freeRest();
    await script.untilIsr(A, B, C);
    const member = queue.member();
    for (const offset of [0, 1, 2, 3]) {
      await member.expectFetch("the jobs are delivered", [offset], 1);
      await member.acknowledge("accept", offset);
    }
    script.expectEqual("writes resume once they are finished", await write(), "acknowledged");
    await script.until("the finished jobs expire", () => script.log(B)?.at(0) === undefined);
    free();
  },
);

const keptInTier = scenario(
  "queue-keeps-tiered-jobs",
  "unfinished jobs stay in the object store past retention.ms, and leave it when they are finished",
  shape(
    { "remote.storage.enable": "true", "retention.ms": "1000", "local.retention.ms": "100" },
    STORE_PROPERTIES,
  ),
  async (script) => {
    const queue = await ScriptedQueue.start(script);
    const log = new UploadedLog(script);
    await script.wait(500);
    await addJobs(queue, "abcd");
    await log.untilUploaded();
    await script.wait(3_000);
    script.expectEqual("the store has the first job", log.remote?.startOffset, 0);
    script.expect("the hold keeps no local copy", script.log(B)?.at(0) === undefined);
    await queue.failOver();
    const member = queue.member();
    await describe(script);
    await member.expectFetch("the next leader delivers it", [0], 1);
    await member.acknowledge("accept", 0);
    await script.until("only the finished job expires", () => log.remote?.startOffset === 1);
    script.expectEqual("no job is lost", (await describe(script)).lost, 0);
  },
);

const deleted = scenario(
  "queue-counts-deleted-jobs",
  "without workers, deleted jobs are counted once and durably, and markers and aborted records are not",
  shape({}),
  async (script) => {
    const queue = await ScriptedQueue.start(script, { "share.isolation.level": "read_committed" });
    await addJobs(queue, "ab");
    const member = queue.member();
    await member.expectFetch("both jobs are locked", [0, 1]);
    await member.acknowledge("accept", 1);
    await member.disconnect();
    const producer = await ScriptedTransactor.start(script, "ledger", { flow: 2 });
    await producer.send("aborted");
    await producer.abort();
    await producer.send("committed");
    await producer.commit();
    await untilMarked(script);
    await untilReasons(script, "no-workers");
    await deleteBefore(script, NONE);
    await script.until("the loss is logged", () => script.said(/lost unfinished jobs/).length > 0);
    script.expectEqual("two jobs are lost", await describe(script), {
      lost: 2,
      reasons: "jobs-lost",
    });
    await configure(script, TOPIC, "retention.bytes", "600");
    await addJobs(queue, "cd");
    await untilReasons(script, "no-workers near-retention jobs-lost");
    await addJobs(queue, "ef");
    await script.wait(500);
    await queue.failOver();
    await script.stop(COORDINATOR);
    await script.wait(500);
    const left = await queue.member().fetch();
    script.expect("retention.bytes is not held", left.length > 0 && left.length < 4);
    script.expectEqual(
      "every job is delivered or counted",
      (await describe(script, 6)).lost,
      6 - left.length,
    );
  },
);

const compacted = scenario(
  "queue-counts-compacted-jobs",
  "max.compaction.lag.ms overrides the hold, and only the jobs that are removed after the group began are counted",
  shape({ ...COMPACTED, "max.compaction.lag.ms": "300" }),
  async (script) => {
    const queue = await ScriptedQueue.start(script);
    await addJobs(queue, "aab");
    await script.wait(1_500);
    await queue.reset(0);
    script.expectEqual("an older hole is no loss", (await describe(script)).lost, 0);
    await addJobs(queue, "bccd");
    await script.wait(1_500);
    script.expectEqual("holes are counted without a worker", (await describe(script)).lost, 2);
    await queue.member().expectFetch("the other jobs are delivered", [1, 3, 5, 6]);
    script.expectEqual("the holes are not counted again", (await describe(script)).lost, 2);
  },
);

const letters = scenario(
  "queue-dead-letter-topic-heals",
  "a deleted dead-letter topic returns, takes jobs above its size limit, and says when it refuses",
  QUEUE_SHAPE,
  async (script) => {
    const queue = await ScriptedQueue.start(script);
    await configure(script, DEAD, "max.message.bytes", "400");
    await queue.produce("a=".padEnd(1_000, "x"), "b");
    const member = queue.member();
    await member.expectFetch("both jobs are locked", [0, 1]);
    script.cut([A], [6]);
    await member.acknowledge("reject", 0);
    await script.wait(5_000);
    await untilReasons(script, "dead-letters-refused");
    await ask(script, 1, "delete the topic", (api) =>
      api.controller("delete-topics", { topics: [{ name: DEAD }] }, TIMEOUT_MS),
    );
    await script.wait(100);
    script.join([A], [6]);
    await untilReasons(script, "");
    const records = wholeLogs(script.cluster, DEAD).flatMap(({ batches }) =>
      batches.flatMap(({ bytes }) => recordsOfBatch(bytes)),
    );
    script.expectEqual("the letter has its job", records[0]?.value?.length, 1_000);
  },
);

const stuck = scenario(
  "queue-says-why-it-is-stuck",
  "each cause of a stop is reported while it lasts, and no longer",
  QUEUE_SHAPE,
  async (script) => {
    const queue = await ScriptedQueue.start(script, {
      "share.isolation.level": "read_committed",
      "share.partition.max.record.locks": "100",
    });
    const member = queue.member();
    await member.expectFetch("the queue is empty", []);
    await untilReasons(script, "");
    await queue.produce(...Array.from({ length: 101 }, (_, at) => `m${at}`));
    await untilReasons(script, "no-workers");
    const join = (...subscribedTopicNames: string[]) =>
      ask(script, COORDINATOR, "join", (api) =>
        api.shareGroupHeartbeat({
          groupId,
          memberId: "worker",
          memberEpoch: 0,
          rackId: null,
          clientId: "",
          clientHost: "",
          subscribedTopicNames,
        }),
      );
    await join(TOPIC, "gone");
    await configure(script, groupId, "share.paused", "true");
    await untilReasons(script, "paused topic-missing");
    script.expectEqual("workers are told", (await join(TOPIC)).problems?.[0]?.reason, "paused");
    await configure(script, groupId, "share.paused", "false");
    const locked = await member.fetch();
    const producer = await ScriptedTransactor.start(script, "ledger", { flow: 2 });
    await producer.send("open");
    await untilReasons(script, "lock-limit open-transaction");
    await producer.abort();
    await member.acknowledge("accept", ...locked);
    await untilReasons(script, "");
    script.kill(B, C, 6, 7);
    await untilReasons(script, "coordinator-unavailable under-min-isr");
    script.kill(A);
    await untilReasons(script, "coordinator-unavailable partition-offline");
  },
);

export const QUEUE_OPERATION_SCENARIOS = [
  kept,
  keptAfterDelay,
  heldOnFullDisk,
  keptInTier,
  deleted,
  compacted,
  letters,
  stuck,
];

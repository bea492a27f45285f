/** Share groups: locks, the stored state and its fencing, dead letters, and a log that changes. */

import { OFFSETS_TOPIC } from "../../../../src/core/model/internal-topics.ts";
import { wholeLogs } from "../../observers/logs/whole-logs.ts";
import { type Script, scenario, TOPIC } from "../script/script.ts";
import {
  ask,
  COORDINATOR,
  DEAD_LETTER_LEADER,
  QUEUE_SHAPE,
  type QueueMember,
  ScriptedQueue,
} from "../script/scripted-queue.ts";
import { moveLeader, ScriptedTransactor, untilMarked } from "../script/scripted-transactions.ts";

const [CONTROLLER, A, B, C] = [1, 2, 3, 4];

const locks = scenario(
  "queue-locks",
  "a lock excludes other members, outlasts a stall of the leader, and ends with its connection",
  QUEUE_SHAPE,
  async (script) => {
    const queue = await ScriptedQueue.start(script, { "share.record.lock.duration.ms": "1000" });
    await queue.produce("m0", "m1");
    const [first, second] = [queue.member(), queue.member()];
    await first.expectFetch("one record is locked", [0], 1);
    await second.expectFetch("the rest of the batch goes to another member", [1]);
    await second.expectOutcome(second.send("accept", 0), "INVALID_RECORD_STATE");
    await second.disconnect();
    await first.expectFetch("the connection's record is released", [1]);
    script.pause(A);
    await script.wait(1_100);
    script.resume(A);
    await script.wait(50);
    await first.acknowledge("accept", 0, 1);
    queue.invariants.checkDrained();
  },
);

const nothingEarly = scenario(
  "queue-outcomes-wait-for-the-log",
  "no acknowledgement is confirmed, and no dead letter written, before the state is committed",
  QUEUE_SHAPE,
  async (script) => {
    const queue = await ScriptedQueue.start(script);
    await queue.produce("m0", "m1");
    const member = queue.member();
    await member.expectFetch("both records are locked", [0, 1]);
    script.cut([COORDINATOR], [6, 7]);
    const accepted = member.send("accept", 0);
    await script.wait(500);
    script.expectEqual(
      "the acceptance waits for the coordinator's replicas",
      accepted(),
      "waiting",
    );
    script.kill(COORDINATOR);
    await member.expectOutcome(accepted, "confirmed");
    await queue.failOver();
    await queue.member().expectFetch("the next coordinator has the acceptance", [1]);
  },
);

const deadLetters = scenario(
  "queue-dead-letters-across-leaders",
  "a dead letter follows its committed rejection, and a new leader writes it if the old one could not",
  QUEUE_SHAPE,
  async (script) => {
    const queue = await ScriptedQueue.start(script);
    await queue.produce("m0", "m1", "m2");
    const member = queue.member();
    await member.expectFetch("all records are locked", [0, 1, 2]);
    script.cut([A], [DEAD_LETTER_LEADER]);
    await member.acknowledge("reject", 0);
    script.cut([A], [COORDINATOR]);
    member.send("reject", 1);
    await script.wait(100);
    script.join([A], [DEAD_LETTER_LEADER]);
    await script.wait(500);
    script.expectEqual(
      "only the stored rejection has a letter",
      queue.invariants.deadLetters(0),
      [0],
    );
    await queue.failOver();
    const next = queue.member();
    await next.expectFetch("the unconfirmed rejection is lost", [1, 2]);
    await next.acknowledge("accept", 1);
    script.cut([script.leader], [DEAD_LETTER_LEADER]);
    await next.acknowledge("reject", 2);
    script.join([A], [COORDINATOR]);
    script.start(A);
    await script.untilIsr(A, B, C);
    await queue.failOver();
    await queue.member().expectFetch("nothing is left to deliver", []);
    queue.invariants.checkDrained();
  },
);

const defaultLetters = scenario(
  "queue-default-dead-letter-topic",
  "a queue that names no topic, or a compacted one, keeps its letters, also while a broker is down",
  QUEUE_SHAPE,
  async (script) => {
    const key = "errors.deadletterqueue.topic.name";
    const queue = await ScriptedQueue.start(script, { [key]: "" });
    const set = (resource: "group" | "topic", name: string, setting: string, value: string) => {
      const operations = [{ key: setting, value, operation: "set" as const }];
      const request = { resources: [{ resource, name, operations }], validateOnly: false };
      return ask(script, CONTROLLER, `set ${setting}`, (api) =>
        api.controller("alter-configs", request, 5_000),
      );
    };
    const lettersCount = () => wholeLogs(script.cluster, "__dead-letters.workers")[0]?.endOffset;
    await queue.produce("k=0", "k=1");
    await queue.failOver();
    const member = queue.member();
    await member.expectFetch("both records are locked", [0, 1]);
    await member.acknowledge("reject", 0);
    await script.until("the default topic has the letter", () => lettersCount() === 1);
    await set("topic", "orders.dead", "cleanup.policy", "compact");
    await set("group", "workers", key, "orders.dead");
    await script.wait(500);
    await member.acknowledge("reject", 1);
    await script.until("it also takes that of a compacted topic", () => lettersCount() === 2);
    queue.invariants.checkDrained();
  },
);

const replacedLeader = scenario(
  "queue-replaced-leader",
  "a write of the old leader that arrives after the new leader's read is refused",
  QUEUE_SHAPE,
  async (script) => {
    const queue = await ScriptedQueue.start(script);
    await queue.produce("m0");
    const old = queue.member();
    await old.expectFetch("the old leader delivers the record", [0]);
    script.cut([A], [CONTROLLER, B, C, COORDINATOR]);
    const accepted = old.send("accept", 0);
    await script.untilLeader(B);
    const next = queue.member();
    await next.expectFetch("the new leader delivers it too", [0]);
    script.join([A], [COORDINATOR]);
    await old.expectOutcome(accepted, "NOT_LEADER_OR_FOLLOWER");
    await next.acknowledge("reject", 0);
  },
);

const isolatedLeader = scenario(
  "queue-isolated-leader",
  "a leader that is cut off stops delivering records that its successor may have finished",
  QUEUE_SHAPE,
  async (script) => {
    const queue = await ScriptedQueue.start(script);
    await queue.produce("m0", "m1");
    const old = queue.member();
    await old.expectFetch("the old leader delivers one record", [0], 1);
    script.cut([A], [CONTROLLER, B, C, COORDINATOR]);
    await script.untilLeader(B);
    const next = queue.member();
    await next.expectFetch("the new leader delivers both", [0, 1]);
    await next.acknowledge("accept", 0, 1);
    await old.expectFetch("the old leader delivers no more", []);
  },
);

const firstStartOffset = scenario(
  "queue-starts-at-latest",
  "the latest offset is taken from a settled leader, and stored at once",
  QUEUE_SHAPE,
  async (script) => {
    const queue = await ScriptedQueue.start(script, { "share.auto.offset.reset": "latest" });
    // B has the record, and does not learn that it is committed.
    script.mute([A], [C]);
    const before = script.send("before the group");
    await script.wait(100);
    script.mute([A], [B]);
    script.unmute([A], [C]);
    script.expectEqual("the record is committed", await script.answer(before), "acknowledged");
    script.cut([B], [C]);
    await queue.failOver();
    const member = queue.member();
    await member.expectFetch("an unsettled leader delivers nothing", []);
    script.join([B], [A, C]);
    script.start(A);
    await script.untilAtRest();
    await member.expectFetch("the older record is not delivered", []);
    await queue.produce("after the group");
    await queue.failOver();
    await queue.member().expectFetch("the next leader does not skip the newer one", [1]);
  },
);

const reset = scenario(
  "queue-reset-under-a-window",
  "a reset of the offsets replaces the window that the leader has cached",
  QUEUE_SHAPE,
  async (script) => {
    const queue = await ScriptedQueue.start(script);
    await queue.produce("m0", "m1");
    const member = queue.member();
    await member.expectFetch("the first record is locked", [0], 1);
    await member.acknowledge("accept", 0);
    await member.disconnect();
    await queue.reset(0);
    await queue.member().expectFetch("the group starts again", [0, 1]);
  },
);

const poison = scenario(
  "queue-poisonous-record",
  "a record that kills its consumers becomes a dead letter, and its neighbours do not",
  QUEUE_SHAPE,
  async (script) => {
    const queue = await ScriptedQueue.start(script, { "share.delivery.count.limit": "7" });
    await queue.produce("m0", "poison", "m2");
    let crashesCount = 0;
    for (let workers = 0; workers < 10; workers++) {
      const member = queue.member();
      const offsets = await member.fetch();
      if (offsets.includes(1)) crashesCount++;
      if (offsets.length > 0 && !offsets.includes(1))
        await member.acknowledge("accept", ...offsets);
      await member.disconnect();
    }
    script.expectEqual("the dead letters", queue.invariants.deadLetters(0), [1]);
    script.expectEqual("each attempt was used", crashesCount, 7);
    queue.invariants.checkDrained();
  },
);

const readCommitted = scenario(
  "queue-read-committed",
  "by default a group gets no open or aborted record, and no marker",
  QUEUE_SHAPE,
  async (script) => {
    const queue = await ScriptedQueue.start(script);
    const producer = await ScriptedTransactor.start(script, "ledger", { flow: 2 });
    const member = queue.member();
    await producer.send("aborted");
    await member.expectFetch("an open transaction is not delivered", []);
    await producer.abort();
    await producer.send("committed");
    await producer.commit();
    await untilMarked(script);
    await member.expectFetch("only the committed record is", [2]);
  },
);

const logChanges = scenario(
  "queue-log-loses-records",
  "records that deletion or compaction has removed are skipped, not acquired",
  {
    ...QUEUE_SHAPE,
    configs: {
      "cleanup.policy": "compact,delete",
      "internal.segment.bytes": "300",
      "min.cleanable.dirty.ratio": "0",
    },
    properties: { ...QUEUE_SHAPE.properties, "log.cleaner.backoff.ms": "50" },
  },
  async (script) => {
    const queue = await ScriptedQueue.start(script, { "share.retention.hold.ms": "0" });
    await queue.produce("deleted=".padEnd(200, "x"));
    const member = queue.member();
    await member.expectFetch("the first record is locked", [0]);
    await member.acknowledge("release", 0);
    await queue.produce("a=1", "b=2", "b=3");
    for (const key of ["c", "d"]) await queue.produce(`${key}=`.padEnd(200, "x"));
    await script.until(
      "the batch is compacted",
      () => script.log(A)?.at(1)?.compacted !== undefined,
    );
    await ask(script, A, "delete records", (api) =>
      api.deleteRecords([{ topic: TOPIC, partition: 0, beforeOffset: 1 }], 5_000),
    );
    await member.expectFetch("the remaining records are delivered", [1, 3, 4, 5]);
  },
);

const retryDelay = scenario(
  "queue-retry-delay",
  "a retry is neither early nor lost when its member, its leader and its coordinator go",
  QUEUE_SHAPE,
  async (script) => {
    const delayMs = 30_000;
    const queue = await ScriptedQueue.start(script, { "share.retry.backoff.ms": `${delayMs}` });
    await queue.produce("m0", "m1");
    const first = queue.member();
    await first.expectFetch("one record is locked", [0], 1);
    const dueMs = script.world.nowMs + delayMs;
    await first.acknowledge("release", 0);
    await first.expectFetch("the next record passes the retry", [1]);
    await first.acknowledge("accept", 1);
    script.kill(COORDINATOR);
    await queue.failOver();
    const next = queue.member();
    const offsets = await awaitRetry(script, next, dueMs - script.world.nowMs);
    script.expectEqual("the retry is delivered", offsets, [0]);
    const earlyMs = dueMs - script.world.nowMs;
    script.expect("the retry is not early", earlyMs <= 0, `${earlyMs} ms early`);
    await next.acknowledge("accept", 0);
    queue.invariants.checkDrained();
  },
);

const retryClocks = scenario(
  "queue-retry-clocks",
  "a jump of the wall clock does not end a retry's delay, and a slow clock does not prolong it",
  QUEUE_SHAPE,
  async (script) => {
    const [delayMs, jumpMs] = [5_000, 600_000];
    const queue = await ScriptedQueue.start(script, { "share.retry.backoff.ms": `${delayMs}` });
    await queue.produce("m0");
    const first = queue.member();
    await first.expectFetch("the record is locked", [0]);
    const releasedMs = script.world.nowMs;
    await first.acknowledge("release", 0);
    script.setClocks(jumpMs);
    script.expectEqual("the retry comes", await awaitRetry(script, first, delayMs), [0]);
    const earlyMs = releasedMs + delayMs - script.world.nowMs;
    script.expect("the retry is not early", earlyMs <= 0, `${earlyMs} ms early`);

    // This due time is stored by the fast clock, and the next leader reads it by a correct one.
    await first.acknowledge("release", 0);
    script.setClocks(0);
    await script.wait(600);
    await queue.failOver();
    const next = queue.member();
    await next.expectFetch("the second delay holds", []);
    script.expectEqual("it ends in time", await awaitRetry(script, next, 2 * delayMs), [0]);
    await next.acknowledge("accept", 0);
    queue.invariants.checkDrained();
  },
);

const handover = scenario(
  "queue-handover",
  "a worker's newest lock outlives a slow handover and a shutdown, and a Kafka consumer's lock ends",
  QUEUE_SHAPE,
  async (script) => {
    const queue = await ScriptedQueue.start(script);
    queue.invariants.expectsHandovers = true;
    await queue.produce("m0", "m1", "m2");
    const worker = queue.worker();
    await queue.member().expectFetch("a Kafka consumer locks a record", [0], 1);
    await worker.expectFetch("the worker locks another", [1], 1);
    script.cut([A], [COORDINATOR]);
    await moveLeader(script, TOPIC, [B, C, A]);
    const other = queue.worker();
    await other.expectFetch("the new leader waits for the old one", []);
    script.join([A], [COORDINATOR]);
    await script.wait(600);
    await other.expectFetch("the Kafka consumer's record returns", [0], 1);

    // The broker that stops is also the coordinator, and is slow to reach the next one.
    await moveLeader(script, OFFSETS_TOPIC, [B, 6, 7]);
    await worker.follow();
    await worker.expectFetch("the worker locks one more", [2]);
    script.cut([B], [6, 7]);
    script.world.schedule(700, "join", () => script.join([B], [6, 7]));
    await script.stop(B);
    await script.untilLeader(C);
    await worker.follow();
    await worker.acknowledge("renew", 1, 2);
    await queue.worker().expectFetch("every record is still locked", []);
    await worker.acknowledge("accept", 1, 2);
  },
);

const workerAfterCrash = scenario(
  "queue-worker-after-a-crash",
  "a worker keeps its locks and repeats an outcome after its leader's crash, and dies with one job begun",
  QUEUE_SHAPE,
  async (script) => {
    const queue = await ScriptedQueue.start(script);
    await queue.produce("m0", "m1", "m2");
    const worker = queue.worker();
    await worker.expectFetch("one record is locked", [0], 1);
    worker.acknowledgementId = 1;
    await worker.acknowledge("accept", 0);
    await worker.expectFetch("the others are locked", [1, 2]);
    await script.wait(300);
    await queue.failOver();
    await worker.follow();
    await worker.acknowledge("accept", 0);
    worker.acknowledgementId = 2;
    await worker.expectOutcome(worker.send("accept", 0), "INVALID_RECORD_STATE");
    await worker.acknowledge("start", 1);
    const next = queue.worker();
    await next.expectFetch("the locks hold", []);
    await worker.disconnect();
    await next.expectFetch("they end with the worker", [1, 2]);
    await next.acknowledge("start", 1, 2);
    await next.disconnect();
    for (const later of [queue.worker(), queue.worker()]) {
      await later.expectFetch("suspects come together", [1, 2]);
      await later.acknowledge("start", 1, 2);
      await later.disconnect();
    }
    await queue.worker().expectFetch("a record that ran in four deaths comes alone", [1]);
  },
);

/** Fetches until a record comes, or until 2 s after a delay that begins now. */
async function awaitRetry(
  script: Script,
  member: QueueMember,
  delayMs: number,
): Promise<readonly number[]> {
  const untilMs = script.world.nowMs + delayMs + 2_000;
  let offsets: readonly number[] = [];
  while (offsets.length === 0 && script.world.nowMs < untilMs) offsets = await member.fetch();
  return offsets;
}

export const QUEUE_SCENARIOS = [
  locks,
  nothingEarly,
  deadLetters,
  defaultLetters,
  replacedLeader,
  isolatedLeader,
  firstStartOffset,
  reset,
  poison,
  readCommitted,
  logChanges,
  retryDelay,
  retryClocks,
  handover,
  workerAfterCrash,
];

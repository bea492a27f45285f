/** The transaction coordinator: decisions, fencing, repeated requests and failover. */
import { NONE } from "../../../../src/core/model/ids.ts";
import { type Script, scenario, TOPIC } from "../script/script.ts";
import {
  coordinatorOf,
  DEDICATED_COORDINATOR,
  expectCommitted,
  moveCoordinator,
  PARTITION,
  ScriptedTransactor,
  separateCoordinator,
  settle,
  TRANSACTIONAL,
  untilMarked,
} from "../script/scripted-transactions.ts";

const [LEADER, COORDINATOR] = [2, 5];
const FOLLOWERS = [6, 7];

async function killCoordinator(script: Script): Promise<void> {
  script.kill(COORDINATOR);
  await script.until(
    "another broker coordinates",
    () => ![COORDINATOR, NONE].includes(coordinatorOf(script)),
  );
}

export const decisionDiesWithItsCoordinator = scenario(
  "decision-dies-with-its-coordinator",
  "a commit that only the coordinator has sends no marker, so its successor can still abort",
  DEDICATED_COORDINATOR,
  async (script) => {
    const old = await separateCoordinator(script, "ledger", { flow: 2 });
    await old.send("aborted");
    script.cut([COORDINATOR], FOLLOWERS);
    const once = old.duplicateBroker("once", { patienceMs: 0 });
    const commit = once.raw.end(true);
    await script.wait(500);
    await killCoordinator(script);
    script.expect("the commit is not acknowledged", (await once.outcome("it", commit)) !== "ok");
    await ScriptedTransactor.start(script, "successor", { flow: 2, transactionalId: "ledger" });
    await expectCommitted(script, []);
  },
);

export const successorWritesTheMarkers = scenario(
  "successor-writes-the-markers",
  "a coordinator dies after a commit; its successor writes the markers and recognises the repeated EndTxn",
  DEDICATED_COORDINATOR,
  async (script) => {
    const producer = await separateCoordinator(script, "ledger", { flow: 2 });
    await producer.send("m1");
    const repeater = producer.duplicateBroker("repeater");
    script.pause(LEADER);
    await producer.commit();
    await killCoordinator(script);
    script.kill(LEADER);
    await repeater.commit();
    script.expectEqual("both get the same epoch", repeater.raw.identity, producer.raw.identity);
    await script.until("another broker leads", () => ![LEADER, NONE].includes(script.leader));
    await expectCommitted(script, ["m1"]);
  },
);

export const timeoutAfterFailover = scenario(
  "timeout-after-failover",
  "a new coordinator aborts a transaction that it inherits when its timeout is up",
  DEDICATED_COORDINATOR,
  async (script) => {
    const options = { flow: 1, transactionTimeoutMs: 5_000 } as const;
    const producer = await separateCoordinator(script, "ledger", options);
    await producer.send("aborted");
    await killCoordinator(script);
    await expectCommitted(script, []);
    const outcome = await producer.outcome("the commit", producer.raw.end(true));
    script.expectEqual("the producer is fenced", outcome, "PRODUCER_FENCED");
  },
);

export const nextTransactionWaits = scenario(
  "next-transaction-waits",
  "the next transaction's first request waits for the markers instead of being refused",
  DEDICATED_COORDINATOR,
  async (script) => {
    const producer = await separateCoordinator(script, "ledger", { flow: 1 });
    await producer.send("m1");
    script.mute([COORDINATOR], [LEADER]);
    await producer.commit();
    const once = producer.duplicateBroker("once", { patienceMs: 0 });
    const added = once.raw.add(PARTITION);
    await script.wait(300);
    script.unmute([COORDINATOR], [LEADER]);
    await once.must("the first attempt", added);
    await producer.send("aborted");
    await producer.abort();
    await expectCommitted(script, ["m1"]);
  },
);

export const lateEndTxn = scenario(
  "late-end-txn",
  "KAFKA-17754: in the flow of KIP-890, a late commit does not end the next transaction",
  TRANSACTIONAL,
  async (script) => {
    const producer = await ScriptedTransactor.start(script, "ledger", { flow: 2 });
    await producer.send("m1");
    const late = producer.duplicateBroker("late");
    await producer.commit();
    await producer.send("aborted");
    script.expectEqual(
      "it is fenced",
      await late.outcome("it", late.raw.end(true)),
      "PRODUCER_FENCED",
    );
    await producer.abort();
    await expectCommitted(script, ["m1"]);
  },
);

export const endTxnOfAClosedConnection = scenario(
  "end-txn-of-a-closed-connection",
  "KAFKA-17754: an EndTxn that still waits when its connection closes is dropped",
  TRANSACTIONAL,
  async (script) => {
    const producer = await ScriptedTransactor.start(script, "ledger", { flow: 1 });
    await producer.send("aborted");
    const { identity, link } = producer.raw;
    const connection = link.connection(coordinatorOf(script));
    // A JoinGroup or a Fetch can hold a connection's queue. This one waits for a topic.
    const topics = [
      { name: "slow", numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] },
    ];
    script.pause(1);
    connection.sendOneWay("CreateTopics", 5, { topics, timeoutMs: 500, validateOnly: false });
    connection.sendOneWay("EndTxn", 3, { transactionalId: "ledger", ...identity, committed: true });
    await script.wait(100);
    connection.close();
    await script.wait(100);
    script.resume(1);
    await script.wait(1_000);
    await producer.abort();
    await expectCommitted(script, []);
  },
);

export const abortOfNothing = scenario(
  "abort-of-nothing",
  "in the flow of KIP-890, an abort before any write raises the epoch, which fences that write",
  TRANSACTIONAL,
  async (script) => {
    const producer = await ScriptedTransactor.start(script, "ledger", { flow: 2 });
    const late = producer.duplicateBroker("late");
    await producer.abort();
    const outcome = await late.outcome("the late batch", late.produce(["late"]));
    script.expectEqual("it is fenced", outcome, "INVALID_PRODUCER_EPOCH");
    await producer.send("m1");
    await producer.commit();
    await expectCommitted(script, ["m1"]);
  },
);

export const zombieOfAnExpiredId = scenario(
  "zombie-of-an-expired-id",
  "after an id has expired, its last producer continues and a replaced one stays fenced",
  {
    ...TRANSACTIONAL,
    properties: {
      ...TRANSACTIONAL.properties,
      "transactional.id.expiration.ms": "1000",
      "transaction.remove.expired.transaction.cleanup.interval.ms": "500",
    },
  },
  async (script) => {
    const options = { flow: 1, transactionalId: "ledger" } as const;
    const zombie = await ScriptedTransactor.start(script, "zombie", options);
    await script.wait(2_000);
    const producer = await ScriptedTransactor.start(script, "successor", options);
    await script.wait(2_000);
    const recovery = await zombie.outcome("its recovery", zombie.raw.init(true));
    script.expectEqual("the zombie is fenced", recovery, "PRODUCER_FENCED");
    await producer.send("m1");
    await producer.commit();
    await expectCommitted(script, ["m1"]);
  },
);

export const zombieProducer = scenario(
  "zombie-producer",
  "a new producer aborts its predecessor's transaction, and the predecessor cannot come back",
  TRANSACTIONAL,
  async (script) => {
    const zombie = await ScriptedTransactor.start(script, "zombie", {
      flow: 1,
      transactionalId: "ledger",
    });
    await zombie.send("aborted");
    const producer = await ScriptedTransactor.start(script, "ledger", { flow: 1 });
    const outcomes = [
      await zombie.outcome("its batch", zombie.produce(["late"])),
      await zombie.outcome("its commit", zombie.raw.end(true)),
      await zombie.outcome("its recovery", zombie.raw.init(true)),
    ];
    script.expectEqual("it is fenced", outcomes, [
      "INVALID_PRODUCER_EPOCH",
      "PRODUCER_FENCED",
      "PRODUCER_FENCED",
    ]);
    await producer.send("m1");
    await producer.commit();
    await expectCommitted(script, ["m1"]);
  },
);

export const epochsRunOut = scenario(
  "epochs-run-out",
  "a producer whose epochs run out gets a new producer id with a commit",
  {
    ...TRANSACTIONAL,
    properties: {
      ...TRANSACTIONAL.properties,
      "internal.transaction.first.producer.epoch": "32765",
    },
  },
  async (script) => {
    const producer = await ScriptedTransactor.start(script, "ledger", { flow: 2 });
    const { producerId } = producer.raw.identity;
    const values = ["m1", "m2", "m3", "m4"];
    for (const value of values) {
      await producer.send(value);
      await producer.commit();
    }
    script.expect("it has a new id", producer.raw.identity.producerId !== producerId);
    await expectCommitted(script, values);
  },
);

export const transactionOfADeletedTopic = scenario(
  "transaction-of-a-deleted-topic",
  "a transaction completes although its topic was deleted, and the recreated topic gets no marker",
  TRANSACTIONAL,
  async (script) => {
    const producer = await ScriptedTransactor.start(script, "ledger", { flow: 2 });
    await producer.send("deleted");
    const deleted = script.clients.call(1, "delete the topic", (api) =>
      api.controller("delete-topics", { topics: [{ name: TOPIC }] }, 5_000),
    );
    await script.until("the topic is deleted", () => deleted.settled);
    await script.createTopic({ "min.insync.replicas": "2" });
    await script.untilAtRest();
    await producer.commit();
    await untilMarked(script);
    script.expectEqual("the new topic is empty", script.logEnd(script.leader), 0);
    await settle(script, "the client learns of it", producer.raw.link.refresh([TOPIC]));
    await producer.send("m1");
    await producer.commit();
    await expectCommitted(script, ["m1"]);
  },
);

export const oldCoordinatorSeesARepeat = scenario(
  "old-coordinator-sees-a-repeat",
  "a replaced coordinator takes a classic commit for a repeat of the last one, and must not acknowledge it",
  DEDICATED_COORDINATOR,
  async (script) => {
    const producer = await separateCoordinator(script, "ledger", { flow: 1 });
    await producer.send("m1");
    await producer.commit();
    await script.wait(500);
    script.mute([1], [COORDINATOR]);
    await moveCoordinator(script, FOLLOWERS);
    const current = producer.duplicateBroker("current", { bootstrapServers: ["broker-1:9092"] });
    await current.must("AddPartitionsToTxn", current.raw.add(PARTITION));
    await current.must("the send", current.produce(["aborted"], 1));
    const misled = producer.duplicateBroker("misled", {
      bootstrapServers: ["broker-5:9092"],
      patienceMs: 0,
    });
    script.expect(
      "it gets no success",
      (await misled.outcome("it", misled.raw.end(true))) !== "ok",
    );
    script.unmute([1], [COORDINATOR]);
    await current.abort();
    await expectCommitted(script, ["m1"]);
  },
);

export const repeatedRecoveryAfterFailover = scenario(
  "repeated-recovery-after-failover",
  "KIP-360: an InitProducerId whose answer was lost is repeated at the next coordinator, and is not fenced",
  DEDICATED_COORDINATOR,
  async (script) => {
    const producer = await separateCoordinator(script, "ledger", { flow: 1 });
    await producer.send("aborted");
    const unheard = producer.duplicateBroker("unheard");
    await unheard.must("the first attempt", unheard.raw.init(true));
    await killCoordinator(script);
    await producer.must("the second attempt", producer.raw.init(true));
    script.expectEqual("both get the same epoch", producer.raw.identity, unheard.raw.identity);
    await producer.send("m1");
    await producer.commit();
    await expectCommitted(script, ["m1"]);
  },
);

export const operatorAborts = scenario(
  "operator-aborts",
  "an operator's abort frees the partition, and the producer can no longer commit that transaction",
  TRANSACTIONAL,
  async (script) => {
    const producer = await ScriptedTransactor.start(script, "ledger", { flow: 1 });
    await producer.send("aborted");
    await script.produce("plain");
    script.clients.call(coordinatorOf(script), "abort", (api) => api.abortTransaction("ledger"));
    await expectCommitted(script, ["plain"]);
    const outcome = await producer.outcome("the next batch", producer.produce(["late"]));
    script.expectEqual("the producer is fenced", outcome, "INVALID_PRODUCER_EPOCH");
    script.expect(
      "its commit fails",
      (await producer.outcome("it", producer.raw.end(true))) !== "ok",
    );
  },
);

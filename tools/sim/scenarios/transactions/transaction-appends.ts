/** Transactions at a partition's leader: sequences, permission to append, and markers. */
import { scenario, TOPIC } from "../script/script.ts";
import {
  DEDICATED_COORDINATOR,
  expectCommitted,
  moveCoordinator,
  moveLeader,
  PARTITION,
  ScriptedTransactor,
  separateCoordinator,
  TRANSACTIONAL,
  untilMarked,
} from "../script/scripted-transactions.ts";

const [CONTROLLER, LEADER, B, C, COORDINATOR] = [1, 2, 3, 4, 5];
const ONLY_CONTROLLER = { bootstrapServers: ["broker-1:9092"] };

export const sequencesAcrossTransactions = scenario(
  "sequences-across-transactions",
  "in the classic flow sequences continue past markers, and a reused one is refused, not acknowledged",
  TRANSACTIONAL,
  async (script) => {
    const producer = await ScriptedTransactor.start(script, "ledger", { flow: 1 });
    const values = Array.from({ length: 7 }, (_, index) => `m${index}`);
    for (const value of values) {
      await producer.send(value);
      await producer.commit();
    }
    await producer.must("AddPartitionsToTxn", producer.raw.add(PARTITION));
    const outcome = await producer.outcome("sequence 0", producer.produce(["reused"], 0));
    script.expectEqual("it is refused", outcome, "OUT_OF_ORDER_SEQUENCE_NUMBER");
    await producer.abort();
    await expectCommitted(script, values);
  },
);

export const openTransactionOutlivesExpiry = scenario(
  "open-transaction-outlives-expiry",
  "a producer with an open transaction does not expire, however many others do",
  { ...TRANSACTIONAL, overrides: { producerIdExpirationMs: 500, retentionCheckIntervalMs: 200 } },
  async (script) => {
    const producer = await ScriptedTransactor.start(script, "ledger", { flow: 2 });
    await producer.send("aborted");
    const others = Array.from({ length: 40 }, (_, index) => `plain ${index}`);
    await script.produce(...others);
    await script.wait(2_000);
    script.expectEqual("nothing is stable", (await script.read()).values, []);
    await producer.abort();
    await expectCommitted(script, others);
  },
);

export const produceAfterAbort = scenario(
  "produce-after-abort",
  "KAFKA-14402: a batch that arrives after its transaction's abort opens no hanging transaction",
  TRANSACTIONAL,
  async (script) => {
    const producer = await ScriptedTransactor.start(script, "ledger", { flow: 1 });
    await producer.must("AddPartitionsToTxn", producer.raw.add(PARTITION));
    await producer.abort();
    await script.wait(200);
    const outcome = await producer.outcome("the late batch", producer.produce(["late"]));
    script.expect("it is refused", outcome !== "ok");
    await script.produce("plain");
    await expectCommitted(script, ["plain"]);
  },
);

export const markerOvertakesPermission = scenario(
  "marker-overtakes-permission",
  "a marker that arrives while a batch waits for its coordinator refuses that batch",
  DEDICATED_COORDINATOR,
  async (script) => {
    const producer = await separateCoordinator(script, "ledger", { flow: 1 });
    await producer.must("AddPartitionsToTxn", producer.raw.add(PARTITION));
    script.mute([COORDINATOR], [LEADER]);
    const late = producer.duplicateBroker("late", { patienceMs: 0, requestTimeoutMs: 10_000 });
    const waiting = late.produce(["late"]);
    await script.wait(100);
    await moveCoordinator(script, [6, 5, 7]);
    await producer.abort();
    await script.until("the marker is written", () => script.logEnd(LEADER) === 1);
    script.unmute([COORDINATOR], [LEADER]);
    script.expectEqual(
      "the batch is refused",
      await late.outcome("it", waiting),
      "INVALID_TXN_STATE",
    );
    await expectCommitted(script, []);
  },
);

export const permissionOfOldCoordinator = scenario(
  "permission-of-old-coordinator",
  "a replaced coordinator still permits a batch whose transaction its successor has aborted",
  DEDICATED_COORDINATOR,
  async (script) => {
    const producer = await separateCoordinator(script, "ledger", { flow: 1 });
    await producer.must("AddPartitionsToTxn", producer.raw.add(PARTITION));
    script.mute([CONTROLLER], [LEADER, COORDINATOR]);
    await moveCoordinator(script, [6, 7]);
    await producer.duplicateBroker("aborter", ONLY_CONTROLLER).abort();
    await script.until("the marker is written", () => script.logEnd(LEADER) === 1);
    const late = producer.duplicateBroker("late", { ...ONLY_CONTROLLER, patienceMs: 0 });
    const outcome = await late.outcome("the late batch", late.produce(["late"]));
    script.expectEqual("it is refused", outcome, "NOT_ENOUGH_REPLICAS");
    script.unmute([CONTROLLER], [LEADER, COORDINATOR]);
    await script.untilAtRest();
    await expectCommitted(script, []);
  },
);

export const unreachableCoordinator = scenario(
  "unreachable-coordinator",
  "a batch whose coordinator is unreachable gets a retriable error, and delays no other producer",
  DEDICATED_COORDINATOR,
  async (script) => {
    const producer = await separateCoordinator(script, "ledger", { flow: 2 });
    script.cut([LEADER], [COORDINATOR]);
    const once = producer.duplicateBroker("once", { patienceMs: 0, requestTimeoutMs: 20_000 });
    const waiting = once.produce(["m1"]);
    await script.wait(100);
    await script.deliver(script.clients.prepare("plain"), 200);
    script.expectEqual(
      "it may retry",
      await once.outcome("the batch", waiting),
      "NOT_ENOUGH_REPLICAS",
    );
    script.join([LEADER], [COORDINATOR]);
    await producer.send("m1");
    await producer.commit();
    await expectCommitted(script, ["plain", "m1"]);
  },
);

export const markerDiesWithItsLeader = scenario(
  "marker-dies-with-its-leader",
  "a marker that only the leader has makes nothing stable, and the next leader gets it again",
  DEDICATED_COORDINATOR,
  async (script) => {
    const producer = await separateCoordinator(script, "ledger", { flow: 2 });
    await producer.send("m1");
    script.cut([LEADER], [B, C]);
    await producer.commit();
    await script.until("the leader has the marker", () => script.logEnd(LEADER) === 2);
    script.expectEqual("nothing is stable", (await script.read()).values, []);
    await script.wait(100);
    script.kill(LEADER);
    await script.until("another broker leads", () => script.leader === B || script.leader === C);
    await expectCommitted(script, ["m1"]);
  },
);

export const markerOfOldCoordinator = scenario(
  "marker-of-old-coordinator",
  "a replaced coordinator's commit marker arrives during the producer's next transaction",
  DEDICATED_COORDINATOR,
  async (script) => {
    const producer = await separateCoordinator(script, "ledger", { flow: 1 });
    await producer.send("m1");
    script.mute([COORDINATOR], [LEADER]);
    await producer.commit();
    await script.wait(50);
    await moveCoordinator(script, [6, 5, 7]);
    await untilMarked(script);
    await producer.send("aborted");
    script.unmute([COORDINATOR], [LEADER]);
    await script.wait(500);
    await producer.abort();
    await expectCommitted(script, ["m1"]);
  },
);

export const forgottenClassicProducer = scenario(
  "forgotten-classic-producer",
  "a classic producer that the partition has forgotten continues at any sequence, and an overtaken batch is refused",
  { ...TRANSACTIONAL, overrides: { producerIdExpirationMs: 500, retentionCheckIntervalMs: 200 } },
  async (script) => {
    const producer = await ScriptedTransactor.start(script, "ledger", { flow: 1 });
    await producer.send("m1");
    await producer.commit();
    await untilMarked(script);
    const others = Array.from({ length: 40 }, (_, index) => `plain ${index}`);
    await script.produce(...others);
    await script.wait(2_000);
    await producer.must("AddPartitionsToTxn", producer.raw.add(PARTITION));
    await producer.must("sequence 2", producer.produce(["second"], 2));
    const outcome = await producer.outcome("sequence 1", producer.produce(["first"], 1));
    script.expectEqual("it is refused", outcome, "OUT_OF_ORDER_SEQUENCE_NUMBER");
    await producer.abort();
    await expectCommitted(script, ["m1", ...others]);
  },
);

export const markerOfAnEarlierLeaderEpoch = scenario(
  "marker-of-an-earlier-leader-epoch",
  "a delayed commit marker reaches a broker that leads again, during the producer's next transaction",
  DEDICATED_COORDINATOR,
  async (script) => {
    const producer = await separateCoordinator(script, "ledger", { flow: 1 });
    await producer.send("m1");
    script.mute([COORDINATOR], [LEADER]);
    await producer.commit();
    await script.wait(50);
    await moveLeader(script, TOPIC, [B, LEADER, C]);
    await untilMarked(script);
    await producer.send("aborted");
    await moveLeader(script, TOPIC, [LEADER, B, C]);
    script.unmute([COORDINATOR], [LEADER]);
    await script.wait(500);
    await producer.abort();
    await expectCommitted(script, ["m1"]);
  },
);

export const rebuiltReplicaInheritsATransaction = scenario(
  "rebuilt-replica-inherits-a-transaction",
  "a replica that is rebuilt after an open transaction's first batch was deleted can lead and continue it",
  DEDICATED_COORDINATOR,
  async (script) => {
    const producer = await separateCoordinator(script, "ledger", { flow: 2 });
    await producer.send("deleted");
    const deleted = script.clients.call(LEADER, "delete records", (api) =>
      api.deleteRecords([{ ...PARTITION, beforeOffset: -1 }], 5_000),
    );
    await script.until("the batch is deleted", () => deleted.settled);
    script.kill(B);
    script.wipe(B);
    await script.untilIsr(LEADER, C);
    script.start(B);
    await script.untilAtRest();
    await moveLeader(script, TOPIC, [B, LEADER, C]);
    await producer.send("aborted");
    await producer.abort();
    await script.produce("plain");
    await untilMarked(script);
    script.expectEqual("the abort holds", await script.everything(), ["plain"]);
  },
);

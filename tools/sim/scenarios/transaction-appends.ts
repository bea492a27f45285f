/** Transactions at a partition's leader: sequences, permission to append, and markers. */
import { scenario, TOPIC } from "./story.ts";
import {
  COORDINATOR_ASIDE,
  expectCommitted,
  moveCoordinator,
  moveLeader,
  PARTITION,
  StoryTransactor,
  separateCoordinator,
  TRANSACTIONAL,
  untilMarked,
} from "./story-transactions.ts";

const [CONTROLLER, LEADER, B, C, COORDINATOR] = [1, 2, 3, 4, 5];
const ONLY_CONTROLLER = { bootstrapServers: ["broker-1:9092"] };

export const sequencesAcrossTransactions = scenario(
  "sequences-across-transactions",
  "in the classic flow sequences continue past markers, and a reused one is refused, not acknowledged",
  TRANSACTIONAL,
  async (story) => {
    const producer = await StoryTransactor.start(story, "ledger", { flow: 1 });
    const values = Array.from({ length: 7 }, (_, index) => `m${index}`);
    for (const value of values) {
      await producer.send(value);
      await producer.commit();
    }
    await producer.must("AddPartitionsToTxn", producer.raw.add(PARTITION));
    const outcome = await producer.outcome("sequence 0", producer.produce(["reused"], 0));
    story.expectEqual("it is refused", outcome, "OUT_OF_ORDER_SEQUENCE_NUMBER");
    await producer.abort();
    await expectCommitted(story, values);
  },
);

export const openTransactionOutlivesExpiry = scenario(
  "open-transaction-outlives-expiry",
  "a producer with an open transaction does not expire, however many others do",
  { ...TRANSACTIONAL, overrides: { producerIdExpirationMs: 500, retentionCheckIntervalMs: 200 } },
  async (story) => {
    const producer = await StoryTransactor.start(story, "ledger", { flow: 2 });
    await producer.send("aborted");
    const others = Array.from({ length: 40 }, (_, index) => `plain ${index}`);
    await story.produce(...others);
    await story.wait(2_000);
    story.expectEqual("nothing is stable", (await story.read()).values, []);
    await producer.abort();
    await expectCommitted(story, others);
  },
);

export const produceAfterAbort = scenario(
  "produce-after-abort",
  "KAFKA-14402: a batch that arrives after its transaction's abort opens no hanging transaction",
  TRANSACTIONAL,
  async (story) => {
    const producer = await StoryTransactor.start(story, "ledger", { flow: 1 });
    await producer.must("AddPartitionsToTxn", producer.raw.add(PARTITION));
    await producer.abort();
    await story.wait(200);
    const outcome = await producer.outcome("the late batch", producer.produce(["late"]));
    story.expect("it is refused", outcome !== "ok");
    await story.produce("plain");
    await expectCommitted(story, ["plain"]);
  },
);

export const markerOvertakesPermission = scenario(
  "marker-overtakes-permission",
  "a marker that arrives while a batch waits for its coordinator refuses that batch",
  COORDINATOR_ASIDE,
  async (story) => {
    const producer = await separateCoordinator(story, "ledger", { flow: 1 });
    await producer.must("AddPartitionsToTxn", producer.raw.add(PARTITION));
    story.mute([COORDINATOR], [LEADER]);
    const late = producer.twin("late", { patienceMs: 0, requestTimeoutMs: 10_000 });
    const waiting = late.produce(["late"]);
    await story.wait(100);
    await moveCoordinator(story, [6, 5, 7]);
    await producer.abort();
    await story.until("the marker is written", () => story.logEnd(LEADER) === 1);
    story.unmute([COORDINATOR], [LEADER]);
    story.expectEqual(
      "the batch is refused",
      await late.outcome("it", waiting),
      "INVALID_TXN_STATE",
    );
    await expectCommitted(story, []);
  },
);

export const permissionOfOldCoordinator = scenario(
  "permission-of-old-coordinator",
  "a replaced coordinator still permits a batch whose transaction its successor has aborted",
  COORDINATOR_ASIDE,
  async (story) => {
    const producer = await separateCoordinator(story, "ledger", { flow: 1 });
    await producer.must("AddPartitionsToTxn", producer.raw.add(PARTITION));
    story.mute([CONTROLLER], [LEADER, COORDINATOR]);
    await moveCoordinator(story, [6, 7]);
    await producer.twin("aborter", ONLY_CONTROLLER).abort();
    await story.until("the marker is written", () => story.logEnd(LEADER) === 1);
    const late = producer.twin("late", { ...ONLY_CONTROLLER, patienceMs: 0 });
    const outcome = await late.outcome("the late batch", late.produce(["late"]));
    story.expectEqual("it is refused", outcome, "NOT_ENOUGH_REPLICAS");
    story.unmute([CONTROLLER], [LEADER, COORDINATOR]);
    await story.untilAtRest();
    await expectCommitted(story, []);
  },
);

export const unreachableCoordinator = scenario(
  "unreachable-coordinator",
  "a batch whose coordinator is unreachable gets a retriable error, and delays no other producer",
  COORDINATOR_ASIDE,
  async (story) => {
    const producer = await separateCoordinator(story, "ledger", { flow: 2 });
    story.cut([LEADER], [COORDINATOR]);
    const once = producer.twin("once", { patienceMs: 0, requestTimeoutMs: 20_000 });
    const waiting = once.produce(["m1"]);
    await story.wait(100);
    await story.deliver(story.clients.prepare("plain"), 200);
    story.expectEqual(
      "it may retry",
      await once.outcome("the batch", waiting),
      "NOT_ENOUGH_REPLICAS",
    );
    story.join([LEADER], [COORDINATOR]);
    await producer.send("m1");
    await producer.commit();
    await expectCommitted(story, ["plain", "m1"]);
  },
);

export const markerDiesWithItsLeader = scenario(
  "marker-dies-with-its-leader",
  "a marker that only the leader has makes nothing stable, and the next leader gets it again",
  COORDINATOR_ASIDE,
  async (story) => {
    const producer = await separateCoordinator(story, "ledger", { flow: 2 });
    await producer.send("m1");
    story.cut([LEADER], [B, C]);
    await producer.commit();
    await story.until("the leader has the marker", () => story.logEnd(LEADER) === 2);
    story.expectEqual("nothing is stable", (await story.read()).values, []);
    await story.wait(100);
    story.kill(LEADER);
    await story.until("another broker leads", () => story.leader === B || story.leader === C);
    await expectCommitted(story, ["m1"]);
  },
);

export const markerOfOldCoordinator = scenario(
  "marker-of-old-coordinator",
  "a replaced coordinator's commit marker arrives during the producer's next transaction",
  COORDINATOR_ASIDE,
  async (story) => {
    const producer = await separateCoordinator(story, "ledger", { flow: 1 });
    await producer.send("m1");
    story.mute([COORDINATOR], [LEADER]);
    await producer.commit();
    await story.wait(50);
    await moveCoordinator(story, [6, 5, 7]);
    await untilMarked(story);
    await producer.send("aborted");
    story.unmute([COORDINATOR], [LEADER]);
    await story.wait(500);
    await producer.abort();
    await expectCommitted(story, ["m1"]);
  },
);

export const forgottenClassicProducer = scenario(
  "forgotten-classic-producer",
  "a classic producer that the partition has forgotten continues at any sequence, and an overtaken batch is refused",
  { ...TRANSACTIONAL, overrides: { producerIdExpirationMs: 500, retentionCheckIntervalMs: 200 } },
  async (story) => {
    const producer = await StoryTransactor.start(story, "ledger", { flow: 1 });
    await producer.send("m1");
    await producer.commit();
    await untilMarked(story);
    const others = Array.from({ length: 40 }, (_, index) => `plain ${index}`);
    await story.produce(...others);
    await story.wait(2_000);
    await producer.must("AddPartitionsToTxn", producer.raw.add(PARTITION));
    await producer.must("sequence 2", producer.produce(["second"], 2));
    const outcome = await producer.outcome("sequence 1", producer.produce(["first"], 1));
    story.expectEqual("it is refused", outcome, "OUT_OF_ORDER_SEQUENCE_NUMBER");
    await producer.abort();
    await expectCommitted(story, ["m1", ...others]);
  },
);

export const markerOfAnEarlierLeaderEpoch = scenario(
  "marker-of-an-earlier-leader-epoch",
  "a delayed commit marker reaches a broker that leads again, during the producer's next transaction",
  COORDINATOR_ASIDE,
  async (story) => {
    const producer = await separateCoordinator(story, "ledger", { flow: 1 });
    await producer.send("m1");
    story.mute([COORDINATOR], [LEADER]);
    await producer.commit();
    await story.wait(50);
    await moveLeader(story, TOPIC, [B, LEADER, C]);
    await untilMarked(story);
    await producer.send("aborted");
    await moveLeader(story, TOPIC, [LEADER, B, C]);
    story.unmute([COORDINATOR], [LEADER]);
    await story.wait(500);
    await producer.abort();
    await expectCommitted(story, ["m1"]);
  },
);

export const rebuiltReplicaInheritsATransaction = scenario(
  "rebuilt-replica-inherits-a-transaction",
  "a replica that is rebuilt after an open transaction's first batch was deleted can lead and continue it",
  COORDINATOR_ASIDE,
  async (story) => {
    const producer = await separateCoordinator(story, "ledger", { flow: 2 });
    await producer.send("deleted");
    const deleted = story.clients.call(LEADER, "delete records", (api) =>
      api.deleteRecords([{ ...PARTITION, beforeOffset: -1 }], 5_000),
    );
    await story.until("the batch is deleted", () => deleted.settled);
    story.kill(B);
    story.wipe(B);
    await story.untilIsr(LEADER, C);
    story.start(B);
    await story.untilAtRest();
    await moveLeader(story, TOPIC, [B, LEADER, C]);
    await producer.send("aborted");
    await producer.abort();
    await story.produce("plain");
    await untilMarked(story);
    story.expectEqual("the abort holds", await story.everything(), ["plain"]);
  },
);

/** The transaction coordinator: decisions, fencing, repeated requests and failover. */
import { NONE } from "../../../src/model/ids.ts";
import { type Story, scenario, TOPIC } from "./story.ts";
import {
  COORDINATOR_ASIDE,
  coordinatorOf,
  expectCommitted,
  moveCoordinator,
  PARTITION,
  StoryTransactor,
  separateCoordinator,
  settle,
  TRANSACTIONAL,
  untilMarked,
} from "./story-transactions.ts";

const [LEADER, COORDINATOR] = [2, 5];
const FOLLOWERS = [6, 7];

async function killCoordinator(story: Story): Promise<void> {
  story.kill(COORDINATOR);
  await story.until(
    "another broker coordinates",
    () => ![COORDINATOR, NONE].includes(coordinatorOf(story)),
  );
}

export const decisionDiesWithItsCoordinator = scenario(
  "decision-dies-with-its-coordinator",
  "a commit that only the coordinator has sends no marker, so its successor can still abort",
  COORDINATOR_ASIDE,
  async (story) => {
    const old = await separateCoordinator(story, "ledger", { flow: 2 });
    await old.send("aborted");
    story.cut([COORDINATOR], FOLLOWERS);
    const once = old.twin("once", { patienceMs: 0 });
    const commit = once.raw.end(true);
    await story.wait(500);
    await killCoordinator(story);
    story.expect("the commit is not acknowledged", (await once.outcome("it", commit)) !== "ok");
    await StoryTransactor.start(story, "successor", { flow: 2, transactionalId: "ledger" });
    await expectCommitted(story, []);
  },
);

export const successorWritesTheMarkers = scenario(
  "successor-writes-the-markers",
  "a coordinator dies after a commit; its successor writes the markers and recognises the repeated EndTxn",
  COORDINATOR_ASIDE,
  async (story) => {
    const producer = await separateCoordinator(story, "ledger", { flow: 2 });
    await producer.send("m1");
    const repeater = producer.twin("repeater");
    story.pause(LEADER);
    await producer.commit();
    await killCoordinator(story);
    story.kill(LEADER);
    await repeater.commit();
    story.expectEqual("both get the same epoch", repeater.raw.identity, producer.raw.identity);
    await story.until("another broker leads", () => ![LEADER, NONE].includes(story.leader));
    await expectCommitted(story, ["m1"]);
  },
);

export const timeoutAfterFailover = scenario(
  "timeout-after-failover",
  "a new coordinator aborts a transaction that it inherits when its timeout is up",
  COORDINATOR_ASIDE,
  async (story) => {
    const options = { flow: 1, transactionTimeoutMs: 5_000 } as const;
    const producer = await separateCoordinator(story, "ledger", options);
    await producer.send("aborted");
    await killCoordinator(story);
    await expectCommitted(story, []);
    const outcome = await producer.outcome("the commit", producer.raw.end(true));
    story.expectEqual("the producer is fenced", outcome, "PRODUCER_FENCED");
  },
);

export const nextTransactionWaits = scenario(
  "next-transaction-waits",
  "the next transaction's first request waits for the markers instead of being refused",
  COORDINATOR_ASIDE,
  async (story) => {
    const producer = await separateCoordinator(story, "ledger", { flow: 1 });
    await producer.send("m1");
    story.mute([COORDINATOR], [LEADER]);
    await producer.commit();
    const once = producer.twin("once", { patienceMs: 0 });
    const added = once.raw.add(PARTITION);
    await story.wait(300);
    story.unmute([COORDINATOR], [LEADER]);
    await once.must("the first attempt", added);
    await producer.send("aborted");
    await producer.abort();
    await expectCommitted(story, ["m1"]);
  },
);

export const lateEndTxn = scenario(
  "late-end-txn",
  "KAFKA-17754: in the flow of KIP-890, a late commit does not end the next transaction",
  TRANSACTIONAL,
  async (story) => {
    const producer = await StoryTransactor.start(story, "ledger", { flow: 2 });
    await producer.send("m1");
    const late = producer.twin("late");
    await producer.commit();
    await producer.send("aborted");
    story.expectEqual(
      "it is fenced",
      await late.outcome("it", late.raw.end(true)),
      "PRODUCER_FENCED",
    );
    await producer.abort();
    await expectCommitted(story, ["m1"]);
  },
);

export const endTxnOfAClosedConnection = scenario(
  "end-txn-of-a-closed-connection",
  "KAFKA-17754: an EndTxn that still waits when its connection closes is dropped",
  TRANSACTIONAL,
  async (story) => {
    const producer = await StoryTransactor.start(story, "ledger", { flow: 1 });
    await producer.send("aborted");
    const { identity, link } = producer.raw;
    const connection = link.connection(coordinatorOf(story));
    // A JoinGroup or a Fetch can hold a connection's queue. This one waits for a topic.
    const topics = [
      { name: "slow", numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] },
    ];
    story.pause(1);
    connection.tell("CreateTopics", 5, { topics, timeoutMs: 500, validateOnly: false });
    connection.tell("EndTxn", 3, { transactionalId: "ledger", ...identity, committed: true });
    await story.wait(100);
    connection.close();
    await story.wait(100);
    story.resume(1);
    await story.wait(1_000);
    await producer.abort();
    await expectCommitted(story, []);
  },
);

export const abortOfNothing = scenario(
  "abort-of-nothing",
  "in the flow of KIP-890, an abort before any write raises the epoch, which fences that write",
  TRANSACTIONAL,
  async (story) => {
    const producer = await StoryTransactor.start(story, "ledger", { flow: 2 });
    const late = producer.twin("late");
    await producer.abort();
    const outcome = await late.outcome("the late batch", late.produce(["late"]));
    story.expectEqual("it is fenced", outcome, "INVALID_PRODUCER_EPOCH");
    await producer.send("m1");
    await producer.commit();
    await expectCommitted(story, ["m1"]);
  },
);

export const zombieProducer = scenario(
  "zombie-producer",
  "a new producer aborts its predecessor's transaction, and the predecessor cannot come back",
  TRANSACTIONAL,
  async (story) => {
    const zombie = await StoryTransactor.start(story, "zombie", {
      flow: 1,
      transactionalId: "ledger",
    });
    await zombie.send("aborted");
    const producer = await StoryTransactor.start(story, "ledger", { flow: 1 });
    const outcomes = [
      await zombie.outcome("its batch", zombie.produce(["late"])),
      await zombie.outcome("its commit", zombie.raw.end(true)),
      await zombie.outcome("its recovery", zombie.raw.init(true)),
    ];
    story.expectEqual("it is fenced", outcomes, [
      "INVALID_PRODUCER_EPOCH",
      "PRODUCER_FENCED",
      "PRODUCER_FENCED",
    ]);
    await producer.send("m1");
    await producer.commit();
    await expectCommitted(story, ["m1"]);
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
  async (story) => {
    const producer = await StoryTransactor.start(story, "ledger", { flow: 2 });
    const { producerId } = producer.raw.identity;
    const values = ["m1", "m2", "m3", "m4"];
    for (const value of values) {
      await producer.send(value);
      await producer.commit();
    }
    story.expect("it has a new id", producer.raw.identity.producerId !== producerId);
    await expectCommitted(story, values);
  },
);

export const transactionOfADeletedTopic = scenario(
  "transaction-of-a-deleted-topic",
  "a transaction completes although its topic was deleted, and the recreated topic gets no marker",
  TRANSACTIONAL,
  async (story) => {
    const producer = await StoryTransactor.start(story, "ledger", { flow: 2 });
    await producer.send("deleted");
    const deleted = story.clients.call(1, "delete the topic", (api) =>
      api.controller("delete-topics", { topics: [{ name: TOPIC }] }, 5_000),
    );
    await story.until("the topic is deleted", () => deleted.settled);
    await story.createTopic({ "min.insync.replicas": "2" });
    await story.untilAtRest();
    await producer.commit();
    await untilMarked(story);
    story.expectEqual("the new topic is empty", story.logEnd(story.leader), 0);
    await settle(story, "the client learns of it", producer.raw.link.refresh([TOPIC]));
    await producer.send("m1");
    await producer.commit();
    await expectCommitted(story, ["m1"]);
  },
);

export const oldCoordinatorSeesARepeat = scenario(
  "old-coordinator-sees-a-repeat",
  "a replaced coordinator takes a classic commit for a repeat of the last one, and must not acknowledge it",
  COORDINATOR_ASIDE,
  async (story) => {
    const producer = await separateCoordinator(story, "ledger", { flow: 1 });
    await producer.send("m1");
    await producer.commit();
    await story.wait(500);
    story.mute([1], [COORDINATOR]);
    await moveCoordinator(story, FOLLOWERS);
    const current = producer.twin("current", { bootstrapServers: ["broker-1:9092"] });
    await current.must("AddPartitionsToTxn", current.raw.add(PARTITION));
    await current.must("the send", current.produce(["aborted"], 1));
    const misled = producer.twin("misled", { bootstrapServers: ["broker-5:9092"], patienceMs: 0 });
    story.expect("it gets no success", (await misled.outcome("it", misled.raw.end(true))) !== "ok");
    story.unmute([1], [COORDINATOR]);
    await current.abort();
    await expectCommitted(story, ["m1"]);
  },
);

export const repeatedRecoveryAfterFailover = scenario(
  "repeated-recovery-after-failover",
  "KIP-360: an InitProducerId whose answer was lost is repeated at the next coordinator, and is not fenced",
  COORDINATOR_ASIDE,
  async (story) => {
    const producer = await separateCoordinator(story, "ledger", { flow: 1 });
    await producer.send("aborted");
    const unheard = producer.twin("unheard");
    await unheard.must("the first attempt", unheard.raw.init(true));
    await killCoordinator(story);
    await producer.must("the second attempt", producer.raw.init(true));
    story.expectEqual("both get the same epoch", producer.raw.identity, unheard.raw.identity);
    await producer.send("m1");
    await producer.commit();
    await expectCommitted(story, ["m1"]);
  },
);

export const operatorAborts = scenario(
  "operator-aborts",
  "an operator's abort frees the partition, and the producer can no longer commit that transaction",
  TRANSACTIONAL,
  async (story) => {
    const producer = await StoryTransactor.start(story, "ledger", { flow: 1 });
    await producer.send("aborted");
    await story.produce("plain");
    story.clients.call(coordinatorOf(story), "abort", (api) => api.abortTransaction("ledger"));
    await expectCommitted(story, ["plain"]);
    const outcome = await producer.outcome("the next batch", producer.produce(["late"]));
    story.expectEqual("the producer is fenced", outcome, "INVALID_PRODUCER_EPOCH");
    story.expect(
      "its commit fails",
      (await producer.outcome("it", producer.raw.end(true))) !== "ok",
    );
  },
);

/** Transactions: both flows, fencing, repeated and late requests, and what operators ask. */
import { ZERO_UUID } from "../../../src/core/kafka-wire/reader.ts";
import { ERRORS } from "../../../src/core/model/errors.ts";
import { eventually } from "../../support/eventually.ts";
import {
  addPartitionsRequest,
  latestOffsetRequest,
  markerRequest,
  offsetCommitRequest,
  produceRequest,
  type RawProducer,
} from "../../support/transaction-requests.ts";
import { type Target, UNKNOWN_ID, versionsOf } from "../target.ts";

const TIMEOUT_MS = 60_000;
const NOT_FOUND = ERRORS.TRANSACTIONAL_ID_NOT_FOUND.kafka;

/** A transactional id, and a topic and a group of the same name. Broker 1 leads partition 0. */
class Case {
  readonly #target: Target;
  readonly #plain: string;
  readonly name: string;
  coordinator = -1;
  topicId = ZERO_UUID;

  private constructor(target: Target, plain: string) {
    this.#target = target;
    this.#plain = plain;
    this.name = target.name(plain);
  }

  static async create(target: Target, plain: string): Promise<Case> {
    const created = new Case(target, plain);
    created.topicId = await target.topic(plain, { partitions: 2 });
    await eventually(`a coordinator of ${plain}`, async () => {
      const request = { key: created.name, keyType: 1, coordinatorKeys: [] };
      const { errorCode, nodeId } = await target.ask(1, "FindCoordinator", 3, request);
      created.coordinator = nodeId;
      return errorCode === 0 && (await created.#state())?.errorCode === NOT_FOUND;
    });
    return created;
  }

  async init(): Promise<RawProducer> {
    const request = { transactionalId: this.name, transactionTimeoutMs: TIMEOUT_MS };
    let answer = { errorCode: -1, producerId: -1, producerEpoch: -1 };
    await eventually(`a producer id for ${this.#plain}`, async () => {
      answer = await this.#target.ask(this.coordinator, "InitProducerId", 4, request);
      return answer.errorCode === 0;
    });
    const { producerId, producerEpoch } = answer;
    return { transactionalId: this.name, producerId, producerEpoch };
  }

  add(label: string, version: number, producer: RawProducer, partitions: readonly number[]) {
    const request = addPartitionsRequest(producer, this.name, partitions);
    return this.#observe(label, this.coordinator, "AddPartitionsToTxn", version, request);
  }

  addGroup(label: string, version: number, producer: RawProducer) {
    const request = { ...producer, groupId: this.name };
    return this.#observe(label, this.coordinator, "AddOffsetsToTxn", version, request);
  }

  produce(label: string, version: number, producer: RawProducer, sequence = 0, partition = 0) {
    const request = produceRequest(producer, { topic: this.name, partition, sequence });
    return this.#observe(label, partition + 1, "Produce", version, request);
  }

  async commitOffset(label: string, version: number, producer: RawProducer, change: object = {}) {
    const broker = await this.#target.coordinatorOf(this.name);
    const request = offsetCommitRequest(producer, this.name, this.name, 5, this.topicId);
    return this.#observe(label, broker, "TxnOffsetCommit", version, { ...request, ...change });
  }

  async fetchOffset(label: string) {
    return this.#observe(label, await this.#target.coordinatorOf(this.name), "OffsetFetch", 7, {
      groupId: this.name,
      topics: [{ name: this.name, partitionIndexes: [0] }],
      groups: [],
      requireStable: true,
    });
  }

  /** Returns when the markers are written. */
  async end(label: string, version: number, producer: RawProducer, committed: boolean) {
    const request = { ...producer, committed };
    const answer = await this.#observe(label, this.coordinator, "EndTxn", version, request);
    await eventually(`the markers of ${this.#plain}`, async () => {
      return (await this.#state())?.transactionState.startsWith("Prepare") === false;
    });
    return answer;
  }

  stableOffset(label: string) {
    return this.#observe(label, 1, "ListOffsets", 7, latestOffsetRequest(this.name, 0, 1));
  }

  describe(label: string, broker = this.coordinator) {
    const request = { transactionalIds: [this.name] };
    return this.#observe(label, broker, "DescribeTransactions", 0, request);
  }

  readonly #observe: Target["observe"] = (label, ...request) =>
    this.#target.observe(`${this.#plain.replace(/\d+$/, "")}: ${label}`, ...request);

  async #state() {
    const request = { transactionalIds: [this.name] };
    const answer = await this.#target.ask(this.coordinator, "DescribeTransactions", 0, request);
    return answer.transactionStates[0];
  }
}

export async function transactionsScript(target: Target): Promise<void> {
  await classicFlow(target);
  await implicitFlow(target);
  await groupOffsets(target);
  await fencing(target);
  await administration(target);
}

async function classicFlow(target: Target): Promise<void> {
  const test = await Case.create(target, "classic");
  const producer = await test.init();
  await test.end("a commit of nothing", 4, producer, true);
  await test.end("an abort of nothing", 4, producer, false);
  for (const version of [9, 11]) await test.produce("before any partition", version, producer);
  for (const version of [0, 3, 5]) {
    await test.add("an unknown partition", version, producer, [0, 9]);
    await test.add("a partition", version, producer, [0]);
  }
  for (const version of [9, 11]) await test.produce("another partition", version, producer, 0, 1);
  for (const version of [0, 3, 4]) await test.commitOffset("without the group", version, producer);
  for (const version of versionsOf("AddOffsetsToTxn")) {
    await test.addGroup("a group", version, producer);
  }
  for (const version of [0, 3, 4]) await test.commitOffset("an offset", version, producer);
  await test.produce("a batch", 9, producer);
  await test.produce("the batch again", 9, producer);
  await test.produce("a gap", 9, producer, 5);
  await test.stableOffset("while it is open");
  await test.fetchOffset("while it is open");
  await test.end("a commit", 4, producer, true);
  await test.stableOffset("after the commit");
  await test.fetchOffset("after the commit");
  await test.end("the commit again", 4, producer, true);
  await test.end("an abort after the commit", 4, producer, false);
  await test.produce("a late batch", 9, producer, 1);
}

async function implicitFlow(target: Target): Promise<void> {
  const test = await Case.create(target, "implicit");
  const first = await test.init();
  await test.end("a commit of nothing", 5, first, true);
  await test.produce("a first batch that is not at 0", 12, first, 3);
  await test.produce("a batch", 12, first);
  await test.commitOffset("an offset", 5, first);
  await test.end("an abort", 5, first, false);
  await test.fetchOffset("after the abort");
  await test.end("the abort again", 5, first, false);
  await test.end("a commit after the abort", 5, first, true);
  await test.produce("a late batch", 12, first, 1);
  await test.produce("a late batch for another partition", 12, first, 0, 1);
  const second = { ...first, producerEpoch: first.producerEpoch + 1 };
  await test.produce("the next transaction", 12, second);
  await test.end("a late abort", 5, first, false);
  await test.end("a commit", 5, second, true);
  await test.end(
    "an abort of nothing",
    5,
    { ...first, producerEpoch: first.producerEpoch + 2 },
    false,
  );
  await test.stableOffset("after both");
}

async function groupOffsets(target: Target): Promise<void> {
  const test = await Case.create(target, "offsets-by-id");
  const producer = await test.init();
  const commit = async (label: string, change: object): Promise<void> => {
    for (const version of [5, 6]) await test.commitOffset(label, version, producer, change);
  };
  const topic = (name: string, topicId: string, partitionIndex = 0) => ({
    name,
    topicId,
    partitions: [{ partitionIndex, committedOffset: 5, committedMetadata: null }],
  });
  const memberId = "member";
  await commit("an unknown group", { memberId, generationId: 1 });
  const coordinator = await target.coordinatorOf(test.name);
  const { memberEpoch } = await target.ask(coordinator, "ConsumerGroupHeartbeat", 1, {
    groupId: test.name,
    memberId,
    memberEpoch: 0,
    rebalanceTimeoutMs: TIMEOUT_MS,
    subscribedTopicNames: [test.name],
    topicPartitions: [],
  });
  await commit("the member's epoch", { memberId, generationId: memberEpoch });
  await commit("an earlier epoch", { memberId, generationId: 0 });
  await commit("a later epoch", { memberId, generationId: 99 });
  await commit("an unknown member", { memberId: "other", generationId: memberEpoch });
  const unknown = topic("nowhere", UNKNOWN_ID);
  const mixed = [unknown, topic(test.name, test.topicId)];
  await commit("an unknown topic", { topics: [unknown] });
  await commit("an unknown topic and a known one", { topics: mixed });
  await commit("an unknown topic and a later epoch", { topics: mixed, memberId, generationId: 99 });
  await commit("an unknown partition", { topics: [topic(test.name, test.topicId, 9)] });
  await commit("neither name nor id", { topics: [topic("", ZERO_UUID)] });
  await commit("no topics", { topics: [] });
  await test.end("a commit", 5, producer, true);
  await test.fetchOffset("after the commit");
}

async function fencing(target: Target): Promise<void> {
  const test = await Case.create(target, "fenced");
  await test.init();
  const old = await test.init();
  await test.init();
  const current = await test.init();
  const stranger = { ...current, producerId: current.producerId + 1_000_000 };
  for (const [label, producer] of Object.entries({ "an old epoch": old, "another id": stranger })) {
    for (const version of [1, 2]) {
      await test.add(label, version, producer, [0]);
      await test.addGroup(label, version, producer);
    }
    for (const version of [1, 2, 5]) await test.end(label, version, producer, true);
    for (const version of [9, 12]) await test.produce(label, version, producer);
    for (const version of [3, 5, 6]) await test.commitOffset(label, version, producer);
    for (const version of [3, 4]) {
      const request = { ...producer, transactionTimeoutMs: TIMEOUT_MS };
      await target.observe(label, test.coordinator, "InitProducerId", version, request);
    }
  }
  const init = (label: string, transactionTimeoutMs: number, broker = test.coordinator) =>
    target.observe(label, broker, "InitProducerId", 5, {
      transactionalId: test.name,
      transactionTimeoutMs,
    });
  await init("a transaction timeout above the maximum", 900_001);
  await init("a transaction timeout of 0", 0);
  await init("another broker than the coordinator", TIMEOUT_MS, (test.coordinator % 3) + 1);
  await init("a new producer of a transactional id", TIMEOUT_MS);
}

async function administration(target: Target): Promise<void> {
  const test = await Case.create(target, "operated");
  await test.describe("an unknown id");
  const producer = await test.init();
  await test.describe("before the first transaction");
  await test.produce("a batch", 12, producer);
  await test.describe("an open transaction");
  await test.describe("another broker than the coordinator", (test.coordinator % 3) + 1);
  const list = (label: string, version: number, filters: object) =>
    target.observe(label, test.coordinator, "ListTransactions", version, {
      stateFilters: [],
      producerIdFilters: [producer.producerId],
      ...filters,
    });
  await list("one producer", 0, {});
  await list("a state and an unknown one", 0, { stateFilters: ["Ongoing", "Other"] });
  await list("only an unknown state", 0, { stateFilters: ["Other"] });
  await list("open for a day", 1, { durationFilter: 86_400_000 });
  await list("a pattern", 2, { transactionalIdPattern: "operated.*" });
  await list("a pattern that matches a part", 2, { transactionalIdPattern: "oper" });
  await list("an empty pattern", 2, { transactionalIdPattern: "" });
  await list("an invalid pattern", 2, { transactionalIdPattern: "(" });
  const abort = (label: string, broker: number, partition: number) => {
    const request = markerRequest(producer, { topic: test.name, partition, coordinatorEpoch: 0 });
    return target.observe(label, broker, "WriteTxnMarkers", 1, request);
  };
  await abort("an unknown partition", 1, 9);
  await abort("a follower", 2, 0);
  await abort("an abort", 1, 0);
  await test.stableOffset("after the operator's abort");
}

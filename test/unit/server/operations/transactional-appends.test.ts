/** A leader's part in transactions, with a coordinator that the test answers by hand. */
import { beforeEach, describe, expect, test } from "vitest";
import type { ErrorCode } from "../../../../src/core/model/errors.ts";
import { LIMITS } from "../../../../src/core/model/limits.ts";
import type {
  Verification,
  VerifyPartition,
  WriteMarker,
} from "../../../../src/core/replica/transaction-messages.ts";
import { ProduceService } from "../../../../src/server/operations/produce/produce.ts";
import type { ProduceResult } from "../../../../src/server/operations/produce/produce-api.ts";
import { AppendPermits } from "../../../../src/server/operations/transactions/append-permits.ts";
import { MarkerWriter } from "../../../../src/server/operations/transactions/marker-writer.ts";
import { Permissions } from "../../../../src/server/operations/transactions/permissions.ts";
import { asTransactional } from "../../../../tools/support/transaction-requests.ts";
import { BrokerFixture } from "../broker/broker-fixture.ts";
import { image, partition, TOPIC, TOPIC_ID } from "../replication/cluster-image.ts";

const PRODUCER_ID = 7;

let fixture: BrokerFixture;
let service: ProduceService;
let markers: MarkerWriter;
let asked: { readonly request: VerifyPartition; readonly answer: (one: Verification) => void }[];

beforeEach(async () => {
  fixture = await BrokerFixture.start(image([partition()], { metadataVersion: 13 }));
  const { demands, partitions, ports, traffic } = fixture;
  asked = [];
  const permissions = new Permissions(ports.timers, {
    image: () => fixture.image,
    coordinatorOf: () => ({ error: undefined, coordinator: { brokerId: 2, leaderEpoch: 0 } }),
    links: { verify: (_, request) => new Promise((answer) => asked.push({ request, answer })) },
  });
  const permits = new AppendPermits(ports.timers, (request) => permissions.ask(request));
  service = new ProduceService(ports, { demands, partitions, traffic, permits });
  markers = new MarkerWriter(ports, {
    image: () => fixture.image,
    partitions,
    leaderHere: (_, index) => partitions.leader(TOPIC, index),
    permits,
    writeOffsetsMarker: () => Promise.reject(new Error("there is no offsets topic")),
  });
});

function send(
  baseSequence: number,
  { producerEpoch = 0, version = 1, producerId = PRODUCER_ID, timeoutMs = 60_000 } = {},
): Promise<ProduceResult> {
  const batch = asTransactional(fixture.batch("a", { producerId, producerEpoch, baseSequence }));
  const transaction = { transactionalId: "t", version: version as 1 | 2 };
  return service.produce(fixture.one(batch, { transaction, timeoutMs }));
}

function permit(coordinatorEpoch = 0): void {
  asked.shift()?.answer({ error: undefined, coordinatorEpoch });
}

function mark(change: Partial<WriteMarker> = {}): ReturnType<MarkerWriter["write"]> {
  return markers.write({
    topicId: TOPIC_ID,
    partition: 0,
    leaderEpoch: fixture.partitions.require(TOPIC, 0).leaderEpoch,
    producerId: PRODUCER_ID,
    producerEpoch: 0,
    commit: true,
    coordinatorEpoch: 0,
    transactionVersion: 1,
    ...change,
  });
}

test("a marker waits for the metadata of its leader epoch", async () => {
  let pass = (_: boolean): void => undefined;
  fixture.passed = new Promise((resolve) => {
    pass = resolve;
  });
  const marked = mark({ leaderEpoch: 2 });
  await fixture.publish(
    image([partition({ leaderEpoch: 2, partitionEpoch: 2 })], { metadataVersion: 13 }),
  );
  pass(true);
  expect(await codeOf(marked)).toBe("ok");
});

async function codeOf(result: Promise<Pick<ProduceResult, "error">>): Promise<ErrorCode | "ok"> {
  return (await fixture.cluster.member(1).memory.world.settle(result)).error?.code ?? "ok";
}

async function openTransaction(): Promise<void> {
  const first = send(0);
  permit();
  expect(await codeOf(first)).toBe("ok");
}

const openCount = (): number => fixture.cluster.log(1).producers.openTransactionsCount;

test.each([
  ["MESSAGE_TOO_LARGE", { maxMessageBytes: 10 }],
  // A negative limit refuses the broker's own time too.
  ["INVALID_TIMESTAMP", { messageTimestampBeforeMaxMs: -1, messageTimestampAfterMaxMs: -1 }],
] as const)("a marker is written although batches get %s", async (code, config) => {
  await openTransaction();
  fixture.cluster.config = { ...fixture.cluster.config, ...config };
  await fixture.publish(image([partition()], { metadataVersion: 13 }));
  expect(await codeOf(send(1))).toBe(code);
  expect(await codeOf(mark())).toBe("ok");
  expect(fixture.cluster.log(1).logEndOffset).toBe(2);
  expect(openCount()).toBe(0);
});

describe("a transaction's first batch", () => {
  test("shares one question with the batches behind it, and later batches ask nothing", async () => {
    const sent = [send(0), send(1), send(2)];
    expect(asked.map(({ request }) => request.add)).toEqual([false]);
    permit();
    for (const one of sent) expect(await codeOf(one)).toBe("ok");
    expect(await codeOf(send(3))).toBe("ok");
    expect(asked).toEqual([]);
    expect(service.inFlightBytes).toBe(0);
  });

  test("stalls no other producer while its coordinator is silent, and is then told to retry", async () => {
    const stalled = send(0);
    asked.shift();
    const other = send(0, { producerId: 8, version: 2 });
    expect(asked[0]?.request.add).toBe(true);
    permit();
    expect(await codeOf(other)).toBe("ok");
    expect(await codeOf(service.produce(fixture.one(fixture.batch("plain"))))).toBe("ok");
    expect(await codeOf(stalled)).toBe("NOT_ENOUGH_REPLICAS");
    expect(service.inFlightBytes).toBe(0);
  });

  test("waits no longer than its timeout, and takes the batches behind it along", async () => {
    const startedMs = fixture.ports.clock.monotonicMs();
    for (const one of [send(0, { timeoutMs: 200 }), send(1)]) {
      expect(await codeOf(one)).toBe("NOT_ENOUGH_REPLICAS");
    }
    expect(fixture.ports.clock.monotonicMs() - startedMs).toBeLessThan(300);
    permit();
    await fixture.cluster.run(10);
    expect(fixture.cluster.log(1).logEndOffset).toBe(0);
    await openTransaction();
  });

  test.each([
    ["BROKER_NOT_AVAILABLE", 2, "NOT_ENOUGH_REPLICAS"],
    ["NOT_COORDINATOR", 2, "NOT_ENOUGH_REPLICAS"],
    ["CONCURRENT_TRANSACTIONS", 1, "NOT_ENOUGH_REPLICAS"],
    ["CONCURRENT_TRANSACTIONS", 2, "CONCURRENT_TRANSACTIONS"],
    ["PRODUCER_FENCED", 1, "INVALID_PRODUCER_EPOCH"],
    ["TRANSACTION_ABORTABLE", 1, "TRANSACTION_ABORTABLE"],
  ] as const)("turns %s in version %i into %s", async (code, version, expected) => {
    const sent = send(0, { version });
    asked.shift()?.answer({ error: { code, message: "" }, coordinatorEpoch: -1 });
    expect(await codeOf(sent)).toBe(expected);
    expect(fixture.cluster.log(1).logEndOffset).toBe(0);
  });

  test("is refused if a marker overtakes the coordinator's answer", async () => {
    const sent = send(0);
    expect(await codeOf(mark())).toBe("ok");
    permit();
    expect(await codeOf(sent)).toBe("INVALID_TXN_STATE");
    expect(openCount()).toBe(0);
  });

  test("is refused if a marker comes while it waits for the disk", async () => {
    const log = fixture.cluster.log(1);
    log.autoSync = false;
    await fixture.produce(fixture.batch("plain"), { acks: 0 });
    log.queuedBytes = LIMITS.appendQueueBytes;
    const sent = send(0);
    permit();
    await fixture.cluster.run(10);
    log.queuedBytes = 0;
    const marked = mark();
    log.autoSync = true;
    log.sync();
    expect([await codeOf(marked), await codeOf(sent)]).toEqual(["ok", "INVALID_TXN_STATE"]);
    expect(openCount()).toBe(0);
  });

  test("does not join the next transaction if its own is aborted while it waits", async () => {
    const log = fixture.cluster.log(1);
    log.autoSync = false;
    await fixture.produce(fixture.batch("plain"), { acks: 0 });
    log.queuedBytes = LIMITS.appendQueueBytes;
    const aborted = send(0);
    permit();
    await fixture.cluster.run(10);
    log.queuedBytes = 0;
    void mark({ commit: false });
    const next = send(0);
    permit();
    await fixture.cluster.run(10);
    log.autoSync = true;
    log.sync();
    expect([await codeOf(aborted), await codeOf(next)]).toEqual(["INVALID_TXN_STATE", "ok"]);
  });

  test("outlives the marker of the previous transaction in version 2", async () => {
    await openTransaction();
    const next = send(0, { producerEpoch: 1, version: 2 });
    expect(await codeOf(mark({ producerEpoch: 1, transactionVersion: 2 }))).toBe("ok");
    permit();
    expect(await codeOf(next)).toBe("ok");
  });

  test("is not permitted by a coordinator older than the last marker's", async () => {
    expect(await codeOf(mark({ coordinatorEpoch: 3 }))).toBe("ok");
    const sent = send(0);
    permit(2);
    expect(await codeOf(sent)).toBe("NOT_ENOUGH_REPLICAS");
  });

  test("is refused without a producer id", async () => {
    expect(await codeOf(send(0, { producerId: -1 }))).toBe("INVALID_RECORD");
  });
});

describe("a marker", () => {
  test("counts as written only when the in-sync replicas have it", async () => {
    await openTransaction();
    fixture.cluster.log(2).autoSync = false;
    let isWritten = false;
    void mark().then(({ error }) => {
      isWritten = error === undefined;
    });
    await fixture.cluster.run(100);
    expect(isWritten).toBe(false);
    fixture.cluster.log(2).sync();
    await fixture.cluster.until(() => isWritten);
  });

  test("is refused for another leader epoch, another partition or an older coordinator", async () => {
    await openTransaction();
    expect(await codeOf(mark({ leaderEpoch: 99 }))).toBe("UNKNOWN_LEADER_EPOCH");
    expect(await codeOf(mark({ partition: 5 }))).toBe("NOT_LEADER_OR_FOLLOWER");
    expect(openCount()).toBe(1);
    expect(await codeOf(mark({ coordinatorEpoch: 2 }))).toBe("ok");
    expect(await codeOf(mark({ coordinatorEpoch: 1 }))).toBe("TRANSACTION_COORDINATOR_FENCED");
  });
});

describe("an operator's abort", () => {
  const abort = { topic: TOPIC, partition: 0, producerId: PRODUCER_ID, coordinatorEpoch: 50 };

  test("ends the transaction without fencing its coordinator", async () => {
    await openTransaction();
    expect(await codeOf(markers.abort({ ...abort, producerEpoch: 0 }))).toBe("ok");
    expect(openCount()).toBe(0);
    expect(await codeOf(mark({ coordinatorEpoch: 0 }))).toBe("ok");
  });

  test("needs the transaction's epoch, and writes nothing if none is open", async () => {
    expect(await codeOf(markers.abort({ ...abort, producerEpoch: 0 }))).toBe("ok");
    expect(fixture.cluster.log(1).logEndOffset).toBe(0);
    await openTransaction();
    const wrong = markers.abort({ ...abort, producerEpoch: 1 });
    expect(await codeOf(wrong)).toBe("INVALID_PRODUCER_EPOCH");
    expect(openCount()).toBe(1);
  });
});

/** The transactional producer against a scripted coordinator. */

import * as openTelemetry from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import {
  InMemorySpanExporter,
  SimpleSpanProcessor,
  TracerProvider,
} from "@opentelemetry/sdk-trace";
import promClient from "prom-client";
import { describe, expect, it } from "vitest";
import type { EndTransactionRequest } from "../../../src/client/cluster/messages.ts";
import type { Connection } from "../../../src/client/cluster/transport.ts";
import { mayRepeat } from "../../../src/client/consumer/core/transform-inputs.ts";
import {
  Consumer,
  type ErrorCode,
  OttlaError,
  Producer,
  type ProducerOptions,
  type Transaction,
} from "../../../src/client/index.ts";
import { isTransactional, withTransactional } from "../../../src/core/record/batch.ts";
import { eventually } from "../../../tools/support/eventually.ts";
import { MemoryCluster } from "./memory-cluster.ts";

/** Every end raises the epoch, unless a scripted error is due. */
class Coordinated extends MemoryCluster {
  /** Such as "commit 0", with the epoch. */
  readonly ends: string[] = [];
  readonly endErrors: ErrorCode[] = [];
  /** Fails every call of that name. */
  readonly failing = new Map<string, ErrorCode>();

  constructor() {
    super();
    this.createTopic("t", 2);
    // No markers are written here, so the partition checks only epochs and sequences.
    const { states } = this.partition("t", 0);
    const update = states.update.bind(states);
    states.update = (header) => update(withTransactional(header, false));
  }

  override connect(address: Parameters<MemoryCluster["connect"]>[0]): Connection {
    const connection = super.connect(address);
    const call: Connection["call"] = async (name, request, options) =>
      (this.#answer(name, request) as never) ?? (await connection.call(name, request, options));
    return { ...connection, call };
  }

  #answer(name: string, request: unknown): object | undefined {
    let code = this.failing.get(name);
    const { commit, producerEpoch } = request as EndTransactionRequest;
    if (name === "EndTransaction") {
      this.ends.push(`${commit ? "commit" : "abort"} ${producerEpoch}`);
      code ??= this.endErrors.shift();
    }
    if (code !== undefined) throw new OttlaError(code, "scripted");
    if (name === "EndTransaction") return { producerId: 7, producerEpoch: producerEpoch + 1 };
    if (name === "InitTransactions") return { producerId: 7, producerEpoch: 0 };
    if (name === "TransactionOffsetCommit") return { partitions: [] };
    if (!name.startsWith("Find")) return undefined;
    return { coordinators: [{ error: null, coordinator: { brokerId: 1 } }] };
  }
}

function setUp(options: Partial<ProducerOptions> = {}) {
  const cluster = new Coordinated();
  const producer = new Producer({
    bootstrapServers: cluster.bootstrapServers,
    environment: { transport: cluster },
    transactionalId: "id",
    ...options,
  });
  return { cluster, producer, [Symbol.asyncDispose]: () => producer.close() };
}

const RECORD = { topic: "t", partition: 0, value: "v" };
const write = (tx: Transaction) => tx.send(RECORD);

function outcomeOf(transaction: Promise<unknown>): Promise<string> {
  return transaction.then(
    () => "committed",
    (error) => error.code ?? error.message,
  );
}

it("starts each transaction at sequence 0 of the epoch that the last one returned", async () => {
  await using world = setUp();
  const { cluster, producer } = world;
  const twice = async (tx: Transaction) => [await write(tx), await write(tx)];
  await Promise.all([producer.transaction(twice), producer.transaction(twice)]);
  const headers = cluster.partition("t", 0).log.map(({ header }) => header);
  expect(headers.map((each) => `${each.producerEpoch}/${each.baseSequence}`)).toEqual([
    "0/0",
    "0/1",
    "1/0",
    "1/1",
  ]);
  expect(headers.every(isTransactional)).toBe(true);
  expect(cluster.ends).toEqual(["commit 0", "commit 1"]);
  expect(cluster.producerIds).toBe(0);
});

it("does not linger at a commit, and sends no commit for an empty transaction", async () => {
  await using world = setUp({ lingerMs: 100_000 });
  expect(await world.producer.transaction(() => 42)).toBe(42);
  await world.producer.transaction((tx) => void write(tx));
  expect(world.cluster.ends).toEqual(["commit 0"]);
});

describe("the coordinator's answers to a commit", () => {
  it.each<[ErrorCode[], string, string[], string]>([
    [
      ["NOT_COORDINATOR", "NETWORK_EXCEPTION"],
      "committed",
      ["commit 0", "commit 0", "commit 0"],
      "committed",
    ],
    [["INVALID_TXN_STATE"], "TRANSACTION_ABORTED", ["commit 0", "abort 0"], "committed"],
    [
      ["REQUEST_TIMED_OUT", "INVALID_TXN_STATE", "PRODUCER_FENCED"],
      "PRODUCER_FENCED",
      ["commit 0", "commit 0", "abort 0"],
      "PRODUCER_FENCED",
    ],
    [["PRODUCER_FENCED"], "PRODUCER_FENCED", ["commit 0"], "PRODUCER_FENCED"],
    [["INVALID_PRODUCER_ID_MAPPING"], "PRODUCER_FENCED", ["commit 0"], "PRODUCER_FENCED"],
    [
      ["NOT_COORDINATOR", "PRODUCER_FENCED"],
      "TRANSACTION_OUTCOME_UNKNOWN",
      ["commit 0", "commit 0"],
      "PRODUCER_FENCED",
    ],
    [["UNKNOWN_SERVER_ERROR"], "TRANSACTION_OUTCOME_UNKNOWN", ["commit 0"], "committed"],
  ])("%j: %s", async (errors, outcome, ends, next) => {
    await using world = setUp();
    world.cluster.endErrors.push(...errors);
    expect(await outcomeOf(world.producer.transaction(write))).toBe(outcome);
    expect(world.cluster.ends).toEqual(ends);
    expect(await outcomeOf(world.producer.transaction(write))).toBe(next);
  });

  it("none in time: the commit is repeated before the next callback, and never aborted", async () => {
    await using world = setUp({ maxBlockMs: 150, requestTimeoutMs: 150 });
    const { cluster, producer } = world;
    await producer.initTransactions();
    cluster.failing.set("EndTransaction", "COORDINATOR_NOT_AVAILABLE");
    expect(await outcomeOf(producer.transaction(write))).toBe("TRANSACTION_OUTCOME_UNKNOWN");
    const unreached = producer.transaction(() => expect.unreachable());
    expect(await outcomeOf(unreached)).toBe("COORDINATOR_NOT_AVAILABLE");
    cluster.failing.clear();
    await producer.transaction(write);
    expect([...new Set(cluster.ends)]).toEqual(["commit 0", "commit 1"]);
  });
});

describe("a transaction aborts", () => {
  it.each(["INVALID_PRODUCER_EPOCH", "OUT_OF_ORDER_SEQUENCE_NUMBER", "INVALID_RECORD"])(
    "if a batch gets %s, even if the callback catches that",
    async (code) => {
      await using world = setUp();
      world.cluster.refusals.push(code);
      const aborted = world.producer.transaction((tx) => write(tx).catch(() => undefined));
      await expect(aborted).rejects.toMatchObject({ code: "TRANSACTION_ABORTED", cause: { code } });
      await world.producer.transaction(write);
      expect(world.cluster.ends).toEqual(["abort 0", "commit 1"]);
      expect(world.cluster.producerIds).toBe(0);
    },
  );

  it("if the callback throws, and its unsent records do not join the next one", async () => {
    const slow = async (value: unknown) => String(value);
    await using world = setUp({ valueSerializer: slow as never });
    const thrown = world.producer.transaction((tx) => {
      void write(tx);
      throw new Error("own");
    });
    expect(await outcomeOf(thrown)).toBe("own");
    await world.producer.transaction(write);
    expect(world.cluster.partition("t", 0).log.map(({ header }) => header.recordsCount)).toEqual([
      1,
    ]);
  });

  it.each(["ILLEGAL_GENERATION", "FENCED_INSTANCE_ID"] as const)(
    "if the group refuses its offsets with %s",
    async (code) => {
      await using world = setUp();
      world.cluster.failing.set("TransactionOffsetCommit", code);
      const error = await world.producer
        .transaction((tx) => tx.sendOffsets([{ ...RECORD, offset: 1 }], { groupId: "g" }))
        .catch((thrown: unknown) => thrown);
      expect(error).toMatchObject({ code: "TRANSACTION_ABORTED" });
      expect([mayRepeat(error), world.cluster.ends]).toEqual([true, ["abort 0"]]);
    },
  );

  it("if a record is invalid, which no repetition can fix", async () => {
    await using world = setUp();
    const error = await world.producer
      .transaction((tx) => void tx.send({ topic: "t", messages: [] } as never))
      .catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ message: expect.stringContaining("no field named messages") });
    expect(mayRepeat(error)).toBe(false);
  });

  it("if the producer closes while the callback runs", async () => {
    const { cluster, producer } = setUp();
    const stuck = outcomeOf(
      producer.transaction((tx) => write(tx).then(() => new Promise(() => undefined))),
    );
    const queued = outcomeOf(producer.transaction(write));
    await eventually("it has written", () => cluster.partition("t", 0).log.length === 1);
    await producer.close();
    expect([await stuck, await queued, cluster.ends]).toEqual([
      "TRANSACTION_ABORTED",
      "CLOSED",
      ["abort 0"],
    ]);
  });
});

it("says what is wrong with each misuse", async () => {
  await using world = setUp({ maxBlockMs: 50 });
  const { cluster, producer } = world;
  await expect(producer.send(RECORD)).rejects.toThrow("sends only in a transaction");
  await expect(producer.transaction(undefined as never)).rejects.toThrow("expected a function");
  const leaked = await producer.transaction((tx) => tx);
  await expect(write(leaked)).rejects.toThrow("the transaction has ended");
  const nested = producer.transaction(() => producer.transaction(write));
  await expect(nested).rejects.toThrow("cannot be nested");
  const outside = producer.transaction((tx) => tx.sendOffsets([], undefined));
  await expect(outside).rejects.toThrow("a consumer that is in its group");
  expect(() => setUp({ acks: 1 })).toThrow("transactionalId is set without idempotence");
  await using plain = setUp({ transactionalId: undefined });
  await expect(plain.producer.transaction(write)).rejects.toThrow("needs a transactionalId");
  const options = {
    bootstrapServers: cluster.bootstrapServers,
    environment: { transport: cluster },
  };
  await using consumer = new Consumer({ ...options, groupId: "g" });
  const eachMessage = () => undefined;
  await expect(consumer.transform({ producer: plain.producer, eachMessage })).rejects.toThrow(
    "needs a transactionalId",
  );
  await expect(consumer.transform({ eachMessage } as never)).rejects.toThrow("expected a Producer");
  expect(() => new Consumer({ ...options, isolationLevel: "x" as never })).toThrow(
    "read_committed",
  );
});

it("fails at once against a cluster without transactions", async () => {
  await using world = setUp();
  world.cluster.failing.set("FindTransactionCoordinator", "UNSUPPORTED_VERSION");
  expect(await outcomeOf(world.producer.transaction(write))).toBe("UNSUPPORTED_VERSION");
});

it("reports each outcome as an event and in the metrics", async () => {
  const registry = new promClient.Registry();
  await using world = setUp({ metrics: { promClient, registry } });
  const events: string[] = [];
  world.producer.on("transaction", (event) =>
    events.push(`${event.outcome} ${event.recordsCount}`),
  );
  await world.producer.transaction((tx) => tx.sendBatch("t", [RECORD, RECORD]));
  world.cluster.endErrors.push("INVALID_TXN_STATE");
  await outcomeOf(world.producer.transaction(write));
  const text = await registry.metrics();
  expect(events).toEqual(["committed 2", "aborted 1"]);
  expect(text).toMatch(/^ottla_client_transactions_total\{.*outcome="aborted"\} 1$/m);
  expect(text).toMatch(/^ottla_client_transaction_duration_seconds_count\{.*\} 2$/m);
});

it("makes the transaction's span the parent of its sends", async () => {
  const exporter = new InMemorySpanExporter();
  const spanProcessors = [new SimpleSpanProcessor({ exporter })];
  openTelemetry.trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors }));
  openTelemetry.context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
  await using world = setUp({ openTelemetry });
  world.cluster.endErrors.push("PRODUCER_FENCED");
  await outcomeOf(world.producer.transaction(write));
  const [send, transaction] = exporter.getFinishedSpans();
  expect(transaction).toMatchObject({
    name: "transaction",
    attributes: { "error.type": "PRODUCER_FENCED" },
  });
  expect(send).toMatchObject({
    name: "send t",
    parentSpanContext: { spanId: transaction?.spanContext().spanId },
  });
});

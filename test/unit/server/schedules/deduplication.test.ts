/** Deduplication by headers, as a Kafka client asks for it. */
import { beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { text, utf8 } from "../../../../src/core/base/bytes.ts";
import { partitionOfDeduplication } from "../../../../src/core/model/deduplication.ts";
import { partitionOfSchedule } from "../../../../src/core/model/schedules.ts";
import { BatchBuilder } from "../../../../src/core/record/records.ts";
import type { PartitionProduce } from "../../../../src/server/operations/produce/produce-api.ts";
import {
  type ClientWriter,
  SCHEDULED_DELIVERY,
} from "../../../../src/server/operations/produce/writer.ts";
import { Admission } from "../../../../src/server/schedules/admission.ts";
import { IndexStore } from "../../../../src/server/schedules/index-store.ts";
import { ScheduleIndex } from "../../../../src/server/schedules/schedule-index.ts";
import { Journal } from "../../../../src/server/storage/journal/journal.ts";
import { clientWriter } from "../../../../tools/sim/clients/client-writer.ts";
import { aclOf, GuardedBroker } from "../access/guard/guard-fixture.ts";

const partition = partitionOfDeduplication("mine", 3);
const NO_PRODUCER = { producerId: -1, producerEpoch: -1, baseSequence: -1 };
let broker: GuardedBroker;

beforeAll(async () => {
  broker = await GuardedBroker.start(["mine", "other", "__scheduled"]);
  await broker.add([aclOf("ann", "write topic mine"), aclOf("bob", "write topic other")]);
});

type Request = Omit<PartitionProduce, "writer">;

function request(
  id: string,
  more: Record<string, string | undefined> = {},
  identity: object = {},
): Request {
  const given = {
    "schedule.topic": "mine",
    "deduplication.id": id,
    "deduplication.ttl.ms": "5000",
    ...more,
  };
  const headers = Object.entries(given).flatMap(([name, value]) =>
    value === undefined ? [] : { key: `ottla.${name}`, value: utf8(value) },
  );
  const builder = new BatchBuilder(0);
  builder.appendFields(0, "k", "v", headers);
  const { crc32c } = broker.brokers.machine(1).ports.codecs;
  const batch = builder.seal({ codec: "none", crc32c, ...NO_PRODUCER, ...identity });
  return { topic: "__scheduled", partition, batch, acks: -1, timeoutMs: 5_000 };
}

function produce(sent: Request, user = "ann", kind: ClientWriter["kind"] = "kafka-client") {
  const api = broker.as(user);
  return api.produce({ ...sent, writer: clientWriter({ kind, caller: api.caller }) });
}

async function outcome(...call: Parameters<typeof produce>): Promise<string> {
  const { duplicates, error } = await broker.settle(produce(...call));
  if (error !== undefined) return `${error.code}: ${error.message}`;
  return duplicates?.length === 1 ? "duplicate" : "stored";
}

test("an id counts for its time, which a duplicate does not extend", async () => {
  expect(await outcome(request("a"))).toBe("stored");
  await broker.sleep(4_000);
  expect(await outcome(request("a"), "root")).toBe("duplicate");
  await broker.sleep(1_100);
  expect(await outcome(request("a"))).toBe("stored");
});

test("an id belongs to its topic, and a refused write does not take it", async () => {
  expect(await outcome(request("b"), "bob")).toMatch(/^TOPIC_AUTHORIZATION_FAILED/);
  const outOfOrder = request("b", {}, { producerId: 5, producerEpoch: 0, baseSequence: 9 });
  expect(await outcome(outOfOrder, "ann", "grpc-client")).toMatch(/^UNKNOWN_PRODUCER_ID/);
  const elsewhere = request("b", { "schedule.topic": "other" });
  expect(
    await outcome({ ...elsewhere, partition: partitionOfDeduplication("other", 3) }, "bob"),
  ).toBe("stored");
  expect(await outcome(request("b"))).toBe("stored");
});

test("cancelling a delayed record frees its id", async () => {
  expect(await outcome(request("c", { "schedule.delay.ms": "3600000" }))).toBe("stored");
  expect(await outcome(request("c"))).toBe("duplicate");
  await broker.sleep(500);
  const ann = broker.as("ann");
  const from = { dueMs: 0, offset: 0 };
  const { schedules } = await broker.settle(
    ann.listSchedules({ partition, topic: undefined, from, limit: 9 }),
  );
  expect(schedules).toHaveLength(1);
  expect(await broker.settle(ann.cancelSchedule(schedules[0]))).toBe(true);
  expect(await outcome(request("c"))).toBe("stored");
});

test.each([
  [{ "deduplication.ttl.ms": undefined }, "needs the headers"],
  [{ "deduplication.ttl.ms": "0" }, "an integer of 1 to"],
  [{ "deduplication.ttl": "5" }, "is not known"],
  [{ "deduplication.id": "\uFFFD" }, "valid UTF-8"],
  [{ "schedule.id": "s" }, "cannot be combined"],
])("%j is refused", async (more, words) => {
  expect(await outcome(request("d", more))).toContain(words);
});

test("the headers are refused in the wrong place, unless a broker copies the record", async () => {
  expect(await outcome({ ...request("e"), partition: (partition + 1) % 3 })).toContain(
    `belongs to partition ${partition}`,
  );
  const direct = () => ({ ...request("e"), topic: "mine", partition: 0 });
  expect(await outcome(direct())).toMatch(/^INVALID_RECORD.*write the record to __scheduled/);
  const delivery = { ...direct(), writer: SCHEDULED_DELIVERY };
  expect((await broker.settle(broker.bare.produce(delivery))).error).toBeUndefined();
});

test("a batch behind a stuck lookup times out, and is not stored afterwards", async () => {
  await broker.sleep(10_000);
  const { timers } = broker.brokers.machine(1).ports;
  const lookups = vi.spyOn(ScheduleIndex.prototype, "heads");
  onTestFinished(() => lookups.mockRestore());
  lookups.mockImplementationOnce(() => timers.sleep(3_000).then(() => new Map()));
  const stuck = produce(request("f"));
  expect(await outcome({ ...request("g"), timeoutMs: 100 })).toMatch(/^REQUEST_TIMED_OUT/);
  expect((await broker.settle(stuck)).error).toBeUndefined();
  expect(await outcome(request("g"))).toBe("stored");
});

test("a send without a delay does not read the index's database, and its value is never written there", async () => {
  await broker.sleep(10_000);
  const calls = (["getMany", "get", "scan"] as const).map((name) =>
    vi.spyOn(IndexStore.prototype, name),
  );
  const writes = vi.spyOn(IndexStore.prototype, "write");
  onTestFinished(() => {
    for (const spy of [...calls, writes]) spy.mockRestore();
  });
  for (const id of ["j", "k", "l"]) expect(await outcome(request(id))).toBe("stored");
  expect([...calls, writes].map(({ mock }) => mock.calls.length)).toEqual([0, 0, 0, 0]);
  await broker.sleep(3_000);
  const keys = writes.mock.calls.flatMap(([all]) => all.map(({ key }) => text(key)));
  expect(keys.filter((key) => /^[ru]mine /.test(key))).toEqual(["umine j", "umine k", "umine l"]);
});

test("an awaited send takes two writes to the journal, and its lane does not read the index", async () => {
  await broker.sleep(10_000);
  expect(await outcome(request("m"))).toBe("stored");
  const appends = vi.spyOn(Journal.prototype, "append");
  const scans = vi.spyOn(ScheduleIndex.prototype, "scan");
  onTestFinished(() => {
    for (const spy of [appends, scans]) spy.mockRestore();
  });
  for (const id of ["n", "o"]) expect(await outcome(request(id))).toBe("stored");
  // The record with its claim, and then the target's batch.
  expect(appends.mock.calls.map(([, , batches]) => batches.length)).toEqual([2, 1, 2, 1]);
  expect(scans).not.toHaveBeenCalled();
});

test("only a delayed record moves with its key when partitions are added", async () => {
  const reads = vi.spyOn(Admission.prototype, "read");
  onTestFinished(() => reads.mockRestore());
  await outcome(request("h"));
  await outcome(request("i", { "schedule.delay.ms": "1" }));
  expect(reads.mock.settledResults.map(({ value }) => value[0].timing.byKey)).toEqual([
    undefined,
    true,
  ]);
});

test("an ambiguous zone is refused, unless the schedule already has it", async () => {
  const headers = {
    "deduplication.id": undefined,
    "deduplication.ttl.ms": undefined,
    "schedule.id": "s",
    "schedule.cron": "@yearly",
    "schedule.timezone": "BST",
  };
  const boot = () => outcome({ ...request("", headers), partition: partitionOfSchedule("s", 3) });
  expect(await boot()).toMatch(/^INVALID_RECORD.*BST/);
  const check = vi.spyOn(broker.brokers.machine(1).ports.calendar, "check");
  onTestFinished(() => check.mockRestore());
  // As an older release did.
  check.mockReturnValueOnce("@yearly");
  expect([await boot(), await boot()]).toEqual(["stored", "stored"]);
});

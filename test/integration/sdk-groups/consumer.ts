/** Consumers in groups, on real brokers: shares, places, callbacks, and what is refused. */
import { expect, it } from "vitest";
import { systemClock } from "../../../src/adapters/system/system-clock.ts";
import { systemTimers } from "../../../src/adapters/system/system-timers.ts";
import { ChangeSignal } from "../../../src/client/change-signal.ts";
import { GrpcTransport } from "../../../src/client/cluster/grpc-transport.ts";
import type { MetadataResponse } from "../../../src/client/cluster/messages.ts";
import type { Connection, Transport } from "../../../src/client/cluster/transport.ts";
import { Consumer, type OttlaError } from "../../../src/client/index.ts";
import type { Timers } from "../../../src/ports/clock.ts";
import { eventually } from "../../../tools/support/eventually.ts";
import {
  fill,
  HeldAnswers,
  HeldTransport,
  makeTopic,
  patientTimers,
  Seen,
  type TextMessage,
  textConsumer,
  Worker,
} from "../../support/consume.ts";
import { LoneMember } from "../../support/group-member.ts";
import { admin, bootstrapServers, cluster, producer } from "./cluster.ts";

function codeOf(promise: Promise<unknown>): Promise<unknown> {
  return promise.then(
    () => "settled",
    (thrown: OttlaError) => `${thrown.code}: ${thrown.message}`,
  );
}

it("one member gets it all, and the next one goes on where it was", async () => {
  await makeTopic(admin, "first", 3);
  await fill(producer, "first", 3, 10);
  const options = { bootstrapServers, groupId: "first" };
  const seen: TextMessage[] = [];
  {
    await using consumer = textConsumer(options);
    await consumer.subscribe({ topics: ["first"] });
    expect(consumer.assignment()).toHaveLength(3);
    for await (const message of consumer) {
      seen.push(message);
      if (seen.length === 11) break;
    }
  }
  // The last one was in hand when the loop was left: it comes again.
  const last = seen.pop();
  {
    await using consumer = textConsumer(options);
    await consumer.subscribe({ topics: ["first"] });
    for await (const message of consumer) {
      seen.push(message);
      // The program says that it is done with the last one as well.
      consumer.acknowledge(message);
      if (seen.length === 30) break;
    }
    await consumer.commit();
  }
  expect(seen.map(({ partition, value }) => `${partition}/${value}`)).toContain(
    `${last?.partition}/${last?.value}`,
  );
  expect(new Set(seen.map(({ partition, value }) => `${partition}/${value}`)).size).toBe(30);
  await using consumer = textConsumer(options);
  await consumer.subscribe({ topics: ["first"] });
  const committed = await consumer.committed();
  expect(committed.map(({ offset }) => offset)).toEqual([10, 10, 10]);
  // Of the records themselves: a log that was cut and grew again has others there (KIP-320).
  for (const { leaderEpoch } of committed) expect(leaderEpoch).toBeGreaterThanOrEqual(0);
});

it("members share; who leaves gives its part back", async () => {
  await makeTopic(admin, "shared", 4);
  const seen = new Seen();
  const options = { bootstrapServers, groupId: "shared" };
  const workers = ["A", "B"].map((name) => new Worker(name, textConsumer(options), seen));
  const [a, b] = workers as [Worker, Worker];
  await Promise.all(workers.map(({ consumer }) => consumer.subscribe({ topics: ["shared"] })));
  await eventually("both have two", () => a.partitions.length === 2 && b.partitions.length === 2);
  await fill(producer, "shared", 4, 20);
  await eventually("all is seen", () => seen.isComplete("shared", 4, 20));
  await b.stop();
  await eventually("A has all", () => a.partitions.length === 4);
  await fill(producer, "shared", 4, 20, 20);
  await eventually("all is seen", () => seen.isComplete("shared", 4, 40));
  await a.stop();
  expect(seen.duplicatesCount).toBe(0);
  expect(seen.by("B").length).toBe(40);
});

it("a cooperative join stops only what moves, and keeps pauses and positions", async () => {
  await makeTopic(admin, "moving", 4);
  await fill(producer, "moving", 4, 5);
  const options = {
    bootstrapServers,
    groupId: "moving",
    partitionAssignmentStrategy: ["cooperative-sticky"],
  } as const;
  const revoked: string[] = [];
  const assigned: string[] = [];
  const name = ({ partition, topic }: { topic: string; partition: number }) =>
    `${topic}-${partition}`;
  const seen = new Seen();
  const a = new Worker("A", textConsumer(options), seen);
  await a.consumer.subscribe({
    topics: ["moving"],
    onAssigned: (partitions) => {
      assigned.push(...partitions.map(name));
    },
    onRevoked: (partitions) => {
      revoked.push(...partitions.map(name));
    },
  });
  await eventually("A has read all", () => seen.isComplete("moving", 4, 5));
  a.consumer.pause(a.consumer.assignment());
  const b = new Worker("B", textConsumer(options), seen);
  await b.consumer.subscribe({ topics: ["moving"] });
  await eventually("B has its part", () => b.partitions.length === 2);
  expect(assigned).toHaveLength(4);
  expect(new Set(revoked)).toEqual(new Set(b.partitions));
  expect(a.partitions).toHaveLength(2);
  expect(a.consumer.paused().map(name)).toEqual([...a.partitions, ...b.partitions]);
  for (const partition of a.consumer.assignment()) {
    expect(a.consumer.position(partition)).toBe(5);
  }
  await fill(producer, "moving", 4, 5, 5);
  await eventually("B goes on where A was", () => seen.by("B").length === 10);
  expect(seen.by("A")).toHaveLength(20);
  a.consumer.resume(a.consumer.paused());
  await eventually("all is seen", () => seen.isComplete("moving", 4, 10));
  await Promise.all([a.stop(), b.stop()]);
  expect(seen.duplicatesCount).toBe(0);
});

it("a static member's restart moves nothing", async () => {
  await makeTopic(admin, "static", 4);
  const seen = new Seen();
  const options = (groupInstanceId: string) => ({
    bootstrapServers,
    groupId: "static",
    groupInstanceId,
  });
  const a = new Worker("A", textConsumer(options("a")), seen);
  let b = new Worker("B", textConsumer(options("b")), seen);
  await Promise.all([a, b].map(({ consumer }) => consumer.subscribe({ topics: ["static"] })));
  await eventually("both have two", () => a.partitions.length === 2 && b.partitions.length === 2);
  const before = { a: a.partitions, b: b.partitions };
  const generation = a.consumer.groupMetadata()?.generationId;
  await b.stop();
  b = new Worker("B", textConsumer(options("b")), seen);
  await b.consumer.subscribe({ topics: ["static"] });
  expect({ a: a.partitions, b: b.partitions }).toEqual(before);
  expect(b.consumer.groupMetadata()?.generationId).toBe(generation);
  expect(a.consumer.groupMetadata()?.generationId).toBe(generation);
  // A second one under the same name puts the first one out.
  const twin = new Worker("C", textConsumer(options("b")), seen);
  await twin.consumer.subscribe({ topics: ["static"] });
  await eventually("B is fenced", () => b.error !== undefined);
  expect((b.error as OttlaError).code).toBe("FENCED_INSTANCE_ID");
  expect(b.partitions).toEqual([]);
  await b.consumer.close();
  await Promise.all([a.stop(), twin.stop()]);
});

it("who is put out of its group stays out, also where it follows a pattern", async () => {
  await makeTopic(admin, "twins-a", 1);
  const seen = new Seen();
  const options = {
    bootstrapServers,
    groupId: "twins",
    groupInstanceId: "one",
    metadataMaxAgeMs: 20,
  };
  const first = new Worker("first", textConsumer(options), seen);
  await first.consumer.subscribe({ pattern: /^twins-/ });
  const second = new Worker("second", textConsumer(options), seen);
  await second.consumer.subscribe({ pattern: /^twins-/ });
  await eventually("the first is fenced", () => first.error !== undefined);
  // Both look for topics again and again meanwhile.
  await makeTopic(admin, "twins-b", 1);
  await eventually("the second has both", () => second.partitions.length === 2);
  expect(first.consumer.groupMetadata()).toBeUndefined();
  await first.consumer.close();
  await second.stop();
});

it("callbacks may seek and commit; what they throw comes out of the iteration", async () => {
  await makeTopic(admin, "callbacks", 2);
  await fill(producer, "callbacks", 2, 10);
  const options = { bootstrapServers, groupId: "callbacks", enableAutoCommit: false };
  const consumer = textConsumer(options);
  await consumer.subscribe({
    topics: ["callbacks"],
    onAssigned: (partitions) => {
      for (const partition of partitions) consumer.seek({ ...partition, offset: 7 });
    },
    onRevoked: async (partitions) => {
      await consumer.commit(
        partitions.map((each) => ({ ...each, offset: 3, metadata: "as it was" })),
      );
      throw new Error("so there");
    },
  });
  const first: number[] = [];
  for await (const message of consumer) {
    first.push(message.offset);
    consumer.acknowledge(message);
    if (first.length === 6) break;
  }
  expect(Math.min(...first)).toBe(7);
  const other = textConsumer(options);
  const joined = other.subscribe({ topics: ["callbacks"] });
  await expect(consumer[Symbol.asyncIterator]().next()).rejects.toThrow(/^so there$/);
  await joined;
  const committed = await other.committed([
    { topic: "callbacks", partition: 0 },
    { topic: "callbacks", partition: 1 },
  ]);
  expect(committed.map(({ metadata, offset }) => [offset, metadata])).toEqual([
    [3, "as it was"],
    [3, "as it was"],
  ]);
  await Promise.all([consumer.close(), other.close()]);
});

it("without a committed offset a callback may say where to begin, whatever the reset", async () => {
  await makeTopic(admin, "told-where", 1);
  await fill(producer, "told-where", 1, 5);
  const options = { bootstrapServers, groupId: "told-where", autoOffsetReset: "none" } as const;
  await using consumer = textConsumer(options);
  await consumer.subscribe({
    topics: ["told-where"],
    onAssigned: async ([partition]) => {
      // Where the program keeps its places may be asked first.
      const [end] = await consumer.endOffsets(partition === undefined ? [] : [partition]);
      if (end !== undefined) consumer.seek({ ...end, offset: end.offset - 2 });
    },
  });
  const first = await consumer[Symbol.asyncIterator]().next();
  expect(first.value?.offset).toBe(3);
});

it("where a seek went back to is committed, also while a commit is under way", async () => {
  await makeTopic(admin, "back", 1);
  await fill(producer, "back", 1, 20);
  const transport = new HeldTransport();
  const options = { bootstrapServers, groupId: "back", autoCommitIntervalMs: 3_600_000 };
  const consumer = textConsumer({ ...options, environment: { transport } });
  await consumer.subscribe({ topics: ["back"] });
  const messages = consumer[Symbol.asyncIterator]();
  const read = async (count: number) => {
    for (let index = 0; index < count; index++) consumer.acknowledge((await messages.next()).value);
  };
  await read(10);
  await consumer.commit();
  await read(10);
  transport.hold();
  const late = consumer.commit();
  consumer.seek({ topic: "back", partition: 0, offset: 10 });
  const closed = consumer.close();
  for (let turn = 0; turn < 10; turn++) await new Promise((resolve) => setImmediate(resolve));
  transport.release();
  await Promise.all([late, closed]);
  await using next = textConsumer(options);
  const committed = await next.committed([{ topic: "back", partition: 0 }]);
  expect(committed.map(({ offset }) => offset)).toEqual([10]);
});

it("what a program commits and does not wait for is committed before its partitions go", async () => {
  await makeTopic(admin, "unwaited", 1);
  const options = { bootstrapServers, groupId: "unwaited", enableAutoCommit: false };
  const consumer = textConsumer(options);
  await consumer.subscribe({ topics: ["unwaited"] });
  const at = { topic: "unwaited", partition: 0 };
  const commits = [1, 2, 3].map((offset) => consumer.commit([{ ...at, offset }]));
  await Promise.all([consumer.close(), ...commits]);
  const outside = textConsumer(options);
  expect((await outside.committed([at])).map(({ offset }) => offset)).toEqual([3]);
  const more = [4, 5, 6].map((offset) => outside.commit([{ ...at, offset }]));
  await Promise.all([outside.close(), ...more]);
  await using next = textConsumer(options);
  expect((await next.committed([at])).map(({ offset }) => offset)).toEqual([6]);
});

it("a handler that throws stops its partition, and no other", async () => {
  await makeTopic(admin, "handled", 2);
  await fill(producer, "handled", 2, 10);
  const options = { bootstrapServers, groupId: "handled" };
  const consumer = textConsumer(options);
  await consumer.subscribe({ topics: ["handled"] });
  const seen = new Seen();
  const failures: string[] = [];
  let broken = true;
  const stop = new AbortController();
  const running = consumer.run({
    signal: stop.signal,
    eachMessage: (message) => {
      if (broken && message.partition === 0 && message.offset === 4) throw new Error("no");
      seen.add("A", message);
    },
    onError: ({ error, offset, partition }) => {
      failures.push(`${partition}@${offset}: ${(error as Error).message}`);
    },
  });
  await eventually("the other is done", () => seen.messages.length === 14);
  expect(failures).toEqual(["0@4: no"]);
  await eventually("what is done is known", async () => {
    await consumer.commit();
    const committed = await consumer.committed();
    return committed.map(({ offset }) => offset).join() === "4,10";
  });
  broken = false;
  consumer.resume(consumer.paused());
  await eventually("all is done", () => seen.isComplete("handled", 2, 10));
  expect(seen.duplicatesCount).toBe(0);
  stop.abort();
  await running;
  await consumer.close();
});

it("a pattern follows topics that come, and members follow partitions", async () => {
  await makeTopic(admin, "logs-a", 1);
  await makeTopic(admin, "other", 1);
  const seen = new Seen();
  const options = { bootstrapServers, groupId: "pattern", metadataMaxAgeMs: 200 };
  const a = new Worker("A", textConsumer(options), seen);
  await a.consumer.subscribe({ pattern: /^logs-/ });
  expect(a.partitions).toEqual(["logs-a-0"]);
  await makeTopic(admin, "logs-b", 1);
  await eventually("the new topic is read", () => a.partitions.length === 2);
  await admin.createPartitions({ topic: "logs-a", partitions: 3 });
  await eventually("new partitions are read", () => a.partitions.length === 4);
  await fill(producer, "logs-a", 3, 5);
  await fill(producer, "logs-b", 1, 5);
  await eventually("all is seen", () => seen.messages.length === 20);
  // What goes is forgotten, and nothing fails.
  await admin.deleteTopics(["logs-b"]);
  await eventually("the deleted topic is let go", () => a.partitions.length === 3);
  await a.consumer.subscribe({ pattern: /^other$/ });
  expect(a.partitions).toEqual(["other-0"]);
  await a.stop();
});

it("who asks for nothing for too long is out, and comes back when it asks", async () => {
  await makeTopic(admin, "slow", 1);
  await fill(producer, "slow", 1, 3);
  const lost: number[] = [];
  await using consumer = textConsumer({
    bootstrapServers,
    groupId: "slow",
    maxPollIntervalMs: 500,
  });
  await consumer.subscribe({
    topics: ["slow"],
    onLost: (partitions) => {
      lost.push(partitions.length);
    },
  });
  const messages = consumer[Symbol.asyncIterator]();
  const first = await messages.next();
  expect(first.value?.offset).toBe(0);
  await eventually("it is out", () => lost.length === 1 && consumer.groupMetadata() === undefined);
  expect(await codeOf(consumer.commit([{ topic: "slow", partition: 0, offset: 1 }]))).toMatch(
    /^ILLEGAL_GENERATION: slow-0 is not assigned/,
  );
  // Nothing was committed, so it begins with the same again.
  const again = await messages.next();
  expect(again.value?.offset).toBe(0);
});

it("who waits for its first assignment is not out, however long the others take", async () => {
  await makeTopic(admin, "late", 1);
  const topics = ["late"];
  const member = { groupId: "late", clientId: "busy", topics, partitions: [] };
  const busy = await LoneMember.join(cluster, member);
  let aheadMs = 0;
  const clock = { monotonicMs: () => performance.now() + aheadMs, wallMs: () => Date.now() };
  const consumer = textConsumer({ bootstrapServers, groupId: "late", environment: { clock } });
  const subscribed = consumer.subscribe({ topics });
  await eventually("it waits for the other one to join", async () => {
    const [group] = await admin.describeGroups(["late"]);
    return group?.members.some(({ waitsFor }) => waitsFor === "join") === true;
  });
  // More than `maxPollIntervalMs`; the answer says that the consumer has seen it.
  aheadMs = 301_000;
  await consumer.committed([{ topic: "late", partition: 0 }]);
  await busy.leave();
  await subscribed;
  expect(consumer.assignment()).toEqual([{ topic: "late", partition: 0 }]);
  busy.close();
  await consumer.close();
});

it("who subscribes again is not told of the failure before", async () => {
  await makeTopic(admin, "again", 1);
  await using consumer = textConsumer({ bootstrapServers, groupId: "again" });
  const topics = ["again"];
  const onAssigned = () => {
    throw new Error("not ready");
  };
  await expect(consumer.subscribe({ topics, onAssigned })).rejects.toThrow(/^not ready$/);
  await consumer.subscribe({ topics });
  expect(consumer.assignment()).toEqual([{ topic: "again", partition: 0 }]);
});

it("who has old news of a topic begins where the group was in the new one", async () => {
  await makeTopic(admin, "renewed", 1);
  await fill(producer, "renewed", 1, 5);
  const options = { bootstrapServers, groupId: "renewed", enableAutoCommit: false };
  {
    await using first = textConsumer(options);
    await first.subscribe({ topics: ["renewed"] });
    await first.commit([{ topic: "renewed", partition: 0, offset: 3 }]);
  }
  // Until it reads, who is asked has not heard that the topic was deleted and created anew.
  const inner = new GrpcTransport(systemClock);
  let reads = false;
  const connect: Transport["connect"] = (address) => {
    const connection = inner.connect(address);
    const ask = connection.call.bind(connection);
    const call: Connection["call"] = async (name, request, how) => {
      const answer = await ask(name, request, how);
      if (name !== "Metadata" || reads) return answer;
      for (const topic of (answer as MetadataResponse).topics) {
        Object.assign(topic, { id: "of-before" });
      }
      return answer;
    };
    const open = connection.openFetch.bind(connection);
    const openFetch: Connection["openFetch"] = (events) => {
      reads = true;
      return open(events);
    };
    return Object.assign(connection, { call, openFetch });
  };
  await using consumer = textConsumer({ ...options, environment: { transport: { connect } } });
  await consumer.subscribe({ topics: ["renewed"] });
  const messages = consumer[Symbol.asyncIterator]();
  expect((await messages.next()).value?.offset).toBe(3);
});

it("who leaves amid a rebalance has committed what it kept through it", async () => {
  await makeTopic(admin, "kept", 2);
  await fill(producer, "kept", 1, 10);
  const transport = new HeldAnswers();
  const options = {
    bootstrapServers,
    groupId: "kept",
    autoCommitIntervalMs: 3_600_000,
    partitionAssignmentStrategy: ["cooperative-sticky"],
  } as const;
  const consumer = textConsumer({ ...options, environment: { transport } });
  await consumer.subscribe({ topics: ["kept"] });
  const messages = consumer[Symbol.asyncIterator]();
  for (let count = 0; count < 9; count++) consumer.acknowledge((await messages.next()).value);
  await messages.next();
  // Nothing that it is told comes, once it has joined again.
  transport.holdFrom("join");
  await using next = textConsumer(options);
  const subscribed = next.subscribe({ topics: ["kept"] });
  await eventually("the next generation waits for its leader", async () => {
    const [group] = await admin.describeGroups(["kept"]);
    return group?.state === "CompletingRebalance";
  });
  const toldCount = transport.heldCount;
  const closed = consumer.close();
  await eventually("its commit is refused", () => transport.heldCount > toldCount);
  transport.release();
  await Promise.all([closed, subscribed]);
  const committed = await next.committed([{ topic: "kept", partition: 0 }]);
  expect(committed.map(({ offset }) => offset)).toEqual([9]);
});

it("who leaves amid a rebalance may commit as its partitions go", async () => {
  await makeTopic(admin, "kept-too", 2);
  const transport = new HeldAnswers();
  const options = {
    bootstrapServers,
    groupId: "kept-too",
    enableAutoCommit: false,
    partitionAssignmentStrategy: ["cooperative-sticky"],
  } as const;
  const consumer = textConsumer({ ...options, environment: { transport, timers: patientTimers } });
  await consumer.subscribe({
    topics: ["kept-too"],
    onRevoked: (partitions) => consumer.commit(partitions.map((each) => ({ ...each, offset: 5 }))),
  });
  transport.holdFrom("join");
  await using next = textConsumer(options);
  const subscribed = next.subscribe({ topics: ["kept-too"] });
  await eventually("the next generation waits for its leader", async () => {
    const [group] = await admin.describeGroups(["kept-too"]);
    return group?.state === "CompletingRebalance";
  });
  const closed = consumer.close();
  for (let turn = 0; turn < 10; turn++) await new Promise((resolve) => setImmediate(resolve));
  transport.release();
  await Promise.all([closed, subscribed]);
  const committed = await next.committed(
    [0, 1].map((partition) => ({ topic: "kept-too", partition })),
  );
  expect(committed.map(({ offset }) => offset)).toEqual([5, 5]);
});

it("who leaves again at once waits for no assignment", async () => {
  await makeTopic(admin, "brief", 1);
  await using consumer = textConsumer({ bootstrapServers, groupId: "brief" });
  const subscribed = consumer.subscribe({ topics: ["brief"] });
  await consumer.unsubscribe();
  await subscribed;
  expect(consumer.assignment()).toEqual([]);
});

it("who goes on while it leaves has given up in order", async () => {
  await makeTopic(admin, "goes-on", 1);
  const at = { topic: "goes-on", partition: 0 };
  const options = { bootstrapServers, groupId: "goes-on", enableAutoCommit: false };
  const consumer = textConsumer(options);
  let offset = 0;
  const subscription = {
    topics: ["goes-on"],
    onRevoked: async () => {
      // As long as it takes to write something down.
      await admin.describeGroups(["goes-on"]);
      await consumer.commit([{ ...at, offset: ++offset }]);
    },
  };
  await consumer.subscribe(subscription);
  const left = consumer.unsubscribe();
  await consumer.assign([{ ...at, offset: 0 }]);
  expect((await consumer.committed([at])).map((each) => each.offset)).toEqual([1]);
  await left;
  await consumer.subscribe(subscription);
  const leftAgain = consumer.unsubscribe();
  await new Promise((resolve) => setImmediate(resolve));
  await consumer.close();
  await leftAgain;
  await using next = textConsumer(options);
  expect((await next.committed([at])).map((each) => each.offset)).toEqual([2]);
});

it("who has no time left to give up in order leaves all the same", async () => {
  await makeTopic(admin, "in-haste", 1);
  const environment = { timers: patientTimers };
  const consumer = textConsumer({ bootstrapServers, groupId: "in-haste", environment });
  const onRevoked = () => new Promise<void>(() => undefined);
  await consumer.subscribe({ topics: ["in-haste"], onRevoked });
  await consumer.close({ timeoutMs: 50 });
  const [group] = await admin.describeGroups(["in-haste"]);
  expect(group?.members).toEqual([]);
});

it("who leaves as it is given its member id gives it back", async () => {
  await makeTopic(admin, "brief-too", 1);
  const options = { bootstrapServers, groupId: "brief-too" };
  await using other = textConsumer(options);
  await other.subscribe({ topics: ["brief-too"] });
  const transport = new HeldAnswers();
  transport.holdFrom("join");
  const environment = { transport, timers: patientTimers };
  await using consumer = textConsumer({ ...options, environment });
  const subscribed = consumer.subscribe({ topics: ["brief-too"] });
  await eventually("it has an id, and does not know it", () => transport.heldCount > 0);
  const left = consumer.unsubscribe();
  transport.release();
  await Promise.all([left, subscribed]);
  expect(transport.asked).toContain("leave");
});

it("who leaves its loop amid a rebalance keeps nobody waiting", async () => {
  for (const topic of ["stays", "goes"]) await makeTopic(admin, topic, 1);
  await fill(producer, "stays", 1, 3);
  // No timer wakes the consumer by chance.
  let asleep = false;
  const after: Timers["after"] = (delayMs, callback) =>
    systemTimers.after(delayMs, () => {
      if (!asleep) callback();
    });
  await using consumer = textConsumer({
    bootstrapServers,
    groupId: "break",
    enableAutoCommit: false,
    environment: { timers: { ...systemTimers, after } },
  });
  const revoked: number[] = [];
  const onRevoked = (partitions: readonly unknown[]) => {
    revoked.push(partitions.length);
  };
  await consumer.subscribe({ topics: ["stays", "goes"], onRevoked });
  const messages = consumer[Symbol.asyncIterator]();
  await messages.next();
  asleep = true;
  const subscribed = consumer.subscribe({ topics: ["stays"], onRevoked });
  // Questions and answers of somebody else: meanwhile it has begun to wait for the message in hand.
  for (let call = 0; call < 10; call++) await admin.describeGroups(["break"]);
  expect(revoked).toEqual([]);
  await messages.return?.();
  await eventually("its partitions go", () => revoked.length === 1);
  await subscribed;
  expect(consumer.assignment()).toEqual([{ topic: "stays", partition: 0 }]);
});

it("an iteration that was left without a word keeps its partition for the poll interval only", async () => {
  await makeTopic(admin, "left", 2);
  await fill(producer, "left", 2, 20);
  const options = {
    bootstrapServers,
    groupId: "left",
    partitionAssignmentStrategy: ["cooperative-sticky"],
    maxPollIntervalMs: 15_000,
  } as const;
  const lost: number[] = [];
  await using first = textConsumer(options);
  await first.subscribe({
    topics: ["left"],
    onLost: (partitions) => {
      lost.push(partitions.length);
    },
  });
  // One message of each partition is in the hand of an iteration that nobody goes on with.
  const held = new Map<number, number>();
  for (let tries = 0; held.size < 2; tries++) {
    expect(tries).toBeLessThan(100);
    const { value } = await first[Symbol.asyncIterator]().next();
    if (!held.has(value.partition)) held.set(value.partition, value.offset);
  }
  const memberId = first.groupMetadata()?.memberId;
  const others = new Worker("first", first, new Seen());
  const seen = new Seen();
  await using second = textConsumer(options);
  await second.subscribe({ topics: ["left"] });
  const worker = new Worker("second", second, seen);
  await eventually("the second has its part", () => second.assignment().length === 1);
  const [moved] = second.assignment();
  const from = held.get(moved?.partition as number);
  await eventually("it comes again", () => seen.by("second").some(({ offset }) => offset === from));
  expect(seen.by("second")[0]?.offset).toBeLessThanOrEqual(from as number);
  // The first has stayed a member all the time.
  expect(first.groupMetadata()?.memberId).toBe(memberId);
  expect(first.assignment()).toHaveLength(1);
  expect(lost).toEqual([]);
  await Promise.all([others.stop(), worker.stop()]);
});

it("partitions by hand may be committed for a group that nobody is in", async () => {
  await makeTopic(admin, "by-hand", 1);
  await fill(producer, "by-hand", 1, 3);
  const options = { bootstrapServers, groupId: "by-hand" };
  {
    await using consumer = textConsumer(options);
    await consumer.assign([{ topic: "by-hand", partition: 0 }]);
    const messages = consumer[Symbol.asyncIterator]();
    consumer.acknowledge((await messages.next()).value);
    await messages.next();
  }
  await using member = textConsumer(options);
  await member.subscribe({ topics: ["by-hand"] });
  expect((await member.committed())[0]?.offset).toBe(1);
  await using outside = textConsumer(options);
  expect(await codeOf(outside.commit([{ topic: "by-hand", partition: 0, offset: 0 }]))).toMatch(
    /^UNKNOWN_MEMBER_ID: .*a non-member can commit its offsets only while it is Empty/,
  );
  expect((await member.committed())[0]?.offset).toBe(1);
});

it("partitions by hand keep their place, though nothing new comes", async () => {
  await makeTopic(admin, "quiet", 1);
  await fill(producer, "quiet", 1, 1);
  let sinceMs = 0;
  const monotonicMs = () => systemClock.monotonicMs() + sinceMs;
  await using consumer = textConsumer({
    bootstrapServers,
    groupId: "quiet",
    autoCommitIntervalMs: 50,
    environment: { clock: { ...systemClock, monotonicMs } },
  });
  await consumer.assign([{ topic: "quiet", partition: 0, offset: "end" }]);
  const committedMs = async () =>
    (await admin.listGroupOffsets("quiet"))[0]?.commitTimestampMs ?? -1;
  await eventually("it is committed", async () => (await committedMs()) > 0);
  const firstMs = await committedMs();
  sinceMs = 3_600_000;
  await eventually("it is committed again", async () => (await committedMs()) > firstMs);
});

it.each<[string, object, RegExp]>([
  ["an empty group id", { groupId: "" }, /^INVALID_GROUP_ID: groupId is "" .*1 to 1024/],
  ["a group id with a line break", { groupId: "a\nb" }, /^INVALID_GROUP_ID: groupId is "a\\nb"/],
  [
    "an instance without a group",
    { groupInstanceId: "i" },
    /^INVALID_ARGUMENT: groupId is missing/,
  ],
  [
    "an instance id with a blank",
    { groupId: "g", groupInstanceId: "a b" },
    /^INVALID_ARGUMENT: groupInstanceId is "a b"/,
  ],
  [
    "an unknown assignor",
    { groupId: "g", partitionAssignmentStrategy: ["best"] },
    /^INVALID_ARGUMENT: partitionAssignmentStrategy is \["best"\]; .*cooperative-sticky/,
  ],
  [
    "heartbeats as rare as sessions are long",
    { groupId: "g", sessionTimeoutMs: 6_000, heartbeatIntervalMs: 6_000 },
    /^INVALID_ARGUMENT: heartbeatIntervalMs is 6000; .*1 to 5999/,
  ],
])("refuses %s", (_, options, message) => {
  const make = (): unknown => new Consumer({ bootstrapServers, ...options });
  expect(make).toThrow(Error);
  try {
    make();
  } catch (thrown) {
    const { code, message: said } = thrown as OttlaError;
    expect(`${code}: ${said}`).toMatch(message);
  }
});

it("says what a subscription or a commit may not be", async () => {
  await makeTopic(admin, "checked", 1);
  await using none = new Consumer({ bootstrapServers });
  expect(await codeOf(none.subscribe({ topics: ["checked"] }))).toMatch(/groupId is missing/);
  await using consumer = textConsumer({ bootstrapServers, groupId: "checked" });
  expect(await codeOf(consumer.subscribe({ topics: [] }))).toMatch(/topics is \[\]/);
  expect(await codeOf(consumer.subscribe({ topics: ["no way"] }))).toMatch(/topics is "no way"/);
  const many = Array.from({ length: 20_000 }, (_, at) => `t-${String(at).padStart(100, "0")}`);
  expect(await codeOf(consumer.subscribe({ topics: many }))).toMatch(
    /^LIMIT_EXCEEDED: protocols.metadata: \d+; the limit is 3145728 bytes/,
  );
  await consumer.subscribe({ topics: ["checked"] });
  const at = { topic: "checked", partition: 0 };
  expect(await codeOf(consumer.commit([{ ...at, offset: -1 }]))).toMatch(/offset is -1/);
  expect(
    await codeOf(
      consumer.commit([
        { ...at, offset: 1 },
        { ...at, offset: 2 },
      ]),
    ),
  ).toMatch(/each partition once/);
  expect(
    await codeOf(consumer.commit([{ ...at, offset: 0, metadata: "x".repeat(4_097) }])),
  ).toMatch(/^OFFSET_METADATA_TOO_LARGE: checked-0: .*4096/);
  expect(await codeOf(consumer.commit([{ ...at, partition: 9, offset: 0 }]))).toMatch(
    /^ILLEGAL_GENERATION: checked-9 is not assigned/,
  );
  expect(await codeOf(consumer.assign([at]))).toMatch(/unsubscribe/);
  expect((await consumer.committed())[0]?.offset).toBeNull();
  await using short = textConsumer({
    bootstrapServers,
    groupId: "short",
    sessionTimeoutMs: 1_000,
  });
  expect(await codeOf(short.subscribe({ topics: ["checked"] }))).toMatch(
    /^INVALID_SESSION_TIMEOUT: session.timeout.ms is 1000; this broker allows 6000 to 1800000/,
  );
  await using odd = textConsumer({
    bootstrapServers,
    groupId: "checked",
    partitionAssignmentStrategy: ["roundrobin"],
  });
  expect(await codeOf(odd.subscribe({ topics: ["checked"] }))).toMatch(
    /^INCONSISTENT_GROUP_PROTOCOL/,
  );
  await using early = textConsumer({
    bootstrapServers,
    groupId: "none",
    autoOffsetReset: "none",
  });
  expect(await codeOf(early.subscribe({ topics: ["checked"] }))).toMatch(
    /^OFFSET_OUT_OF_RANGE: checked-0: the group has committed no offset/,
  );
});

it("a keyed run commits below its oldest handler, and a rebalance waits for it", async () => {
  await makeTopic(admin, "keyed", 1);
  const keys = ["a", "slow", "b", "slow", "c"];
  await producer.sendBatch(
    "keyed",
    keys.map((key) => ({ key, value: key })),
  );
  const options = { bootstrapServers, groupId: "keyed" };
  const slow = new ChangeSignal();
  const released = slow.next;
  const done: number[] = [];
  const start = (consumer: ReturnType<typeof textConsumer>) =>
    consumer.run({
      orderBy: "key",
      concurrency: 4,
      eachMessage: async ({ offset }) => {
        if (offset === 1) await released;
        done.push(offset);
      },
      onError: ({ error }) => expect.unreachable(String(error)),
    });
  await using first = textConsumer(options);
  await first.subscribe({ topics: ["keyed"] });
  const runs = [start(first)];
  await eventually("the other keys are done", () => done.length === 3);
  await first.commit();
  expect(await first.committed()).toMatchObject([{ offset: 1 }]);

  await using second = textConsumer(options);
  const joined = second.subscribe({ topics: ["keyed"] }).then(() => runs.push(start(second)));
  await eventually("the group rebalances", async () => {
    const [group] = await admin.describeGroups(["keyed"]);
    return group?.members.length === 2;
  });
  expect(done).toEqual([0, 2, 4]);
  slow.notify();
  await joined;
  await first.close();
  await eventually("the slow key is done", () => done.includes(3));
  await Promise.all([second.close(), ...runs]);
  expect(done.filter((offset) => offset < 2)).toEqual([0, 1]);
});

/** The SDK with `groupProtocol: "consumer"` (KIP-848) against three brokers. */
import { afterAll, beforeAll, expect, it } from "vitest";
import { explainGroup } from "../../src/api/services/inspect/group-explain.ts";
import { factsToExplain } from "../../src/api/services/inspect/group-facts.ts";
import { Producer, type TopicPartition } from "../../src/client/index.ts";
import { eventually } from "../../tools/support/eventually.ts";
import { fill, makeTopic, Seen, textConsumer, Worker } from "../support/consume.ts";
import { type GroupCluster, startGroupCluster } from "../support/group-cluster.ts";
import { metadataApplied } from "../support/metadata-applied.ts";

let { cluster, bootstrapServers, admin, producer, stop } = {} as GroupCluster;

beforeAll(async () => {
  ({ cluster, bootstrapServers, admin, producer, stop } = await startGroupCluster({
    "group.consumer.assignment.interval.ms": "0",
  }));
});

afterAll(() => stop());

/** A coordinator that does not know the topic yet would give a new member an empty assignment. */
async function createTopic(name: string, partitions: number): Promise<void> {
  await makeTopic(admin, name, partitions);
  await metadataApplied(cluster);
}

function member(groupId: string, options: Partial<Parameters<typeof textConsumer>[0]> = {}) {
  return textConsumer({ bootstrapServers, groupId, groupProtocol: "consumer", ...options });
}

async function described(groupId: string) {
  const [group] = await admin.describeGroups([groupId]);
  return group as NonNullable<typeof group>;
}

/** Writes rounds of five records to each partition until it is stopped. Returns the count. */
function load(topic: string, partitions: number): () => Promise<number> {
  let running = true;
  const written = (async () => {
    let count = 0;
    for (; running; count += 5) await fill(producer, topic, partitions, 5, count);
    return count;
  })();
  return () => {
    running = false;
    return written;
  };
}

it("a join revokes only what moves, and explain names a member that does not let go", async () => {
  await createTopic("moves", 4);
  await using first = member("moves", { clientId: "slow" });
  await using second = member("moves");
  const revoked: TopicPartition[] = [];
  let release = (): void => undefined;
  const released = new Promise<void>((resolve) => {
    release = resolve;
  });
  await first.subscribe({
    topics: ["moves"],
    onRevoked: (partitions) => {
      revoked.push(...partitions);
      return released;
    },
  });
  expect(first.assignment()).toHaveLength(4);
  const joined = second.subscribe({ topics: ["moves"] });
  await eventually("a revocation", () => revoked.length > 0);
  const [facts] = await factsToExplain(admin, ["moves"]);
  const { findings, state } = explainGroup(facts as NonNullable<typeof facts>, Date.now());
  expect(state).toBe("Reconciling");
  expect(findings.find(({ kind }) => kind === "not-revoked")?.sentence).toContain("client slow");
  // The partitions that stay are read while the callback blocks.
  await fill(producer, "moves", 4, 1);
  const reader = first[Symbol.asyncIterator]();
  const read = [(await reader.next()).value, (await reader.next()).value];
  expect(new Set([...read, ...revoked].map(({ partition }) => partition)).size).toBe(4);
  expect(second.assignment()).toEqual([]);
  release();
  await joined;
  expect(second.assignment()).toEqual(revoked);
  const group = await described("moves");
  expect(group).toMatchObject({ type: "consumer", state: "Stable", protocol: "uniform" });
  for (const each of group.members) {
    expect(each).toMatchObject({ memberEpoch: group.assignmentEpoch, topics: ["moves"] });
    expect(each.targetAssignment).toEqual(each.assignment);
  }
  expect(await admin.listGroups()).toContainEqual(
    expect.objectContaining({ groupId: "moves", type: "consumer", membersCount: 2 }),
  );
});

it.each(["range", "cooperative-sticky"] as const)(
  "a classic %s group migrates member by member under load, and nothing is lost or repeated",
  async (assignor) => {
    const topic = `migrates-${assignor}`;
    await createTopic(topic, 6);
    const seen = new Seen();
    const classic = { groupProtocol: "classic", partitionAssignmentStrategy: [assignor] } as const;
    const workers = ["A", "B", "C"].map((name) => new Worker(name, member(topic, classic), seen));
    await Promise.all(workers.map(({ consumer }) => consumer.subscribe({ topics: [topic] })));
    const balanced = () => workers.every(({ partitions }) => partitions.length === 2);
    await eventually("two partitions each", balanced);
    const stopLoad = load(topic, 6);
    for (const [index, old] of [...workers].entries()) {
      await old.stop();
      const next = new Worker(`new ${old.name}`, member(topic), seen);
      workers[index] = next;
      await next.consumer.subscribe({ topics: [topic] });
      await eventually("two partitions each", balanced);
      await eventually("the new member reads", () => seen.by(next.name).length > 0);
      const { members, type } = await described(topic);
      expect(type).toBe("consumer");
      expect(members.filter(({ protocol }) => protocol === "classic")).toHaveLength(2 - index);
    }
    const count = await stopLoad();
    await eventually("all is seen", () => seen.isComplete(topic, 6, count));
    await Promise.all(workers.map((worker) => worker.stop()));
    expect(seen.duplicatesCount).toBe(0);
    const offsets = await admin.listGroupOffsets(topic);
    expect(offsets.map(({ offset }) => offset)).toEqual(Array(6).fill(count));
  },
);

it("the broker matches a string pattern against whole names, also of later topics", async () => {
  await createTopic("logs.a", 1);
  await createTopic("old.logs.a", 1);
  await using consumer = member("patterns", { groupRemoteAssignor: "range" });
  await consumer.subscribe({ pattern: "logs\\..*" });
  expect(consumer.assignment()).toEqual([{ topic: "logs.a", partition: 0 }]);
  await createTopic("logs.b", 1);
  await eventually("the new topic", () => consumer.assignment().length === 2);
  expect(await described("patterns")).toMatchObject({
    protocol: "range",
    members: [{ pattern: "logs\\..*" }],
  });
  await consumer.subscribe({ pattern: /^old\./ });
  expect(consumer.assignment()).toEqual([{ topic: "old.logs.a", partition: 0 }]);
  await expect(consumer.subscribe({ pattern: "(" })).rejects.toMatchObject({
    code: "INVALID_REGULAR_EXPRESSION",
  });
  await eventually("it has left", async () => (await described("patterns")).state === "Empty");
});

it("refuses an unknown assignor and the options of the classic protocol", async () => {
  await using consumer = member("refused", { groupRemoteAssignor: "fair" });
  await expect(consumer.subscribe({ topics: ["moves"] })).rejects.toMatchObject({
    code: "UNSUPPORTED_ASSIGNOR",
  });
  expect(() => member("refused", { sessionTimeoutMs: 10_000 })).toThrow(/consumer.session.timeout/);
  await using classic = member("refused", { groupProtocol: "classic" });
  await expect(classic.subscribe({ pattern: "a.*" })).rejects.toThrow(/groupProtocol "consumer"/);
});

it("a static member gets its partitions back, and its instance id is not shared", async () => {
  await createTopic("static", 4);
  const subscription = { topics: ["static"] };
  await using other = member("static");
  await other.subscribe(subscription);
  const first = member("static", { groupInstanceId: "one" });
  await first.subscribe(subscription);
  const owned = first.assignment();
  await using twin = member("static", { groupInstanceId: "one" });
  await expect(twin.subscribe(subscription)).rejects.toMatchObject({
    code: "UNRELEASED_INSTANCE_ID",
  });
  const { generationId } = await described("static");
  await first.close();
  await twin.subscribe(subscription);
  expect(twin.assignment()).toEqual(owned);
  expect((await described("static")).generationId).toBe(generationId);
});

it("transform copies each record once while members join and leave", async () => {
  await createTopic("input", 4);
  await createTopic("output", 1);
  const seen = new Seen();
  const reader = new Worker("reader", member("audit", { isolationLevel: "read_committed" }), seen);
  await reader.consumer.subscribe({ topics: ["output"] });
  const pipeline = async (transactionalId: string) => {
    const writer = new Producer({ bootstrapServers, transactionalId });
    const consumer = member("copies");
    await consumer.subscribe({ topics: ["input"] });
    let hasCopied = false;
    const running = consumer.transform({
      producer: writer,
      commitIntervalMs: 20,
      eachMessage: ({ offset, partition }, tx) => {
        hasCopied = true;
        return tx.send({ topic: "output", value: `${partition}/${offset}` });
      },
    });
    await eventually("a copy", () => hasCopied);
    return async () => {
      await consumer.close();
      await running;
      await writer.close();
    };
  };
  const stopLoad = load("input", 4);
  const stopFirst = await pipeline("first");
  const stopSecond = await pipeline("second");
  await stopFirst();
  const count = await stopLoad();
  await eventually("all is copied", () => seen.isComplete("output", 1, 4 * count));
  await stopSecond();
  await reader.stop();
  expect(seen.messages).toHaveLength(4 * count);
});

it("members keep their partitions when the coordinator is killed, and another can join", async () => {
  await createTopic("outage", 6);
  const seen = new Seen();
  const start = async (name: string) => {
    const worker = new Worker(name, member("outage", { autoCommitIntervalMs: 100 }), seen);
    await worker.consumer.subscribe({ topics: ["outage"] });
    return worker;
  };
  const workers = [await start("A"), await start("B")];
  const before = workers.map(({ partitions }) => partitions);
  const stopLoad = load("outage", 6);
  await cluster.killBroker((await described("outage")).coordinator);
  workers.push(await start("C"));
  const count = await stopLoad();
  await eventually("all is seen", () => seen.isComplete("outage", 6, count));
  for (const [index, had] of before.entries()) {
    expect(had).toEqual(expect.arrayContaining([...(workers[index]?.partitions ?? [])]));
  }
  expect(workers.map(({ partitions }) => partitions.length)).toEqual([2, 2, 2]);
  await Promise.all(workers.map((worker) => worker.stop()));
  expect(seen.duplicatesCount).toBe(0);
});

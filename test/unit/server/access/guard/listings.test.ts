/** A listing without rights is filtered, and writes no denial. */
import { beforeAll, describe, expect, test, vi } from "vitest";
import type { AdminCall, AdminMethod } from "../../../../../src/api/grpc/calls/method.ts";
import { ADMIN_METHODS } from "../../../../../src/api/grpc/methods/admin.ts";
import { GROUP_METHODS } from "../../../../../src/api/grpc/methods/groups.ts";
import { TRANSACTION_METHODS } from "../../../../../src/api/grpc/methods/transactions.ts";
import { decodedRequest } from "./decoded-request.ts";
import { aclOf, GuardedBroker } from "./guard-fixture.ts";

const METHODS = { ...ADMIN_METHODS, ...GROUP_METHODS, ...TRANSACTION_METHODS };
const DENIED = { code: "TOPIC_AUTHORIZATION_FAILED" };

describe.each(["enforce", "audit"])("with authorizer.mode=%s", (mode) => {
  let broker: GuardedBroker;
  beforeAll(async () => {
    broker = await GuardedBroker.start(["t"], { "authorizer.mode": mode });
  });

  function grpc(user: string, name: string, request: object): Promise<unknown> {
    const { ports } = broker.brokers.machine(1);
    const call = { broker: broker.as(user), ports, timeoutMs: 5_000 } as unknown as AdminCall;
    const method = METHODS[name] as AdminMethod<object, object>;
    const answer = method.handle(decodedRequest(method, request), call);
    return broker.settle(answer.catch((thrown: unknown) => thrown));
  }

  const denialsOf = (user: string) =>
    broker.auditLines().filter((line) => line["principal"] === `User:${user}`);

  test("listings are neither logged nor counted", async () => {
    const count = vi.spyOn(broker.brokers.machine(1).ports.meter, "count");
    await broker.kafka("ann", "Metadata", 12, { topics: null });
    await broker.kafka("ann", "ListGroups", 0, {});
    await broker.kafka("ann", "ListTransactions", 0, { stateFilters: [], producerIdFilters: [] });
    await grpc("ann", "Metadata", {});
    await grpc("ann", "ListGroups", {});
    await grpc("ann", "ListTransactions", {});
    const answers = [
      await grpc("ann", "Metadata", { topics: ["__consumer_offsets", "__transaction_state"] }),
      await grpc("ann", "DescribeCluster", {}),
    ];
    expect(answers).toMatchObject(
      mode === "enforce"
        ? [{ topics: [{ error: DENIED }, { error: DENIED }] }, { quorum: null }]
        : [{ topics: [{ partitions: [{}] }, { partitions: [{}] }] }, { quorum: { leaderId: 1 } }],
    );
    expect(denialsOf("ann")).toEqual([]);
    await grpc("bob", "DescribeLogDirs", {});
    const counted = count.mock.calls.filter(([name]) => name.includes("authorization_denials"));
    expect(counted).toHaveLength(1);
  });

  test("the sizes of a caller's topics need no right on the cluster", async () => {
    await broker.add([aclOf("cem", "describe topic t")]);
    const sizesFor = (user: string) => grpc(user, "DescribeLogDirs", { replicasOnly: true });
    const withheld = { path: "", totalBytes: -1, usableBytes: -1 };
    const replicas = expect.arrayContaining([expect.objectContaining({ topic: "t" })]);
    expect(await sizesFor("cem")).toMatchObject({ logDirs: [{ ...withheld, replicas }] });
    if (mode === "enforce")
      expect(await sizesFor("dan")).toEqual({ logDirs: [{ ...withheld, replicas: [] }] });
    expect([...denialsOf("cem"), ...denialsOf("dan")]).toEqual([]);
  });

  test("a selection leaves out hidden and missing topics without a denial", async () => {
    await broker.add([aclOf("fay", "describe topic t")]);
    const only = { topics: ["t", "t", "missing"] };
    expect(await grpc("fay", "Metadata", { only })).toMatchObject({ topics: [{ name: "t" }] });
    const seen = mode === "enforce" ? [] : [{ name: "t" }];
    expect(await grpc("gus", "Metadata", { only })).toMatchObject({ topics: seen });
    expect(await grpc("fay", "Metadata", { only: {} })).toMatchObject({ topics: [] });
    const sizes = (request: object) =>
      grpc("fay", "DescribeLogDirs", { replicasOnly: true, ...request });
    expect(await sizes({ only: {} })).toMatchObject({ logDirs: [{ replicas: [] }] });
    expect(await sizes({ only })).toMatchObject({ logDirs: [{ replicas: [{ topic: "t" }] }] });
    expect([...denialsOf("fay"), ...denialsOf("gus")]).toEqual([]);
  });

  test("a search reveals nothing that the caller may not describe", async () => {
    const partitions = [{ partitionIndex: 0, committedOffset: 0, committedMetadata: "streams/1" }];
    for (const groupId of ["a", "b", "c", "d"]) {
      const topics = [{ name: "t", partitions }];
      await broker.kafka("root", "OffsetCommit", 7, { groupId, memberId: "", topics });
    }
    await broker.add([
      ...["hal", "ida"].flatMap((user) =>
        ["b", "d"].map((id) => aclOf(user, `describe group ${id}`)),
      ),
      ...["hal", "jon"].map((user) => aclOf(user, "describe topic t")),
      aclOf("jon", "describe cluster kafka-cluster"),
    ]);
    const search = (user: string, wanted: object) => grpc(user, "ListGroups", { search: wanted });
    if (mode === "audit") {
      const all = { groups: [{ groupId: "a" }], omitted: 3 };
      expect(await search("ida", { topic: "t", limit: 1 })).toMatchObject(all);
      return;
    }
    const firstOfTwo = { groups: [{ groupId: "b" }], omitted: 1, hasHiddenGroups: undefined };
    for (const wanted of [{ topic: "t" }, { streams: true }]) {
      expect(await search("hal", { ...wanted, limit: 1 })).toMatchObject(firstOfTwo);
      expect(await search("ida", wanted)).toMatchObject({ groups: [], omitted: 0 });
      expect(await search("jon", wanted)).toMatchObject({ groups: [], hasHiddenGroups: true });
    }
    expect(await search("ida", { limit: 1 })).toMatchObject(firstOfTwo);
    expect(await search("jon", { limit: 0 })).toMatchObject({ groups: [], omitted: 4 });
    expect(await search("jon", { type: "other" })).toMatchObject({ code: "INVALID_REQUEST" });
    expect(["hal", "ida", "jon"].flatMap(denialsOf)).toEqual([]);
  });

  test("other requests are logged", async () => {
    await grpc("eve", "Metadata", { topics: ["t"] });
    await grpc("eve", "Metadata", { topics: ["__consumer_offsets"], allowAutoTopicCreation: true });
    await grpc("eve", "DescribeLogDirs", {});
    expect(denialsOf("eve").map((line) => line["resourceName"])).toEqual([
      "t",
      "__consumer_offsets",
      "kafka-cluster",
    ]);
  });
});

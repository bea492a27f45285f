/** Calls that any broker can answer, on a link that delays every answer. Time is virtual. */
import { expect, onTestFinished, test } from "vitest";
import { ClusterClient } from "../../../src/client/cluster/cluster-client.ts";
import { callLeaders, QUICK_ATTEMPT_MS } from "../../../src/client/cluster/leader-calls.ts";
import type { AttemptOptions } from "../../../src/client/cluster/transport.ts";
import { OttlaError } from "../../../src/core/model/errors.ts";
import { createMemoryPorts } from "../../../tools/support/memory-ports.ts";
import { MemoryCluster } from "./memory-cluster.ts";

async function setUp() {
  const { ports, world } = createMemoryPorts({ auto: false });
  const cluster = new MemoryCluster();
  cluster.createTopic("events", 1);
  const link = { delayMs: 0, isReceiving: false, callsCount: 0 };
  const connect = (address: never) => {
    const connection = cluster.connect(address);
    const call = async (name: never, request: never, options: AttemptOptions) => {
      const { delayMs, isReceiving } = link;
      link.callsCount++;
      if (isReceiving) void ports.timers.sleep(100).then(options.onReceiving);
      const limitMs = isReceiving ? (options.limitMs ?? options.timeoutMs) : options.timeoutMs;
      await ports.timers.sleep(Math.min(delayMs, limitMs));
      if (delayMs > limitMs) throw new OttlaError("REQUEST_TIMED_OUT", "late");
      return connection.call(name, request, options);
    };
    return { ...connection, call };
  };
  const environment = { transport: { connect }, clock: ports.clock, timers: ports.timers };
  const client = new ClusterClient({ bootstrapServers: "memory:1", environment });
  onTestFinished(() => client.close());
  const refresh = async (): Promise<string> => {
    const options = { timeoutMs: 30_000, allowAutoTopicCreation: false };
    const answer = client.refresh([], options).then(({ clusterId }) => clusterId, String);
    await world.runFor(31_000);
    return answer;
  };
  await refresh();
  return { client, link, refresh, world };
}

test("a delay of seconds to every broker only makes the attempts longer", async () => {
  const { link, refresh } = await setUp();
  link.delayMs = 3_000;
  expect(await refresh()).toBe("memory");
});

test("the attempts at a partition's leader grow too", async () => {
  const { client, link, world } = await setUp();
  const partitions = [{ topic: "events", partition: 0, timestamp: -1 }];
  const send = async (connection, _items, options) => {
    link.delayMs = 3_000;
    const answer = connection.call("ListOffsets", { partitions }, options);
    link.delayMs = 0;
    return (await answer).partitions;
  };
  const call = { items: partitions, attemptMs: QUICK_ATTEMPT_MS, send };
  const ends = callLeaders(client, call, { timeoutMs: 30_000 }).catch(String);
  await world.runFor(31_000);
  expect(await ends).toMatchObject([{ offset: 0 }]);
});

test("an answer that is arriving is not requested a second time", async () => {
  const { link, refresh } = await setUp();
  Object.assign(link, { delayMs: 20_000, isReceiving: true, callsCount: 0 });
  expect(await refresh()).toBe("memory");
  expect(link.callsCount).toBe(1);
});

test.each([true, false])(
  "after a late call, a broker is connected if it has answered another (%s)",
  async (answersOther) => {
    const { client, link, world } = await setUp();
    const ask = (delayMs: number): void => {
      link.delayMs = delayMs;
      const answer = client.connection(1)?.call("InitProducerId", {}, { timeoutMs: 1_000 });
      answer?.catch(() => undefined);
    };
    ask(2_000);
    if (answersOther) ask(10);
    await world.runFor(1_500);
    expect(client.status().brokers[0]?.connected).toBe(answersOther);
  },
);

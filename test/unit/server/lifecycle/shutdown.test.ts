import { expect, test } from "vitest";
import { parseBrokerConfig } from "../../../../src/core/config/parse-broker-config.ts";
import { Broker } from "../../../../src/server/broker/broker.ts";
import type { PartitionFetch } from "../../../../src/server/operations/fetch/fetch-api.ts";
import { createMemoryPorts } from "../../../../tools/support/memory-ports.ts";

const CONFIG = parseBrokerConfig(
  new Map([
    ["node.id", "1"],
    ["log.dirs", "/data"],
    ["listeners", "INTERNAL://node-1:9392,PLAINTEXT://node-1:9092"],
    ["controller.quorum.voters", "1@node-1:9392"],
    ["default.replication.factor", "1"],
    ["auto.create.topics.enable", "true"],
  ]),
);
const WAIT_MS = 300_000;

test("consumers of a broker that stops wait until their leader has gone, and no longer", async () => {
  const { ports, world } = createMemoryPorts({ auto: false });
  const broker = await world.settle(Broker.start(ports, CONFIG));
  await world.runUntil(() => broker.health().ready, 60_000);
  await world.settle(broker.topics(["a"], true));
  await world.runFor(1_000);
  const one: PartitionFetch = {
    topic: "a",
    partition: 0,
    offset: 0,
    currentLeaderEpoch: -1,
    lastFetchedEpoch: -1,
    maxBytes: 1_000,
  };
  const fetch = (): { readonly answered: boolean } => {
    const state = { answered: false };
    const limits = { minBytes: 1, maxBytes: 1_000, maxWaitMs: WAIT_MS };
    void broker.fetchOnce([one], limits).done.then(() => {
      state.answered = true;
    });
    return state;
  };
  const first = fetch();
  await world.runFor(1_000);
  expect(first.answered).toBe(false);
  const stopped = broker.shutdown();
  const second = fetch();
  await world.runFor(1);
  expect([first.answered, second.answered]).toEqual([false, false]);
  await world.settle(stopped);
  const last = fetch();
  await world.runFor(1);
  expect([first.answered, second.answered, last.answered]).toEqual([true, true, true]);
});

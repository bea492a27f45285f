import { expect, it } from "vitest";
import { systemClock } from "../../../src/adapters/system/system-clock.ts";
import { ClusterClient } from "../../../src/client/cluster/cluster-client.ts";
import { TopicWatch } from "../../../src/client/consumer/group/topic-watch.ts";
import { eventually } from "../../../tools/support/eventually.ts";
import { MemoryCluster } from "./memory-cluster.ts";

it("keeps what a pattern means while brokers that start do not know it yet", async () => {
  const brokers = new MemoryCluster();
  brokers.createTopic("logs", 2);
  let aheadMs = 0;
  const monotonicMs = () => systemClock.monotonicMs() + aheadMs;
  const cluster = new ClusterClient({
    bootstrapServers: brokers.bootstrapServers,
    environment: { transport: brokers, clock: { ...systemClock, monotonicMs } },
  });
  const answers: (readonly string[] | undefined)[] = [];
  const closing = new AbortController();
  const watch = new TopicWatch(cluster, {
    maxAgeMs: 300_000,
    signal: closing.signal,
    onTopics: (names) => {
      answers.push(names);
      if (names !== undefined) watch.watch(names, undefined);
    },
    onUnreachable: (error) => expect(error).toBeUndefined(),
  });
  const lookAgain = async () => {
    const count = answers.length;
    watch.refreshNow();
    await eventually("they are looked at again", () => answers.length > count);
    return answers.at(-1);
  };
  watch.follow(/^logs/);
  await eventually("they are known", () => answers.length > 0);
  expect(await lookAgain()).toEqual(["logs"]);
  brokers.topics.clear();
  brokers.starting = true;
  await lookAgain();
  aheadMs = 10_000;
  expect(await lookAgain()).toEqual(["logs"]);
  brokers.starting = false;
  await lookAgain();
  aheadMs = 20_000;
  expect(await lookAgain()).toEqual([]);
  closing.abort();
  cluster.close();
});

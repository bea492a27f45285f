/** A group's consumer with one handler, whose messages wait out a backoff longer than its poll interval. */
import { Consumer, type KeyOrderOptions } from "../../../../src/client/index.ts";
import type { Scenario } from "../scenario.ts";
import { DEDICATED_CONTROLLER, scenario } from "../script/script.ts";
import { Stage } from "./schedules.ts";

const BACKOFF_MS = 8_000;
const COUNT = 30;
const TOPICS = ["failing", "healthy"];

function backoffScenario(name: string, title: string, order: KeyOrderOptions): Scenario {
  return scenario(name, title, DEDICATED_CONTROLLER, async (script) => {
    const stage = new Stage(script);
    const { clock, timers } = stage.options.environment;
    const fill = async (topic: string): Promise<void> => {
      for (let at = 0; at < COUNT; at++) {
        await stage.done(
          stage.producer.send({ topic, key: `${at % 3}`, value: "x".repeat(5_000) }),
        );
      }
    };
    for (const topic of TOPICS) await stage.createTopic(topic, [2, 3, 4]);
    await fill("failing");
    const consumer = new Consumer({
      ...stage.options,
      groupId: "g",
      maxPollIntervalMs: 3_000,
      autoCommitIntervalMs: 500,
      // The failing partition's backlog could fill it.
      prefetchBytes: 65_536,
      maxPartitionFetchBytes: 16_384,
    });
    await stage.done(consumer.subscribe({ topics: TOPICS }));
    const attemptTimes: number[] = [];
    const done = { failing: [] as number[], healthy: [] as number[] };
    let [activeCount, mostActive] = [0, 0];
    const running = consumer.run({
      ...order,
      retry: { backoffMs: BACKOFF_MS },
      onError: ({ error }) => Promise.reject(error),
      eachMessage: async ({ offset, topic }) => {
        const fails =
          topic === "failing" && offset === 0 && attemptTimes.push(clock.monotonicMs()) === 1;
        mostActive = Math.max(mostActive, ++activeCount);
        await timers.sleep(offset < COUNT ? 10 : (offset % 3) * 200);
        activeCount--;
        if (fails) throw new Error("down");
        done[topic as keyof typeof done].push(offset);
      },
    });
    await script.until("the first attempt", () => attemptTimes.length > 0);
    await script.wait(500);
    await fill("healthy");
    await script.wait(4_000);
    script.expectEqual(
      "during the backoff",
      [done.failing, done.healthy.length],
      [order.orderBy ? [1, 2, 4, 5] : [], COUNT],
    );
    const offsets = await stage.done(consumer.committed([{ topic: "failing", partition: 0 }]));
    script.expect("no commit passes the message", (offsets[0]?.offset ?? 0) <= 0);
    // Slow handlers are running when the backoff ends.
    await fill("healthy");
    await script.until(
      "all are done",
      () => done.failing.length + done.healthy.length === 3 * COUNT,
      20_000,
    );
    const [firstMs = 0, secondMs = 0] = attemptTimes;
    script.expect("the backoff is not cut short", secondMs - firstMs >= BACKOFF_MS);
    script.expectEqual("handlers at once", mostActive, 1);
    const ofKey = done.failing.filter((offset) => offset % 3 === 0);
    script.expectEqual(
      "the order",
      ofKey,
      Array.from({ length: COUNT / 3 }, (_, at) => 3 * at),
    );
    await stage.done(
      Promise.all([consumer.close(), running, stage.admin.close(), stage.producer.close()]),
    );
  });
}

export const BACKOFF_SCENARIOS: readonly Scenario[] = [
  backoffScenario("backoff-of-keys", "other keys and partitions run during a key's backoff", {
    orderBy: "key",
    maxPendingMessages: 6,
  }),
  backoffScenario("backoff-of-partitions", "other partitions run during a partition's backoff", {}),
];

/** A group's consumer skips nothing: after a failed loop, a slow handler, a pause or retention. */

import { systemDiagnostics } from "../../../../src/adapters/system/system-diagnostics.ts";
import {
  Consumer,
  type ConsumerOptions,
  type GapEvent,
  type MessageFailure,
  type OttlaError,
  Producer,
} from "../../../../src/client/index.ts";
import type { Scenario } from "../scenario.ts";
import { DEDICATED_CONTROLLER, type Script, scenario } from "../script/script.ts";
import { Stage } from "./schedules.ts";

type Options = Partial<ConsumerOptions>;

const POLL_MS = 3_000;
const OUTAGE = new Error("connection refused");
const PROTOCOLS: Readonly<Record<string, Options>> = {
  eager: {},
  cooperative: { partitionAssignmentStrategy: ["cooperative-sticky"] },
  consumer: { groupProtocol: "consumer" },
};

/** Each group reads a topic of its own name. */
export class Groups extends Stage {
  readonly warnings: string[] = [];

  async fill(topic: string, count: number, partitions = 1): Promise<void> {
    await this.done(this.admin.createTopics([{ name: topic, partitions }]));
    const records = Array.from({ length: count * partitions }, (_, at) => ({
      partition: at % partitions,
      key: "key",
      value: `${at}`,
    }));
    await this.done(this.producer.sendBatch(topic, records));
  }

  async join(groupId: string, options: Options = {}): Promise<Consumer> {
    const warn = (message: string): void => void this.warnings.push(message);
    const environment = {
      ...this.options.environment,
      diagnostics: { ...systemDiagnostics, warn },
    };
    const consumer = new Consumer({ ...this.options, environment, groupId, ...options });
    await this.done(consumer.subscribe({ topics: [groupId] }));
    return consumer;
  }

  async committed(groupId: string): Promise<number | null | undefined> {
    return (await this.done(this.admin.listGroupOffsets(groupId)))[0]?.offset;
  }

  sleep(durationMs: number): Promise<void> {
    return this.options.environment.timers.sleep(durationMs);
  }
}

export function progress(
  name: string,
  title: string,
  play: (script: Script, groups: Groups) => Promise<void>,
): Scenario {
  return scenario(name, title, DEDICATED_CONTROLLER, async (script) => {
    const groups = new Groups(script);
    await play(script, groups);
    await groups.done(Promise.all([groups.admin.close(), groups.producer.close()]));
  });
}

const failedLoop = progress(
  "failed-loop",
  "no commit passes the message that a loop failed on",
  async (script, groups) => {
    await groups.fill("loop", 5);
    const consumer = await groups.join("loop", { enableAutoCommit: false });
    const stored: number[] = [];
    const loop = async (failsAt: number): Promise<void> => {
      try {
        for await (const { offset } of consumer) {
          try {
            if (offset === failsAt) throw OUTAGE;
            stored.push(offset);
          } finally {
            await consumer.commit();
          }
        }
      } catch {
        await consumer.commit();
      }
    };
    await groups.done(loop(2));
    script.expectEqual("the commit after the failure", await groups.committed("loop"), 2);
    const again = loop(-1);
    await script.wait(1_000);
    script.expectEqual("what is stored", stored, [0, 1, 2, 3, 4]);
    script.expectEqual("the commit of the last message", await groups.committed("loop"), 5);
    await groups.done(Promise.all([consumer.close(), again]));
  },
);

const MODES = {
  message: {},
  partitions: { partitionsConsumedConcurrently: 2 },
  key: { orderBy: "key", concurrency: 2 },
  batch: {},
} as const;

function slowHandler(name: string, title: string, tookMs: number, options: Options): Scenario {
  return progress(name, title, async (script, groups) => {
    await groups.done(groups.admin.createTopics([{ name: "dead" }]));
    for (const [mode, order] of Object.entries(MODES)) {
      await groups.fill(mode, 3);
      const consumer = await groups.join(mode, { maxPollIntervalMs: POLL_MS, ...options });
      const letters: unknown[] = [];
      const handled = new Set<number>();
      let [slowCount, mostSlowCount] = [0, 0];
      const handle = async ({ offset }: { readonly offset: number }): Promise<void> => {
        if (offset !== 1) return void handled.add(offset);
        mostSlowCount = Math.max(mostSlowCount, ++slowCount);
        await (tookMs === Number.POSITIVE_INFINITY ? new Promise(() => {}) : groups.sleep(tookMs));
        slowCount--;
      };
      const running = consumer.run({
        ...order,
        ...(mode === "batch"
          ? { eachBatch: async ({ messages }) => void (await Promise.all(messages.map(handle))) }
          : { eachMessage: handle }),
        retry: { attempts: 2 },
        deadLetter: {
          topic: "dead",
          onSent: ({ attempts, error, raw }) =>
            void letters.push([raw.offset, attempts, (error as OttlaError).code]),
        },
      });
      await script.until(`${mode}: the status names the handler`, () =>
        consumer.status().problems.some((each) => each.startsWith(`${mode}-0 at offset`)),
      );
      await script.until(`${mode}: the dead letter`, () => letters.length > 0, 120_000);
      await script.until(`${mode}: the others`, () => handled.size === 2);
      await script.wait(1_000);
      script.expectEqual(`${mode}: the dead letters`, letters, [[1, 2, "SLOW_HANDLER"]]);
      script.expectEqual(`${mode}: the problems`, consumer.status().problems, []);
      if (Number.isFinite(tookMs)) script.expectEqual(`${mode}: at once`, mostSlowCount, 1);
      await groups.done(Promise.all([consumer.close(), running]));
      script.expectEqual(`${mode}: the commit`, await groups.committed(mode), 3);
    }
  });
}

const slowLoop = progress(
  "slow-loop",
  "a loop or a transform that is always too slow for a message fails",
  async (script, groups) => {
    const producer = new Producer({
      ...groups.options,
      transactionalId: "slow",
      transactionTimeoutMs: POLL_MS,
    });
    for (const way of ["loop", "transform"]) {
      await groups.fill(way, 1);
      const consumer = await groups.join(way, way === "loop" ? { maxPollIntervalMs: POLL_MS } : {});
      let count = 0;
      const handle = (): Promise<void> => {
        count++;
        return groups.sleep(3 * POLL_MS);
      };
      const loop = async (): Promise<void> => {
        for await (const _ of consumer) await handle();
      };
      const running =
        way === "loop"
          ? loop()
          : consumer.transform({
              producer,
              eachMessage: async (_, transaction) => {
                await transaction.send({ topic: "loop", value: "out" });
                await handle();
              },
            });
      const code = await groups.done(running.catch((error: OttlaError) => error.code));
      script.expectEqual(`${way}: the end`, [code, count], ["SLOW_HANDLER", 3]);
      await groups.done(consumer.close());
      script.expect(`${way}: nothing is committed`, !(await groups.committed(way)));
    }
    await groups.done(producer.close());
  },
);

const nearlySlow = progress(
  "handler-within-the-poll-interval",
  "the poll interval starts with the message, also after a wait",
  async (script, groups) => {
    await groups.fill("timely", 1);
    const consumer = await groups.join("timely", { maxPollIntervalMs: 10_000 });
    const seen: number[] = [];
    const running = (async () => {
      for await (const { offset } of consumer) {
        seen.push(offset);
        await groups.sleep(9_900);
      }
    })();
    for (const waitMs of [16_700, 17_300, 17_700]) {
      await script.wait(waitMs);
      await groups.done(groups.producer.send({ topic: "timely", value: "next" }));
    }
    await script.wait(15_000);
    script.expectEqual("what was delivered", seen, [0, 1, 2, 3]);
    await groups.done(Promise.all([consumer.close(), running]));
  },
);

const pause = progress(
  "pause-over-rebalances",
  "a pause lasts until resume or skip, also for a partition that leaves and comes back",
  async (script, groups) => {
    for (const [name, options] of Object.entries(PROTOCOLS)) {
      await groups.fill(name, 2, 4);
      const consumer = await groups.join(name, options);
      const [failing, ...others] = consumer.assignment();
      consumer.pause(others);
      const failures: MessageFailure[] = [];
      let handledCount = 0;
      const running = consumer.run({
        eachMessage: ({ offset, partition }) => {
          if (partition === failing?.partition && offset === 0) throw OUTAGE;
          handledCount++;
        },
        onError: (failure) => void failures.push(failure),
      });
      await script.until(`${name}: the failure`, () => failures.length > 0);
      const visit = async (meanwhile: () => void): Promise<void> => {
        const other = await groups.join(name, options);
        const isShared = () => [consumer, other].every((each) => each.assignment().length === 2);
        await script.until(`${name}: two partitions have moved`, isShared, 30_000);
        meanwhile();
        await groups.done(other.close());
        await script.until(
          `${name}: they are back`,
          () => consumer.assignment().length === 4,
          30_000,
        );
        await script.wait(1_000);
      };
      await visit(() => script.expectEqual(`${name}: paused`, consumer.paused().length, 4));
      script.expectEqual(`${name}: during the pause`, [handledCount, failures.length], [0, 1]);
      failures[0]?.skip();
      await script.until(`${name}: skip ends its pause`, () => handledCount === 1);
      await visit(() => consumer.resume(others));
      script.expectEqual(`${name}: after resume`, [handledCount, consumer.paused()], [7, []]);
      await groups.done(Promise.all([consumer.close(), running]));
    }
  },
);

const passedFailure = progress(
  "pause-of-a-passed-failure",
  "an error pauses a partition no longer once another member has processed the message",
  async (script, groups) => {
    await groups.fill("passed", 1);
    const consumer = await groups.join("passed");
    const running = consumer.run({ eachMessage: () => Promise.reject(OUTAGE), onError: () => {} });
    await script.until("the pause", () => consumer.paused().length === 1);
    await groups.done(consumer.unsubscribe());
    const other = await groups.join("passed", { enableAutoCommit: false });
    await groups.done(other.commit([{ topic: "passed", partition: 0, offset: 1 }]));
    await groups.done(other.close());
    await groups.done(consumer.subscribe({ topics: ["passed"] }));
    script.expectEqual("paused", consumer.paused(), []);
    await groups.done(Promise.all([consumer.close(), running]));
  },
);

const outage = progress(
  "outage-without-options",
  "a run with only a handler stores each message once after an outage",
  async (script, groups) => {
    await groups.fill("outage", 3);
    const consumer = await groups.join("outage");
    const stored: number[] = [];
    let isDown = true;
    const running = consumer.run({
      eachMessage: ({ offset }) => {
        if (isDown) throw OUTAGE;
        stored.push(offset);
      },
    });
    await script.wait(400_000);
    script.expect("the process is warned again", groups.warnings.length > 1);
    isDown = false;
    await script.until("all is stored", () => stored.length === 3, 31_000);
    script.expectEqual("what is stored", stored, [0, 1, 2]);
    await groups.done(Promise.all([consumer.close(), running]));
  },
);

const overtaken = progress(
  "consumer-outside-the-log",
  "a position outside the log goes to the oldest record, and the program is told",
  async (script, groups) => {
    await groups.fill("gone", 10);
    const place = { topic: "gone", partition: 0 };
    await groups.done(groups.admin.deleteRecords([{ ...place, beforeOffset: 6 }]));
    await groups.done(groups.admin.alterGroupOffsets("gone", [{ ...place, offset: 2 }]));
    const consumer = await groups.join("gone", { autoOffsetReset: "latest" });
    const expectReset = async (sentence: string): Promise<void> => {
      const first = await groups.done(consumer.messages().next());
      script.expectEqual("the first message", first.value.offset, 6);
      for (const told of [groups.warnings, consumer.status().warnings]) {
        script.expect(`the program is told that ${sentence}`, `${told.at(-1)}`.includes(sentence));
      }
    };
    await expectReset("offsets 2 to 5 were deleted");
    consumer.seek({ ...place, offset: 99 });
    await expectReset("offset 99 is beyond the end");
    const gaps: GapEvent[] = [];
    consumer.on("gap", (gap) => gaps.push(gap));
    consumer.seek({ ...place, offset: 0 });
    await script.until("the event", () => gaps.length > 0);
    script.expectEqual("the gap", [gaps[0]?.fromOffset, gaps[0]?.toOffset], [0, 6]);
    script.expectEqual("process warnings", groups.warnings.length, 2);
    await groups.done(consumer.close());
  },
);

const readAhead = progress(
  "reader-that-reads-ahead",
  "messages from next() wait for acknowledge, and delay no rebalance",
  async (script, groups) => {
    await groups.fill("ahead", 6);
    const consumer = await groups.join("ahead");
    const messages = consumer.messages();
    const take = async () => (await groups.done(messages.next())).value;
    const read = [await take(), await take(), await take(), await take()];
    await script.wait(40_000);
    script.expectEqual("the commit before acknowledge", await groups.committed("ahead"), 0);
    script.expectEqual("the warnings", groups.warnings.length, 1);
    script.expectEqual("the warnings of status()", consumer.status().warnings, groups.warnings);
    for (const at of [3, 0]) consumer.acknowledge(read[at]);
    await groups.done(consumer.commit());
    script.expectEqual("the commit after acknowledge", await groups.committed("ahead"), 1);
    await groups.done(messages.return?.() ?? Promise.reject(OUTAGE));
    const again = await take();
    script.expectEqual("the message after the reader's end", again.offset, 1);
    consumer.acknowledge(again);
    await take();
    const other = await groups.join("ahead");
    script.expectEqual("the commit at the rebalance", await groups.committed("ahead"), 2);
    script.expectEqual("health", consumer.status().healthy, true);
    await groups.done(Promise.all([consumer.close(), other.close()]));
    consumer.acknowledge(read[2]);
  },
);

export const PROGRESS_SCENARIOS: readonly Scenario[] = [
  failedLoop,
  readAhead,
  slowHandler("slow-handler", "a slow handler spends its attempts", 3 * POLL_MS, {}),
  slowHandler(
    "hung-handler",
    "a handler that never returns spends its attempts",
    Number.POSITIVE_INFINITY,
    {
      groupProtocol: "consumer",
    },
  ),
  slowLoop,
  nearlySlow,
  pause,
  passedFailure,
  outage,
  overtaken,
];

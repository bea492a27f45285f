import { assert } from "../../src/core/base/assert.ts";
import { BASICS } from "./basics.ts";
import { FAILURES } from "./failures.ts";
import type { Lesson } from "./lesson.ts";

export const SANDBOX: Lesson = {
  path: "sandbox",
  name: "Sandbox",
  title: "Break a real cluster",
  text: "Three Kafka-compatible brokers are running in this tab. A producer writes records, each broker keeps a copy, and a consumer reads them. Kill a broker or cut its cable, and watch the others take over.",
  async prepare(stage) {
    await stage.createTopic(3);
    await stage.rebalance("add");
    await stage.producers.sendMany(9);
    await stage.settled();
    stage.producers.setTraffic(true);
  },
  steps: [],
};

export const LESSONS: readonly Lesson[] = [SANDBOX, ...BASICS, ...FAILURES];

export function lessonAt(path: string): Lesson {
  const lesson = LESSONS.find((each) => each.path === path);
  assert(lesson !== undefined, "the lesson exists");
  return lesson;
}

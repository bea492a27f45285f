/** Consumers that leave their group while other parts of their program go on with them. */
import { expect, it } from "vitest";
import { systemTimers } from "../../../src/adapters/system/system-timers.ts";
import type { OttlaError } from "../../../src/client/index.ts";
import type { Timers } from "../../../src/ports/clock.ts";
import { eventually } from "../../../tools/support/eventually.ts";
import { HeldAnswers, makeTopic, textConsumer } from "../../support/consume.ts";
import { admin, bootstrapServers } from "./cluster.ts";

it("who is being closed begins nothing any more, and leaves", async () => {
  await makeTopic(admin, "left-closing", 1);
  const consumer = textConsumer({ bootstrapServers, groupId: "left-closing" });
  const begun: Promise<unknown>[] = [];
  const onRevoked = (): void => {
    begun.push(consumer.subscribe({ topics: ["left-closing"] }));
    begun.push(consumer.assign([{ topic: "left-closing", partition: 0 }]));
  };
  await consumer.subscribe({ topics: ["left-closing"], onRevoked });
  await consumer.close();
  const [group] = await admin.describeGroups(["left-closing"]);
  expect(group?.members).toEqual([]);
  const settled = await Promise.allSettled(begun);
  const codes = settled.map((each) => ("reason" in each ? (each.reason as OttlaError).code : ""));
  expect(codes).toEqual(["CLOSED", "CLOSED"]);
});

it("what is read by hand stays, however hastily the group was left before", async () => {
  await makeTopic(admin, "left-by-hand", 1);
  const at = { topic: "left-by-hand", partition: 0 };
  await using consumer = textConsumer({
    bootstrapServers,
    groupId: "left-by-hand",
    groupInstanceId: "one",
  });
  const onRevoked = () => new Promise<void>(() => undefined);
  await consumer.subscribe({ topics: ["left-by-hand"], onRevoked });
  await consumer.unsubscribe({ timeoutMs: 50 });
  await consumer.assign([{ ...at, offset: 0 }]);
  await consumer.endOffsets([at]);
  expect(consumer.assignment()).toEqual([at]);
});

it("who reads by hand before the group knows that it left may come back", async () => {
  await makeTopic(admin, "comes-back", 1);
  const at = { topic: "comes-back", partition: 0 };
  const transport = new HeldAnswers();
  const hasty: Timers = {
    ...systemTimers,
    after: (delayMs, callback) => systemTimers.after(Math.min(delayMs, 100), callback),
  };
  await using consumer = textConsumer({
    bootstrapServers,
    groupId: "comes-back",
    environment: { transport, timers: hasty },
  });
  await consumer.subscribe({ topics: ["comes-back"] });
  transport.holdFrom("leave");
  await consumer.unsubscribe();
  await consumer.assign([{ ...at, offset: 0 }]);
  const subscribed = consumer.subscribe({ topics: ["comes-back"] });
  transport.release();
  await subscribed;
  expect(consumer.assignment()).toEqual([at]);
});

it("who wants other topics while the first ones come waits for the others", async () => {
  for (const topic of ["wanted-first", "wanted-then"]) await makeTopic(admin, topic, 1);
  await using consumer = textConsumer({ bootstrapServers, groupId: "wanted" });
  let end = (): void => undefined;
  const begun = new Promise<void>((resolve) => {
    const onAssigned = (): Promise<void> => {
      resolve();
      return new Promise((done) => {
        end = done;
      });
    };
    void consumer.subscribe({ topics: ["wanted-first"], onAssigned });
  });
  await begun;
  const subscribed = consumer.subscribe({ topics: ["wanted-then"] });
  end();
  await subscribed;
  expect(consumer.assignment()).toEqual([{ topic: "wanted-then", partition: 0 }]);
});

it("who is told that partitions go is not told again that they are lost meanwhile", async () => {
  await makeTopic(admin, "told", 1);
  await using consumer = textConsumer({ bootstrapServers, groupId: "told" });
  let toldCount = 0;
  let end = (): void => undefined;
  const onRevoked = (): Promise<void> => {
    toldCount++;
    return new Promise((done) => {
      end = done;
      if (toldCount > 1) done();
    });
  };
  await consumer.subscribe({ topics: ["told"], onRevoked });
  await consumer.unsubscribe({ timeoutMs: 50 });
  end();
  await consumer.subscribe({ topics: ["told"], onRevoked });
  expect(toldCount).toBe(1);
});

it("what the program was never given is not lost for it", async () => {
  await makeTopic(admin, "never-given", 1);
  const transport = new HeldAnswers();
  await using consumer = textConsumer({
    bootstrapServers,
    groupId: "never-given",
    environment: { transport },
  });
  const told: string[] = [];
  const subscription = {
    topics: ["never-given"],
    onAssigned: () => void told.push("assigned"),
    onLost: () => void told.push("lost"),
  };
  // It has a partition, and does not know yet where to begin.
  transport.holdFrom("fetch");
  void consumer.subscribe(subscription);
  await eventually("it asks for its offset", () => transport.heldCount > 0);
  await consumer.unsubscribe({ timeoutMs: 50 });
  const subscribed = consumer.subscribe(subscription);
  transport.release();
  await subscribed;
  expect(told).toEqual(["assigned"]);
});

/** More short-lived producers than `max.producer.states` allows. */
import { DEDICATED_CONTROLLER, scenario } from "../script/script.ts";

const [A, B] = [2, 3];
const ADMITTED_COUNT = 75;

export const producerFlood = scenario(
  "producer-flood",
  "new producers wait while active ones fill the budget, and a retry is recognized after a restart and a failover",
  { ...DEDICATED_CONTROLLER, properties: { "max.producer.states": "100" } },
  async (script) => {
    const first = script.send("first");
    await script.answer(first);
    for (let count = 1; count < ADMITTED_COUNT; count++) {
      await script.answer(script.send(`other ${count}`));
    }
    await script.wait(2_000);
    const late = script.send("late");
    script.expectEqual("one more waits", await script.answer(late), "THROTTLING_QUOTA_EXCEEDED");
    script.losePower(B);
    script.start(B);
    await script.wait(2_000);
    await script.untilAtRest();
    script.kill(A);
    await script.untilLeader(B);
    await script.wait(2_000);
    first.outcome = "waiting";
    script.clients.dispatch(first, { to: B });
    script.expectEqual("a retry", await script.answer(first), "acknowledged");
    script.expectEqual("is not written", script.logEnd(B), ADMITTED_COUNT);
    for (const { node } of script.cluster.brokers) node.wallOffsetMs = 600_000;
    await script.wait(2_500);
    await script.deliver(late);
    script.expectEqual("idle producers make room", late.offset, ADMITTED_COUNT);
  },
);

import { expect, test } from "vitest";
import { Script } from "../../../tools/sim/scenarios/script/script.ts";

test("a cluster is not at rest while a broker is taken for its former life", async () => {
  const { failure } = await Script.play({}, async (script) => {
    await script.untilAtRest();
    const former = script.image;
    script.kill(3);
    script.start(3);
    await script.until("it runs again", () => script.broker(3).running !== undefined);
    script.expect("nobody has missed it", script.image.brokers === former.brokers);
    await script.untilAtRest();
    const [before, after] = [former, script.image].map(({ brokers }) => brokers.get(3)?.epoch ?? 0);
    script.expect("it is registered anew", (after ?? 0) > (before ?? 0));
  });
  expect(failure).toBeUndefined();
});

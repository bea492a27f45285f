import { expect, test } from "vitest";
import { OttlaError } from "../../../src/core/model/errors.ts";
import { type Fixture, play } from "../../../tools/sim/invariants/fixture.ts";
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

test("a broker may be refused as a duplicate only while the controller's clock stands still", async () => {
  const script = (frozenId: number) => async (fixture: Fixture) => {
    await fixture.status(1, { role: "leader" });
    fixture.cluster.broker(frozenId).node.clock.freeze(1_000);
    const refusal = new OttlaError("DUPLICATE_BROKER_REGISTRATION", "broker 2 is registered");
    fixture.cluster.broker(2).node.onFatal("cannot register", refusal);
  };
  expect(await play(() => ({}), script(1))).toBeUndefined();
  expect(await play(() => ({}), script(3))).toMatch(/^a broker does not end itself/);
});

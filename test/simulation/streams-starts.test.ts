/** Starts of a streams application after a deployment, and beside another instance. */
import { expect, onTestFinished, test, vi } from "vitest";
import { Topology } from "../../src/streams/index.ts";
import { Clients } from "../../src/streams/runtime/clients.ts";
import { numbers, type Stage, streamsScenario } from "../../tools/sim/scenarios/streams/stage.ts";

async function play(script: (stage: Stage) => Promise<void>): Promise<void> {
  const { failure } = await streamsScenario("start", "a start", script).run();
  expect(failure?.message).toBeUndefined();
}

function rating(otherJoin: string): Topology {
  const topology = new Topology();
  const rates = topology.table(numbers("rates"));
  const input = topology.stream(numbers("in"));
  const finals = input.window({ sizeMs: 1_000 }).count("n").final();
  if (otherJoin === "records") input.join(rates, (_, rate) => rate).to(numbers("other"));
  if (otherJoin === "windows") finals.join(rates, (_, rate) => rate).to(numbers("other"));
  finals.join(rates, (_, rate) => rate).to(numbers("out"));
  return topology;
}

test.each([
  ["none", "records"],
  ["none", "windows"],
  ["records", "none"],
])(
  "a join finds its earlier row after the table's other join changes from %s to %s",
  (before, after) =>
    play(async (stage) => {
      await stage.create(1, "in", "rates", "other");
      const startMs = Date.UTC(2025, 11, 31, 23);
      await stage.send("rates", "a", 1, startMs);
      await stage.send("in", "a", 0, startMs + 100);
      await stage.send("rates", "a", 2, startMs + 200);
      const { app } = stage.start("one", rating(before));
      await stage.until(() => app.status().records.processed, 3);
      await app.close();
      stage.start("one", rating(after));
      await stage.send("in", "a", 0, startMs + 5_000);
      await stage.outputIs(1);
    }),
);

test("an instance accepts offsets that were set by hand, while another makes the first commits", () =>
  play(async (stage) => {
    await stage.create(2, "in");
    const offsets = [0, 1].map((partition) => ({ topic: "in", partition, offset: 0 }));
    await stage.admin.alterGroupOffsets("app", offsets);
    const [, handSet] = await stage.admin.listGroupOffsets("app");
    const spy = vi.spyOn(Clients.prototype, "groupOffsets");
    onTestFinished(() => spy.mockRestore());
    // A slow answer, from between the first commits of the two tasks.
    spy.mockImplementationOnce(async () => {
      stage.start("fast");
      await stage.producer.send({ topic: "in", partition: 1, key: "d", value: "1" });
      await stage.outputIs(1);
      return [(await stage.admin.listGroupOffsets("app"))[0]!, handSet!];
    });
    const slow = stage.start("slow");
    await stage.until(() => slow.error ?? slow.app.status().state, "running");
  }));

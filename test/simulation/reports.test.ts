import { afterEach, expect, test, vi } from "vitest";
import { Producer } from "../../src/client/index.ts";
import { type Simulation, SimulationError, simulate } from "../../src/simulation/index.ts";

const options = { brokers: 1, topics: ["t"], faults: ["processes"] } as const;
const failureOf = (run: Promise<unknown>): Promise<SimulationError> =>
  run.then(
    () => expect.unreachable(),
    (error) => error,
  );

async function startsOnce(sim: Simulation, crashes = true): Promise<void> {
  let starts = 0;
  sim.process(
    "app",
    async ({ clientOptions, sleep }) => {
      starts++;
      const producer = new Producer(clientOptions);
      for (;;)
        await producer.send({ topic: "t", value: `${Math.random()}` }).then(() => sleep(200));
    },
    { crashes, instances: 2 },
  );
  await sim.runFor(4_000);
  if (starts > 2) throw new RangeError("it started again");
}

afterEach(() => {
  vi.unstubAllEnvs();
  vi.useRealTimers();
});

test("a failure is shrunk to the fault that matters, and its seed replays it", async () => {
  const error = await failureOf(simulate(options, startsOnce));
  expect(error).toBeInstanceOf(SimulationError);
  expect(error.cause).toBeInstanceOf(RangeError);
  expect(error.faults).toEqual([expect.stringMatching(/app-\d crashes/)]);
  expect(error.message).toMatch(/Faults, shrunk from \d+ to 1:.*> .* crashes.*starts again/s);
  expect(error.message).toContain(`OTTLA_SEED=${error.seed}`);

  vi.stubEnv("OTTLA_SEED", `${error.seed}`);
  const replayed = await failureOf(simulate({ ...options, seeds: [999] }, startsOnce));
  expect(replayed.timeline).toEqual(error.timeline);
  for (const line of error.timeline) expect(replayed.message).toContain(line);
  vi.stubEnv("OTTLA_SEED", "x");
  await expect(simulate(options, startsOnce)).rejects.toThrow('OTTLA_SEED is "x"');
});

test("a wait that never ends fails with its condition, or with the limit", async () => {
  const never = (sim: Simulation) => sim.until(() => sim.seed < 0, { timeoutMs: 100 });
  await expect(simulate({ brokers: 1 }, never)).rejects.toThrow(
    /sim.seed < 0\) is still false.*\nLine: .*reports.test/,
  );
  await expect(simulate({ brokers: 1, maxVirtualMs: 50 }, never)).rejects.toThrow(
    "maxVirtualMs (50)",
  );
});

test("the trace is the same beside another simulation and under fake timers", async () => {
  const run = () => simulate({ ...options, seeds: 1 }, (sim) => startsOnce(sim, false));
  const alone = await run();
  expect(alone).toMatchObject([{ seed: 1, faults: [] }]);
  vi.useFakeTimers();
  expect(await Promise.all([run(), run()])).toEqual([alone, alone]);
});

test("a process that gives up on the cluster is pointed to restartOnError", async () => {
  const run = simulate({ brokers: 1 }, async (sim) => {
    await sim.killBroker(1);
    sim.process("app", ({ clientOptions }) =>
      new Producer(clientOptions).send({ topic: "t", value: "1" }),
    );
    await sim.runFor(200_000);
  });
  await expect(run).rejects.toThrow("set restartOnError");
});

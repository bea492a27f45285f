import { expect, test } from "vitest";
import { runScale, type ScaleOptions, type StepReport } from "../../tools/sim/scale/scale-run.ts";

async function stepsOf(options: Omit<ScaleOptions, "seed">): Promise<Map<string, StepReport>> {
  const steps = new Map<string, StepReport>();
  await runScale({ ...options, seed: 1 }, (report) => steps.set(report.step, report));
  return steps;
}

test.each([true, false])("a small cluster recovers at every step (whole: %s)", async (whole) => {
  const steps = await stepsOf({ brokersCount: 6, partitionsCount: 60, restartsCount: 6, whole });
  expect([...steps.keys()].at(-1)).toBe("rolling restart of 6");
  expect(steps.get("idle")?.entriesCount).toBe(0);
  expect(steps.get("broker killed")).toMatchObject({ entriesCount: 1 });
  // A killed process closes its sockets. A lost rack is noticed only by the session timeout.
  expect(steps.get("broker killed")?.virtualMs).toBeLessThan(1_000);
  expect(steps.get("rack lost")?.virtualMs).toBeGreaterThan(1_500);
  expect(steps.get("create topics")?.metadataBytes).toBeGreaterThan(60 * 5 * 200);
});

test("one check moves all leaders back, however many steps that takes", async () => {
  const options = { brokersCount: 6, partitionsCount: 4_000, restartsCount: 0, whole: false };
  const balanced = (await stepsOf(options)).get("leaders balanced");
  expect(balanced?.entriesCount).toBeGreaterThan(2);
  // The run checks the balance every 5 virtual seconds.
  expect(balanced?.virtualMs).toBeLessThan(6_000);
});

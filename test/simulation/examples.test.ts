import { simulate } from "ottla/simulation";
import { expect, test } from "vitest";

test.each([
  ["double-charge", /was charged \d+ times/],
  ["lost-job", /mailed.size === 20\) is still false/],
  ["duplicate-send", /20 orders became 2\d records/],
  ["lost-write", /60 orders were acknowledged, and \d+ are stored/],
  ["half-transfer", /balance is -\d+/],
  ["lost-payment", /20 orders became 1\d payments/],
])(
  "the bug of %s is found within 50 seeds, and its fix passes that seed",
  async (name, message) => {
    const example = await import(`../../examples/simulation/${name}.js`);
    const run = (seeds: number | number[], fixed: boolean) =>
      simulate({ ...example.options, seeds, shrink: false }, (sim) => example.test(sim, fixed));
    const error = await run(50, false).catch((thrown) => thrown);
    expect(error.message).toMatch(/^Seed \d+: test failed/);
    expect(error.cause.message).toMatch(message);
    const [passed] = await run([error.seed], true);
    expect(passed?.faults).not.toEqual([]);
    await example.close?.();
  },
);

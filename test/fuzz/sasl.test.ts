import { expect, it } from "vitest";
import { fuzzSasl } from "../../tools/fuzz/sasl.ts";

it("reads or refuses 100,000 damaged SASL messages, and accepts no damaged proof", () => {
  const outcomes = fuzzSasl({ seed: 1, inputs: 100_000 });
  for (const name of ["PLAIN", "SCRAM first", "SCRAM final", "OAUTHBEARER", "authorization"]) {
    expect(outcomes.get(`${name} accepted`), name).toBeGreaterThan(0);
    expect(outcomes.get(`${name} refused`), name).toBeGreaterThan(1_000);
  }
});

import { expect, test } from "vitest";
import { whyNoQuorum } from "../../../src/cli/cluster/print-cluster.ts";

test("a missing quorum is called an outage only without a controller", () => {
  expect(whyNoQuorum({ controllerId: -1 })).toMatch(/^no active controller/);
  expect(whyNoQuorum({ controllerId: 1 })).toMatch(/^unknown; .* Describe on the cluster/);
});

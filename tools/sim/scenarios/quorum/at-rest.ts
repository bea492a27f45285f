/** A cluster at rest leaves out pings and checks, and must still notice a failed link. */
import { scenario } from "../script/script.ts";

/** Longer than a leader checks complete ISRs after a change. */
const REST_MS = 15_000;

export const votersAtRest = scenario(
  "voters-at-rest",
  "three voters at rest send no pings, and still notice that the link between two followers has failed",
  {},
  async (script) => {
    await script.wait(REST_MS);
    let pingsCount = 0;
    script.cluster.network.onSend.push(({ channel }) => {
      if (channel === "offsets") pingsCount++;
    });
    await script.wait(5_000);
    script.expectEqual("pings", pingsCount, 0);
    script.cut([2], [3]);
    await script.until("one of them is set aside", () => script.said(/aside/).length > 0, 30_000);
  },
);

export const isrAtRest = scenario(
  "isr-at-rest",
  "a leader at rest loses the link to a follower, while the metadata stays the same: the ISR shrinks",
  { brokers: 3, voters: 1, replicas: [2, 3], minIsr: 1, overrides: { replicaLagTimeMaxMs: 1_000 } },
  async (script) => {
    await script.produce("m1");
    await script.wait(REST_MS);
    script.cut([2], [3]);
    await script.deliver(script.clients.prepare("m2"), 2_500);
    script.expectEqual("the ISR", script.isr, "2");
  },
);

/** KAFKA-9835's neighbour: retention must not take what is not committed. */
import { DEDICATED_CONTROLLER, LEADER_ACKS, scenario, TOPIC } from "../script/script.ts";

const [A, B, C] = [2, 3, 4];
const LARGE = "x".repeat(400_000);

export const retentionBelowHighWatermark = scenario(
  "retention-below-high-watermark",
  "records expire while followers are away: nothing at or above the high watermark is deleted",
  {
    ...DEDICATED_CONTROLLER,
    configs: { ...LEADER_ACKS, "retention.ms": "2000", "segment.bytes": "1048576" },
    overrides: { retentionCheckIntervalMs: 1_000 },
  },
  async (script) => {
    script.cut([A], [B, C]);
    for (let count = 0; count < 8; count++) {
      const sent = script.send(`${count} ${LARGE}`, { acks: 1 });
      await script.answer(sent);
    }
    await script.untilIsr(A);
    await script.wait(4_000);
    script.expectEqual("A has all of it", script.log(A)?.startOffset, 0);
    // Kept from here on, so that what was committed can be compared to the end.
    const operations = [{ key: "retention.ms", operation: "set", value: "-1" }] as const;
    const resources = [{ resource: "topic", name: TOPIC, operations }] as const;
    const kept = script.clients.call(1, "alter configs", (api) =>
      api.controller("alter-configs", { resources, validateOnly: false }, 5_000),
    );
    await script.until("nothing expires any more", () => kept.settled);
    await script.wait(1_000);
    script.join([A], [B, C]);
    await script.untilIsr(A, B, C);
    script.expectEqual("B has all of it, too", script.log(B)?.startOffset, 0);
  },
);

/** KAFKA-15586: detection of unclean shutdowns. */
import { DEDICATED_CONTROLLER, scenario } from "../script/script.ts";

const [A, B, C] = [2, 3, 4];

export const uncleanRestart = scenario(
  "unclean-restart",
  "without an fsync before each acknowledgement only a clean stop vouches for a log: a killed broker leaves the ELR",
  { ...DEDICATED_CONTROLLER, configs: { "flush.messages": "10000" } },
  async (script) => {
    await script.produce("m1");
    script.kill(C);
    await script.untilIsr(A, B);
    script.cut([A], [B]);
    await script.stop(B);
    script.expectEqual("B is eligible", [script.isr, script.elr], [`${A}`, `${B}`]);
    const stopped = epochOf();
    script.start(B);
    await script.until("B is back", () => epochOf() > stopped);
    script.expectEqual("and still eligible after a clean stop", script.elr, `${B}`);
    const killed = epochOf();
    script.kill(B);
    script.start(B);
    await script.until("B is back again", () => epochOf() > killed);
    script.expectEqual("but not after it was killed", script.elr, "");

    function epochOf(): number {
      return script.image.brokers.get(B)?.epoch ?? -1;
    }
  },
);

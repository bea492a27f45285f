/** An ISR change that gets no response must not block the high watermark for ever. */
import type { ControllerUp } from "../../../../src/core/metadata/session-messages.ts";
import { DEDICATED_CONTROLLER, scenario } from "../script/script.ts";

const [CONTROLLER, A, B, C] = [1, 2, 3, 4];
const REQUEST_TIMEOUT_MS = 3_000;

export const isrChangeWithoutAnswer = scenario(
  "isr-change-without-answer",
  "a replica and the controller die while the replica is being taken into the ISR: the others go on without it",
  { ...DEDICATED_CONTROLLER, overrides: { requestTimeoutMs: REQUEST_TIMEOUT_MS } },
  async (script) => {
    await script.produce("m1");
    script.kill(C);
    await script.untilIsr(A, B);
    script.start(C);
    await script.untilSent("A wants C in the ISR", ({ from, channel, message }) => {
      const up = message as ControllerUp;
      const isRequest = channel === "controller" && up.type === "request";
      return isRequest && up.name === "alter-partition" && from.node.name === `broker-${A}`;
    });
    script.kill(CONTROLLER, C);
    await script.wait(REQUEST_TIMEOUT_MS + 1_000);
    script.start(CONTROLLER);
    await script.until("C is fenced", () => script.image.brokers.get(C)?.fenced === true);
    script.expectEqual("C is not in the ISR", script.isr, `${A},${B}`);
    await script.produce("m2");
  },
);

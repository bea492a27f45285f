/** KIP-497, KIP-841: failures while the proposed ISR differs from the committed one. */
import type { ControllerUp } from "../../../../src/core/metadata/session-messages.ts";
import type { SentMessage } from "../../../../src/simulation/world/network/network-events.ts";
import { DEDICATED_CONTROLLER, type Script, scenario } from "../script/script.ts";

const [CONTROLLER, A, B, C] = [1, 2, 3, 4];

export const isrChangeUnderWay = scenario(
  "isr-change-under-way",
  "while an ISR change is under way the high watermark waits for the old members and for the new ones",
  DEDICATED_CONTROLLER,
  async (script) => {
    await script.produce("m1");
    await shrink(script);
    await grow(script);
    await script.untilIsr(A, B, C);
  },
);

async function shrink(script: Script): Promise<void> {
  script.cut([A], [C]);
  await script.untilSent("A wants C out of the ISR", isProposal);
  script.mute([A], [CONTROLLER]);
  const waits = script.send("while it shrinks", { timeoutMs: 20_000 });
  await script.wait(1_000);
  script.expectEqual("C is in the ISR and must have it", waits.outcome, "waiting");
  script.unmute([A], [CONTROLLER]);
  await script.untilIsr(A, B);
  script.expectEqual("A and B are enough now", await script.answer(waits), "acknowledged");
}

async function grow(script: Script): Promise<void> {
  script.join([A], [C]);
  await script.untilSent("A wants C back in the ISR", isProposal);
  script.mute([CONTROLLER], [A]);
  await script.until("the controller has taken C in", () => script.isr === `${A},${B},${C}`);
  script.cut([A], [C]);
  const waits = script.send("while it grows", { timeoutMs: 20_000 });
  await script.wait(1_000);
  script.expectEqual("C may be elected and must have it", waits.outcome, "waiting");
  script.unmute([CONTROLLER], [A]);
  script.join([A], [C]);
  script.expectEqual("C has it now", await script.answer(waits, 20_000), "acknowledged");
}

function isProposal({ from, channel, message }: SentMessage): boolean {
  if (channel !== "controller" || from.node.name !== `broker-${A}`) return false;
  const up = message as ControllerUp;
  return up.type === "request" && up.name === "alter-partition";
}

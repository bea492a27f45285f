/** KIP-903, KAFKA-14139. */
import type { ControllerUp } from "../../../../src/core/metadata/session-messages.ts";
import { DEDICATED_CONTROLLER, type Script, scenario } from "../script/script.ts";

const [CONTROLLER, A, B, C] = [1, 2, 3, 4];

export const staleIsrProposal = scenario(
  "stale-isr-proposal",
  "a follower begins another life while its leader's proposal to take the former one in is under way",
  DEDICATED_CONTROLLER,
  async (script) => {
    await script.produce("m1");
    await playOnce(script, () => {});
    await script.untilAtRest();
    await playOnce(script, () => script.wipe(B));
    script.join([A, C], [B]);
    await script.untilIsr(A, B, C);
    script.expectEqual("B has everything again", script.logEnd(B), script.logEnd(A));
  },
);

async function playOnce(script: Script, meanwhile: () => void): Promise<void> {
  script.kill(B);
  await script.untilIsr(A, C);
  await script.produce(`without B ${script.logEnd(A)}`);
  const old = epochOf(script);
  script.start(B);
  await script.untilSent("the leader wants B in the ISR", ({ from, channel, message }) => {
    const up = message as ControllerUp;
    const isProposal = channel === "controller" && up.type === "request";
    return isProposal && up.name === "alter-partition" && from.node.name === `broker-${A}`;
  });
  script.mute([A], [CONTROLLER]);
  const boot = epochOf(script);
  script.expect("the proposal names B's life after the first crash", boot > old);
  script.kill(B);
  meanwhile();
  script.cut([A, C], [B]);
  script.start(B);
  await script.until(
    "B lives another life",
    () => epochOf(script) > boot && !isFenced(script),
    1_900,
  );
  script.unmute([A], [CONTROLLER]);
  await script.wait(300);
  script.expectEqual("the proposal was refused", script.isr, `${A},${C}`);
  script.join([A, C], [B]);
}

function epochOf(script: Script): number {
  return script.image.brokers.get(B)?.epoch ?? -1;
}

function isFenced(script: Script): boolean {
  return script.image.brokers.get(B)?.fenced === true;
}

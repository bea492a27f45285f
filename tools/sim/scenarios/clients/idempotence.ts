/** KIP-98, KIP-360: a batch that is retried after a lost response is written once. */

import { DEDICATED_CONTROLLER, type Script, scenario } from "../script/script.ts";
import type { Sent } from "../script/scripted-clients.ts";

const [A, B, C] = [2, 3, 4];

export const idempotence = scenario(
  "idempotence",
  "answers are lost and batches sent again: to the next leader, after a restart, and too late",
  DEDICATED_CONTROLLER,
  async (script) => {
    const producer = script.clients.producer();
    const first = script.send("p0", { producer });
    await script.answer(first);
    const flight = ["p1", "p2", "p3", "p4", "p5"].map((value) => script.send(value, { producer }));
    await script.until("all lie in A's log", () => script.logEnd(A) === 6);
    script.kill(A);
    await script.untilLeader(B);
    for (const sent of flight) await script.deliver(sent);
    for (const [index, sent] of flight.entries()) {
      script.expectEqual(`${sent.value} is known`, await again(script, sent), 1 + index);
    }
    script.expectEqual(
      "what is older than the last five is called written, but not where",
      await again(script, first),
      -1,
    );
    script.expectEqual("nothing is written again", script.logEnd(B), 6);
    script.start(A);
    await script.untilAtRest();
    for (const id of [A, B, C]) await script.stop(id);
    script.start(A, B, C);
    await script.untilAtRest();
    for (const sent of flight) {
      script.expectEqual(`${sent.value} is still known`, await again(script, sent), sent.offset);
    }
    const next = script.send("p6", { producer });
    script.expectEqual("the sequence goes on", await script.answer(next), "acknowledged");
  },
);

/** Sends the same bytes anew: the offset that is answered, or the error. */
async function again(script: Script, sent: Sent): Promise<number | string> {
  const copy = { ...sent, outcome: "waiting", offset: -1 };
  script.clients.dispatch(copy, { to: script.leader });
  const outcome = await script.answer(copy);
  return outcome === "acknowledged" ? copy.offset : outcome;
}

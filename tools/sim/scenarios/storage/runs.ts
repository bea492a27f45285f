/** Runs of batches. The journal collects the batches, and a graceful stop stores them as one entry. */
import { isBatchKey, keyOffset } from "../../../../src/server/storage/segments/keys.ts";
import { flipRecord } from "../../faults/damage.ts";
import type { Scenario } from "../scenario.ts";
import { DEDICATED_CONTROLLER, type Script, scenario } from "../script/script.ts";

const [CONTROLLER, A, B, C] = [1, 2, 3, 4];
const SHAPE = { ...DEDICATED_CONTROLLER, overrides: { journalMaxBytes: 2 ** 26 } };

/** The last offset of each entry in the broker's first segment. */
function storedKeys(script: Script, id: number): readonly number[] {
  const node = script.broker(id).node.disk.node(script.log(id)?.at(0)?.store ?? "");
  const entries = node?.type === "store" ? [...node.state.entries()] : [];
  return entries.filter(({ key }) => isBatchKey(key)).map(({ key }) => keyOffset(key));
}

const cut = scenario(
  "run-cut",
  "a replica truncates inside a run: it keeps the batches below the cut",
  SHAPE,
  async (script) => {
    await script.produce("m0", "m1");
    script.cut([A], [CONTROLLER, B, C]);
    script.send("m2");
    await script.until("A alone has m2", () => script.logEnd(A) === 3);
    await script.until("B or C leads", () => script.leader === B || script.leader === C);
    await script.produce("n2");
    script.join([A], [CONTROLLER, B, C]);
    await script.untilAtRest();
    script.expectEqual("a shorter run is left", storedKeys(script, A), [1]);
    script.expectEqual("m2 is gone", await script.everything(), ["m0", "m1", "n2"]);
  },
);

const flip = scenario(
  "run-bit-flip",
  "a bit flips inside a run of the next leader: no consumer gets it",
  SHAPE,
  async (script) => {
    await script.produce("m0", "m1", "m2");
    await script.stop(B);
    script.expectEqual("B has one run", storedKeys(script, B), [2]);
    flipRecord(script.broker(B), 1);
    script.start(B);
    await script.untilAtRest();
    script.kill(A);
    await script.untilLeader(B);
    script.expectEqual("B serves nothing", (await script.read({ from: B })).values, []);
    script.start(A);
    await script.until("B sets its log aside", () => script.said(/replica quarantined/).length > 0);
    await script.untilAtRest();
    script.expectEqual("nothing is lost", await script.everything(), ["m0", "m1", "m2"]);
  },
);

export const RUN_SCENARIOS: readonly Scenario[] = [cut, flip];

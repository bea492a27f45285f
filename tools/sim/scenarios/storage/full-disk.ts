/** CockroachDB #32631, and LevelDB itself: after a full disk, later writes succeed but are lost. */
import { DEDICATED_CONTROLLER, scenario } from "../script/script.ts";

const [A, B, C] = [2, 3, 4];

export const fullDisk = scenario(
  "full-disk",
  "a leader's disk is full for ten seconds; leadership moves, the cluster goes on, and nothing is lost",
  DEDICATED_CONTROLLER,
  async (script) => {
    await script.produce("m1");
    const { disk } = script.broker(A).node;
    disk.full = true;
    const refused = script.send("on a full disk");
    await script.untilLeader(B, 2_000);
    script.expect("A did not acknowledge", (await script.answer(refused)) !== "acknowledged");
    for (let count = 0; count < 10; count++) await script.produce(`meanwhile ${count}`);
    await script.wait(10_000);
    disk.full = false;
    await script.untilIsr(A, B, C);
    for (let count = 0; count < 10; count++) await script.produce(`afterwards ${count}`);
    script.kill(A, B, C);
    await script.wait(500);
    script.start(A, B, C);
    await script.untilAtRest();
    script.expectEqual("A has everything", script.logEnd(A), script.logEnd(B));
  },
);

/** hashicorp/raft #503, etcd #15247: a process whose disk hangs looks alive to the network. */
import { DEDICATED_CONTROLLER, scenario } from "../script/script.ts";

const [A, B] = [2, 3];

export const hungDisk = scenario(
  "hung-disk",
  "a leader's disk hangs while its heartbeats go on: it hands over within five seconds",
  DEDICATED_CONTROLLER,
  async (script) => {
    await script.produce("m1");
    script.broker(A).node.disk.hang(20_000);
    const waits = script.send("m2", { timeoutMs: 1_500 });
    await script.untilLeader(B, 5_000);
    const seenByA = () => script.broker(A).running?.api.justLostLeaders();
    await script.until("A names itself to its clients no more", () => seenByA()?.has(A) === true);
    script.expect("A did not acknowledge", (await script.answer(waits)) !== "acknowledged");
    await script.produce("m3");
    await script.wait(20_000);
    await script.untilAtRest();
    script.expect("A may lead again", seenByA()?.size === 0);
  },
);

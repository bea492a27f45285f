/** A gap in KIP-320: a consumer that has an offset but no leader epoch. Seed 2869771534. */
import { DEDICATED_CONTROLLER, scenario } from "../script/script.ts";

const [CONTROLLER, A, B, C] = [1, 2, 3, 4];

export const fallenLeader = scenario(
  "fallen-leader",
  "a leader that has not heard of its fall is asked for an offset that its successor wrote",
  DEDICATED_CONTROLLER,
  async (script) => {
    await script.produce("m1");
    const never = await script.read({ from: A, offset: 2 });
    script.expectEqual("A knows what nobody has written", never.error, "OFFSET_OUT_OF_RANGE");
    script.cut([A], [CONTROLLER, B, C]);
    await script.untilLeader(B);
    await script.produce("m2", "m3");
    const early = await script.read({ from: A, offset: 2 });
    script.expectEqual("now A sends the consumer away", early.error, "NOT_LEADER_OR_FOLLOWER");
    const { values } = await script.read({ from: B, offset: 2 });
    script.expectEqual("which goes on at its place", values, ["m3"]);
    script.join([A], [CONTROLLER, B, C]);
    await script.untilAtRest();
  },
);

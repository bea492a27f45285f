/** KAFKA-8069: a clock jump must not expire the offsets of an active group. */
import { scenario } from "../script/script.ts";
import { GROUP_OVERRIDES, ScriptedGroup } from "../script/scripted-members.ts";

/** Beyond the default retention of offsets. */
const JUMP_MS = 400 * 86_400_000;

export const offsetsOfALiveGroup = scenario(
  "offsets-of-a-live-group",
  "clocks jump by over a year and back while a group lives: what it has committed stays",
  { overrides: GROUP_OVERRIDES },
  async (script) => {
    await script.produce("one", "two", "three");
    const group = new ScriptedGroup(script, "living");
    await group.found();
    const member = group.add("member");
    await group.untilStable();
    await group.commit(member, 2);
    for (const offsetMs of [JUMP_MS, -JUMP_MS, 0]) {
      for (const { node } of script.cluster.brokers) node.wallOffsetMs = offsetMs;
      await group.goOn(2_000);
      script.expectEqual("the offset is there", await group.committed(), 2);
    }
    await group.untilStable();
  },
);

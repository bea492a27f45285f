/** KAFKA-8069: a clock jump must not expire the offsets of an active group. */
import { scenario } from "../script/script.ts";
import { GROUP_OVERRIDES, ScriptedGroup } from "../script/scripted-members.ts";

const EIGHT_DAYS_MS = 8 * 86_400_000;

export const offsetsOfALiveGroup = scenario(
  "offsets-of-a-live-group",
  "clocks jump by eight days and back while a group lives: what it has committed stays",
  { overrides: GROUP_OVERRIDES },
  async (script) => {
    await script.produce("one", "two", "three");
    const group = new ScriptedGroup(script, "living");
    await group.found();
    const member = group.add("member");
    await group.untilStable();
    await group.commit(member, 2);
    for (const offsetMs of [EIGHT_DAYS_MS, -EIGHT_DAYS_MS, 0]) {
      for (const { node } of script.cluster.brokers) node.wallOffsetMs = offsetMs;
      await group.goOn(2_000);
      script.expectEqual("the offset is there", await group.committed(), 2);
    }
    await group.untilStable();
  },
);

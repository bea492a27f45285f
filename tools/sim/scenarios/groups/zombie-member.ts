/** KAFKA-16147: a member that was paused past its session timeout resumes and tries to commit. */
import { scenario } from "../script/script.ts";
import { GROUP_OVERRIDES, ScriptedGroup, SESSION_MS } from "../script/scripted-members.ts";

export const zombieMember = scenario(
  "zombie-member",
  "a member sleeps past its session, another takes its partition: what the first commits is refused",
  { overrides: GROUP_OVERRIDES },
  async (script) => {
    await script.produce("one", "two", "three");
    const group = new ScriptedGroup(script, "zombies");
    await group.found();
    const sleeper = group.add("sleeper");
    await group.untilStable();
    await group.commit(sleeper, 1);
    const other = group.add("other");
    await group.untilStable();
    const late = await group.commit(sleeper, 3, sleeper.generation - 1);
    script.expectEqual("an old generation is refused", late.error?.code, "ILLEGAL_GENERATION");
    sleeper.asleep = true;
    await group.goOn(SESSION_MS + 1_000);
    await group.until("the other one has everything", () => other.owned.length === 1);
    await group.commit(other, 2);
    const zombie = await group.commit(sleeper, 3);
    script.expectEqual("the zombie is refused", zombie.error?.code, "UNKNOWN_MEMBER_ID");
    script.expectEqual("what counts is the owner's", await group.committed(), 2);
    sleeper.asleep = false;
    await group.untilStable();
    script.expectEqual("there is one owner", sleeper.owned.length + other.owned.length, 1);
  },
);

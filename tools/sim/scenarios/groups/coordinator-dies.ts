/**
 * The coordinator dies at each step of a rebalance and of a commit. Its successor must know
 * everything that a client was told. Unacknowledged changes may or may not survive.
 */
import { type Script, scenario } from "../script/script.ts";
import { GROUP_OVERRIDES, ScriptedGroup } from "../script/scripted-members.ts";

export const coordinatorDiesInARebalance = scenario(
  "coordinator-dies-in-a-rebalance",
  "the coordinator dies while members join, between join and sync, and while they sync",
  { overrides: GROUP_OVERRIDES },
  async (script) => {
    const group = new ScriptedGroup(script, "moved");
    await group.found();
    group.add("first");
    group.add("second");
    await group.untilStable();
    const steps: readonly (readonly [string, (name: string) => Promise<void>])[] = [
      [
        "as one joins",
        async (name) => {
          const late = group.add(name);
          await group.until("it is known", () => late.memberId !== "");
          await group.until("it joins again", () => late.waits);
        },
      ],
      [
        "between join and sync",
        async (name) => {
          for (const member of [...group.members, group.add(name)]) member.holdsBack = true;
          const { members } = group;
          await group.until("all have joined", () =>
            members.every(({ state }) => state === "syncing"),
          );
        },
      ],
      [
        "as all sync",
        async (name) => {
          const late = group.add(name);
          await group.until("it syncs", () => late.state === "syncing" && late.waits);
        },
      ],
      [
        "as soon as they are told",
        async (name) => {
          const late = group.add(name);
          await group.until("it is in", () => late.state === "stable");
        },
      ],
    ];
    for (const [what, play] of steps) {
      const { generation } = group;
      await play(what.replaceAll(" ", "-"));
      await takeOver(script, group);
      for (const member of group.members) member.holdsBack = false;
      await group.untilStable();
      script.expect(`${what}: its generation rises`, group.generation > generation);
      const ownersCount = group.members.filter(({ owned }) => owned.length > 0).length;
      script.expectEqual(`${what}: the partition has an owner`, ownersCount, 1);
    }
  },
);

export const commitThatNobodyHas = scenario(
  "commit-that-nobody-has",
  "a coordinator that is cut off takes a commit and dies: it was not acknowledged, or it is there",
  { overrides: GROUP_OVERRIDES },
  async (script) => {
    await script.produce("one", "two", "three");
    const group = new ScriptedGroup(script, "cut");
    await group.found();
    const member = group.add("member");
    await group.untilStable();
    await group.commit(member, 1);
    const { coordinator, groupId } = group;
    const others = script.replicas.filter((id) => id !== coordinator);
    script.cut([coordinator], others);
    const place = { topic: "orders", partition: 0, leaderEpoch: -1, metadata: "", retentionMs: -1 };
    const { memberId, generation: generationId } = member;
    const identity = { groupId, memberId, generationId, groupInstanceId: null };
    const called = script.clients.call(coordinator, "a commit of 2", (api) =>
      api.offsetCommit({ ...identity, offsets: [{ ...place, offset: 2 }] }),
    );
    await script.wait(200);
    script.losePower(coordinator);
    await group.until("another one coordinates", () => group.coordinator !== coordinator);
    script.join([coordinator], others);
    script.start(coordinator);
    const isTold = called.value !== undefined && called.value.error === undefined;
    const committed = await group.committed();
    script.expect("what was acknowledged is there", !isTold || committed === 2, `${committed}`);
    await group.untilStable();
  },
);

async function takeOver(script: Script, group: ScriptedGroup): Promise<void> {
  const { coordinator } = group;
  script.losePower(coordinator);
  await group.until("another one coordinates", () => group.coordinator !== coordinator);
  script.start(coordinator);
  await group.until("the cluster is at rest", () => script.cluster.atRest, 60_000);
}

/** A group reads a partition from its start only if it was added after the group began. */
import { NONE } from "../../../../src/core/model/ids.ts";
import { scenario, TOPIC } from "../script/script.ts";
import { GROUP_OVERRIDES, ScriptedGroup } from "../script/scripted-members.ts";

export const partitionAddedToAGroup = scenario(
  "partition-added-to-a-group",
  "a partition is added and the coordinator dies: the next one starts the group at its beginning, and not in an older one",
  { overrides: GROUP_OVERRIDES },
  async (script) => {
    const group = new ScriptedGroup(script, "growing");
    const grow = async (partitionsCount: number): Promise<void> => {
      const request = { topic: TOPIC, partitionsCount, assignment: [], validateOnly: false };
      await group.ask("more partitions", async (api) => {
        await api.controller("create-partitions", request, 5_000);
        return { error: undefined };
      });
      await group.goOn(1_000);
    };
    await group.found();
    await grow(2);
    const member = group.add("member");
    await group.untilStable();
    await group.commit(member, 0);
    await grow(3);
    const first = group.coordinator;
    script.kill(first);
    await group.until(
      "another broker coordinates",
      () => ![first, NONE].includes(group.coordinator),
    );
    const partitions = [1, 2].map((partition) => ({ topic: TOPIC, partition }));
    const fetched = await group.ask("a fetch of the offsets", (api) =>
      api.offsetFetch({
        groupId: group.groupId,
        partitions,
        requireStable: false,
        starts: "offsets",
      }),
    );
    const offsets = fetched.partitions.map(({ offset }) => offset);
    script.expectEqual("only the later partition has a start", offsets, [NONE, 0]);
    script.start(first);
  },
);

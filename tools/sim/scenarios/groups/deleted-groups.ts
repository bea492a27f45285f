/** Groups are deleted while a replica of the offsets topic is away. It must never bring them back. */
import { type BrokerId, NONE } from "../../../../src/core/model/ids.ts";
import { OFFSETS_TOPIC } from "../../../../src/core/model/internal-topics.ts";
import { SHORTEST_ABSENCE_MS } from "../../../../src/core/replica/cleaned-offsets.ts";
import type { Scenario } from "../scenario.ts";
import { type Script, scenario } from "../script/script.ts";
import { ScriptedGroup, ScriptedMember } from "../script/scripted-members.ts";
import { moveLeader, TRANSACTIONAL } from "../script/scripted-transactions.ts";

const AWAY = 4;
const CLEANING_MS = 8_000;

/** Returns one of the groups. Their long names make the tombstones worth a cleaning. */
async function deleteWhileAway(script: Script): Promise<ScriptedGroup> {
  const groups = Array.from(
    { length: 200 },
    (_, index) => new ScriptedGroup(script, `${index}`.padEnd(1_000, "g")),
  );
  const first = groups[0] as ScriptedGroup;
  await first.found();
  await moveLeader(script, OFFSETS_TOPIC, [2, 3, AWAY]);
  for (const group of groups)
    await group.commit(new ScriptedMember(script, group.groupId, "tool"), 0, NONE);
  script.expectEqual("the offset is committed", await first.committed(), 0);
  await script.untilAtRest();
  script.kill(AWAY);
  await first.ask("the deletion", async (api) => {
    const deleted = await api.deleteGroups(groups.map(({ groupId }) => groupId));
    return { error: deleted.find(({ error }) => error !== undefined)?.error };
  });
  await script.wait(CLEANING_MS);
  return first;
}

function recordsCount(script: Script, id: BrokerId): number {
  const key = `${script.image.topicIds.get(OFFSETS_TOPIC)}-0`;
  const log = script.cluster.logs
    .replicas(key)
    .find(({ node }) => node === script.broker(id).node.name);
  const stored = new Set(log?.batches.map((batch) => batch.compacted ?? batch));
  return [...stored].reduce((sum, batch) => sum + batch.recordsCount, 0);
}

async function expectDeleted(script: Script, group: ScriptedGroup): Promise<void> {
  script.start(AWAY);
  await script.untilAtRest();
  await script.wait(CLEANING_MS);
  const counts = [2, 3, AWAY].map((id) => recordsCount(script, id));
  script.expectEqual("no replica has a record left", counts, [0, 0, 0]);
  await moveLeader(script, OFFSETS_TOPIC, [AWAY, 2, 3]);
  script.expectEqual("the group stays deleted", await group.committed(), NONE);
}

const replicaAway = scenario(
  "groups-deleted-while-a-replica-is-away",
  "tombstones of the offsets topic wait for every replica, and then go without another write",
  TRANSACTIONAL,
  async (script) => {
    const group = await deleteWhileAway(script);
    script.expect("the leader keeps the tombstones", recordsCount(script, 2) > 0);
    await expectDeleted(script, group);
  },
);

const replicaMovedBack = scenario(
  "groups-deleted-while-a-replica-is-moved",
  "a replica that was moved off and back while it was away has missed tombstones, and copies the log again",
  {
    ...TRANSACTIONAL,
    properties: { ...TRANSACTIONAL.properties, "offsets.topic.replication.factor": "3" },
  },
  async (script) => {
    const group = await deleteWhileAway(script);
    await moveLeader(script, OFFSETS_TOPIC, [2, 3]);
    await script.wait(SHORTEST_ABSENCE_MS + CLEANING_MS);
    script.expectEqual("the tombstones are gone", recordsCount(script, 2), 0);
    await moveLeader(script, OFFSETS_TOPIC, [2, 3, AWAY]);
    await expectDeleted(script, group);
  },
);

export const DELETED_GROUP_SCENARIOS: readonly Scenario[] = [replicaAway, replicaMovedBack];

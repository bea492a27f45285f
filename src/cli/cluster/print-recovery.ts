/** The output of `ottla cluster recover`. */

import { OFFSETS_TOPIC, TRANSACTION_STATE_TOPIC } from "../../core/model/internal-topics.ts";
import type { Recovery } from "../../main/recover-cluster.ts";
import type { PartitionOutcome } from "../../server/recovery/recovered-image.ts";
import { count, formatTable, printable, styledIf } from "../output.ts";
import { formatTieredData, tieredReport } from "./print-tiered-data.ts";

type Report = ReturnType<typeof recoveryReport>;
type Partition = Report["partitions"][number];

/** What an incomplete internal topic means for applications. */
const CONSEQUENCES: ReadonlyMap<string, string> = new Map([
  [OFFSETS_TOPIC, "Groups may go back to older committed offsets, or lose them."],
  [TRANSACTION_STATE_TOPIC, "Transactions may hang, or be complete in only some partitions."],
  ["_schemas", "The newest schemas may be missing, and their ids would be given out again."],
]);

export function recoveryReport({ plan, backup }: Recovery) {
  const { directory, image, missingCount, self, uncommittedCount, voters } = plan.before;
  return {
    nodeId: self.id,
    clusterId: image.clusterId,
    executed: backup !== undefined,
    alreadyRecovered: plan.isDone,
    verified: plan.isVerified,
    backup: backup ?? null,
    metadata: {
      directory,
      lastIndex: image.index,
      lastTerm: image.term,
      uncommittedCount,
      missingCount,
      voters: voters.map(({ id }) => id),
    },
    lost: plan.lost,
    surviving: plan.surviving,
    onLostMachines: plan.onLostMachines,
    partitions: plan.partitions
      .map(({ damage, stored, ...partition }) => ({
        ...partition,
        logStartOffset: stored?.logStartOffset ?? null,
        logEndOffset: stored?.logEndOffset ?? null,
        damage: damage ?? null,
      }))
      .sort((left, right) => left.topic.localeCompare(right.topic, "en")),
    tiered: tieredReport(plan.tiered),
    restoredTopics: plan.restoredTopics,
    unassigned: plan.unassigned.map(({ topic, partition, topicId }) => ({
      topic,
      partition,
      topicId,
    })),
  };
}

export function formatRecovery(report: Report): string {
  const { nodeId, metadata, partitions } = report;
  const start = `Start node ${nodeId} with the same settings. Once it is ready, start the other nodes.`;
  if (report.alreadyRecovered)
    return `Node ${nodeId} is already recovered. Nothing was changed.\n${start}`;
  const list = (ids: readonly number[]): string => ids.join(", ") || "none";
  const atRisk = partitions.filter(({ outcome }) => outcome === "behind" || outcome === "offline");
  return [
    `Node ${nodeId} of cluster ${report.clusterId}, with voters ${list(metadata.voters)}`,
    `Metadata log: term ${metadata.lastTerm}, index ${metadata.lastIndex}, in ${metadata.directory}`,
    `Lost nodes: ${list(report.lost)}. Other nodes, expected back with their data: ${list(report.surviving)}.`,
    ...survivorLines(report),
    "",
    partitions.length === 0 ? "There are no topics." : topicsTable(partitions),
    ...(atRisk.length === 0 ? [] : ["", riskTable(atRisk)]),
    ...damageLines(partitions),
    ...formatTieredData(report.tiered),
    "",
    "What may be lost:",
    ...losses(report, atRisk).map((line) => `- ${printable(line)}`),
    "",
    report.executed
      ? `Node ${nodeId} is now the only voter. Its old metadata log is in ${report.backup}.\n${start}`
      : `Nothing was changed. Add --execute to make node ${nodeId} the only voter.`,
  ].join("\n");
}

function survivorLines({ surviving, onLostMachines }: Report): readonly string[] {
  return [
    surviving.length > 0 &&
      `This plan assumes that these nodes are alive: ${surviving.join(", ")}. Their partitions may take no writes until they start. Name any that are gone with --lost.`,
    onLostMachines.length > 0 &&
      `Some of them shared a machine with a lost node. If those machines are gone, add --lost ${onLostMachines.join()}.`,
  ].filter((line) => line !== false);
}

function topicsTable(partitions: readonly Partition[]): string {
  const topics = new Map<string, Partition[]>();
  for (const each of partitions) {
    if (!topics.has(each.topic)) topics.set(each.topic, []);
    topics.get(each.topic)?.push(each);
  }
  const rows = [...topics].map(([topic, all]) => {
    const countOf = (wanted: PartitionOutcome): number =>
      all.filter(({ outcome }) => outcome === wanted).length;
    return [
      topic,
      all.length,
      countOf("in-sync"),
      countOf("elsewhere"),
      styledIf(countOf("behind") > 0, "warning", countOf("behind")),
      styledIf(countOf("offline") > 0, "bad", countOf("offline")),
      all.reduce((sum, each) => sum + (each.logEndOffset ?? 0) - (each.logStartOffset ?? 0), 0),
    ];
  });
  const head = [
    "Topic",
    "Partitions",
    "InSync",
    "Elsewhere",
    "MaybeBehind",
    "Offline",
    "RecordsHere",
  ];
  return formatTable(head, rows);
}

function riskTable(partitions: readonly Partition[]): string {
  return formatTable(
    ["Topic", "Partition", "State", "Replicas", "WasInSync", "LogEndOffset"],
    partitions.map((each) => [
      each.topic,
      each.partition,
      each.outcome === "behind" ? "maybe behind" : each.outcome,
      each.replicas.join(),
      each.inSync.join() || "unknown",
      each.logEndOffset ?? "no copy",
    ]),
  );
}

function damageLines(partitions: readonly Partition[]): readonly string[] {
  const lines = partitions
    .filter(({ damage }) => damage !== null)
    .map(({ damage, partition, topic }) => printable(`- ${topic}-${partition}: ${damage}`));
  if (lines.length === 0) return [];
  return ["", "Damaged logs on this node, which do not count as in sync:", ...lines];
}

function losses(report: Report, atRisk: readonly Partition[]): readonly string[] {
  const { metadata, tiered, unassigned } = report;
  const tieredTopics = new Set(tiered.partitions.map(({ topic }) => topic));
  const restoredTopics = report.restoredTopics.filter((topic) => !tieredTopics.has(topic));
  const behind = atRisk.filter(({ outcome }) => outcome === "behind").length;
  const offline = atRisk.length - behind;
  const inSync = report.partitions.length - atRisk.length;
  const butTiered = tieredTopics.size > 0 ? ", except what was tiered" : "";
  const unassignedNames = unassigned.map(({ topic, partition }) => `${topic}-${partition}`);
  return [
    `Everything that the cluster did after this node lost contact with it: records, offsets, topics, settings and ACLs${butTiered}. Records that it deleted may return.`,
    inSync > 0 &&
      `Records of ${count(inSync, "partition")} (InSync or Elsewhere), if this node was down or cut off before the others were lost. These states show only the last ISR that it heard of.`,
    metadata.missingCount > 0 &&
      `The metadata log is damaged: it ends at index ${metadata.lastIndex}, not at ${metadata.lastIndex + metadata.missingCount}.`,
    !report.verified && "The records in damaged logs, because the logs were not checked.",
    behind > 0 &&
      `The newest records of ${count(behind, "partition")} (maybe behind). This node leads with what it has. It cannot tell whether anything was written after it left the ISR, which a shutdown also causes, or whether a crash lost records that flush.messages left unflushed.`,
    offline > 0 &&
      `All records of ${count(offline, "partition")} (offline)${butTiered}. These wait for a lost broker's disk, or for an unclean election.`,
    ...[...CONSEQUENCES].map(
      ([name, consequence]) => atRisk.some(({ topic }) => topic === name) && consequence,
    ),
    restoredTopics.length > 0 &&
      `The settings and other replicas of ${restoredTopics.join(", ")}. The metadata lacks these partitions, so they are restored from the disk with one replica.`,
    unassigned.length > 0 &&
      `Access to replicas that the metadata does not assign to this node. They stay on disk: ${unassignedNames.join(", ")}.`,
  ].filter((line) => line !== false);
}

/**
 * Automatic repair. Replicas on a broker that has been down for `auto.repair.after.ms` are copied to
 * other brokers, and a bad spread is repaired once no broker has started or stopped for that long. A
 * repair is an ordinary reassignment job, so an old replica stays until the new one is in sync.
 */
import { count, named } from "../../../base/text.ts";
import type { BrokerId } from "../../../model/ids.ts";
import { REASSIGNMENT_LIMITS } from "../../../model/reassignment-limits.ts";
import { fullestOf, roomIn } from "../../../placement/disk-room.ts";
import { Topology } from "../../../placement/spread.ts";
import type { MetadataImage } from "../../image.ts";
import { placeOf } from "../../machines.ts";
import { partitionHosts } from "../../node-roles.ts";
import type { NamedMove } from "../../reassignment-commands.ts";
import { addedBy, isActive, type ReassignmentJob } from "../../reassignment-job.ts";
import type { MetadataRecord } from "../../records.ts";
import { isLostBroker } from "../../recoveries.ts";
import { decideStartReassignment } from "../partitions/reassignment-job.ts";
import { isDown } from "../partitions/reassignment-step.ts";
import type { RepairDecision, RepairFacts, RepairWait } from "./facts.ts";
import { wideOutage } from "./outage.ts";
import { planRepair } from "./plan-repair.ts";
import { type Survey, surveyPartitions } from "./survey.ts";

export function decideRepair(image: MetadataImage, facts: RepairFacts): RepairDecision {
  const brokers = partitionHosts(image).map(placeOf);
  const topology = new Topology(brokers);
  const job = image.reassignmentJob;
  if (job?.kind === "repair" && job.state === "running") {
    const why = reasonToCancel(image, job, topology, facts);
    if (why === undefined) return { needsStorage: true, wait: outageWait(image) };
    return { change: { records: [{ type: "reassignment-job-change", state: "cancelling" }], why } };
  }
  if (facts.afterMs < 0) return {};

  const survey = surveyPartitions(image, topology);
  const { missing } = survey;
  if (missing.size + survey.badlySpread.length + survey.noSourceCount === 0) return {};
  const isDue = (id: BrokerId): boolean => facts.unchangedMs(id) >= facts.afterMs;
  const isSettled = [...missing, ...brokers.map(({ id }) => id)].every(isDue);
  if (!isSettled && ![...missing].some(isDue)) return { wait: delayWait(survey, facts) };
  const wait = obstacle(image, survey, facts) ?? outageWait(image);
  if (wait !== undefined) return { wait };

  const degraded = survey.degraded.filter(({ replicas }) =>
    replicas.every((id) => !missing.has(id) || isDue(id)),
  );
  const wanted = degraded.length === 0 && isSettled ? survey.badlySpread : degraded;
  if (wanted.length === 0) return { wait: unrepairable(survey) ?? delayWait(survey, facts) };
  const rackless = brokers.filter(({ live, rack }) => live && !rack).map(({ id }) => id);
  if (degraded.length === 0 && rackless.length > 0 && brokers.some(({ rack }) => rack)) {
    const message = `broker.rack is set on some brokers, but not on ${named("broker", rackless)}. Set it on all, or on none.`;
    return { wait: { reason: "missing-racks", message } };
  }
  const silent = brokers.filter(({ id, live }) => live && !facts.storage.has(id));
  if (silent.length > 0) {
    const message = `the controller has asked ${named(
      "broker",
      silent.map(({ id }) => id),
    )} for the free disk space.`;
    return { needsStorage: true, wait: { reason: "measuring", message } };
  }
  const { moves, full } = planRepair(image, wanted, facts.storage);
  if (moves.length === 0) {
    const message = `the copies would fill the disk of ${named("broker", full)}. Free space, or add a broker.`;
    return { needsStorage: true, wait: { reason: "disk-space", message } };
  }
  const why =
    degraded.length > 0
      ? `${named("broker", [...missing].filter(isDue))} did not return`
      : "replicas share a rack or a machine";
  return { change: { records: startJob(image, moves, facts), why } };
}

function startJob(
  image: MetadataImage,
  moves: readonly NamedMove[],
  { throttleBytesPerSecond, wallMs }: RepairFacts,
): readonly MetadataRecord[] {
  const request = {
    id: `repair-${image.term}-${wallMs}`,
    kind: "repair",
    brokerId: null,
    throttleBytesPerSecond,
    maxMovesPerBroker: REASSIGNMENT_LIMITS.defaultMovesPerBroker,
    // Three replicas in two racks are safer than two. A later repair restores the spread.
    allowFewerRacks: true,
    moves,
  } as const;
  return decideStartReassignment(image, request, { wallMs }).records;
}

function reasonToCancel(
  image: MetadataImage,
  job: ReassignmentJob,
  topology: Topology,
  { afterMs, storage, unchangedMs }: RepairFacts,
): string | undefined {
  if (afterMs < 0) return "auto.repair.after.ms is -1";
  for (const { from, to } of [...job.moving, ...job.waiting]) {
    const gone = to.filter((id) => isDown(image, id) && unchangedMs(id) >= afterMs);
    if (gone.length > 0) return `a move needs ${named("broker", gone)}, which did not return`;
    const full = addedBy({ from, to }).filter(
      (id) => roomIn(fullestOf(storage.get(id)?.directories)) === 0,
    );
    if (full.length > 0) return `the disk of ${named("broker", full)} is nearly full`;
    const removed = from.filter((id) => !to.includes(id));
    const isNeeded = removed.some((id) => isDown(image, id)) || topology.improves(from, to);
    if (!isNeeded) return `${named("broker", removed)} returned`;
  }
  return undefined;
}

function obstacle(
  image: MetadataImage,
  survey: Survey,
  facts: RepairFacts,
): RepairWait | undefined {
  const { reassignmentJob: job } = image;
  const endedAgoMs = facts.wallMs - (job?.endedMs ?? 0);
  if (job?.state === "cancelling" || (job?.state === "cancelled" && endedAgoMs < facts.afterMs)) {
    const message = `a ${job.kind} job was cancelled. Repairs resume ${facts.afterMs} ms after it has ended.`;
    return { reason: "cancelled", message };
  }
  if (isActive(job) || survey.movingCount > 0) {
    const message = [...survey.missing].some((id) => isLostBroker(image, id))
      ? "after a recovery, partitions wait for the lost brokers. Start replacements with their node.id."
      : `an operator's reassignment is in progress. See "ottla partition reassign progress".`;
    return { reason: "operator", message };
  }
  return undefined;
}

function outageWait(image: MetadataImage): RepairWait | undefined {
  const down = wideOutage(image);
  if (down.length === 0) return undefined;
  const message = `too many brokers are down at once (${named("broker", down)}). Start them, or run "ottla cluster unregister" for those that will not return.`;
  return { reason: "many-missing", message };
}

function unrepairable({ noSourceCount, noTargetCount }: Survey): RepairWait | undefined {
  if (noTargetCount > 0) {
    const message = `too few brokers are live for the replication factor of ${count(noTargetCount, "partition")}. Add a broker.`;
    return { reason: "too-few-brokers", message };
  }
  if (noSourceCount === 0) return undefined;
  const message = `${count(noSourceCount, "partition")} must first have a leader, and all running replicas in sync.`;
  return { reason: "no-source", message };
}

function delayWait({ missing }: Survey, { afterMs }: RepairFacts): RepairWait {
  const message =
    missing.size > 0
      ? `${named("broker", missing)} may still return within auto.repair.after.ms (${afterMs}).`
      : `a broker started or stopped within the last auto.repair.after.ms (${afterMs}).`;
  return { reason: "delay", message };
}

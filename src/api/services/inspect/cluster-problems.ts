/** Says in sentences what is wrong with a cluster, the most serious problem first. */

import type { ClusterProblem, MirrorDescription } from "../../../client/index.ts";
import { formatDuration } from "../../../core/base/quantities.ts";
import { count, named } from "../../../core/base/text.ts";
import type { SetAsideBroker } from "../../../core/model/set-aside.ts";
import { subjectOf, type Uncopied } from "../../../core/model/uncopied.ts";
import {
  fencedAdvice,
  saturationProblem,
  setAsideProblem,
  silenceProblem,
} from "./broker-conditions.ts";
import type { BrokerState } from "./cluster-tally.ts";
import {
  type DifferingSetting,
  settingProblems,
  type VoterState,
  voterProblems,
} from "./fragile-cluster.ts";
import { type Affected, applicationsFirst, type PartitionFaults } from "./partition-faults.ts";

export interface ClusterState {
  readonly hasController: boolean;
  /** A controller-only node has an empty list of directories. */
  readonly brokers: readonly (BrokerState & { readonly directories?: readonly string[] })[];
  /** The brokers that are not fenced, and do not answer. Default: none. */
  readonly silentIds?: readonly number[];
  readonly faults: PartitionFaults;
  /** What each broker says about itself. Default: nothing. */
  readonly reports?: ReadonlyMap<number, BrokerReport | undefined>;
  readonly mirrors?: readonly Pick<MirrorDescription, "topic" | "state" | "stale">[];
  readonly uncopied?: readonly Uncopied[];
  readonly badlySpreadVoters?: readonly number[];
  readonly voters?: VoterState | undefined;
  /** Known without a controller. Undefined while the properties name the voters. */
  readonly storedVoterIds?: readonly number[] | undefined;
  readonly differingSettings?: readonly DifferingSetting[];
  readonly repairWait?: string | undefined;
}

interface BrokerReport {
  /** The log directories that refuse appends. */
  readonly fullDirectories?: readonly string[];
  readonly divergedCount?: number;
  readonly saturation?: "commits" | "cpu" | undefined;
  /** Every broker reports all that are set aside. */
  readonly setAside?: readonly SetAsideBroker[];
}

const NAMED_COUNT = 5;

export function clusterProblems(state: ClusterState): readonly ClusterProblem[] {
  const { badlySpreadVoters = [], faults, repairWait, silentIds = [] } = state;
  const problems: ClusterProblem[] = [];
  if (!state.hasController) {
    const voters = state.storedVoterIds ? named("voter", state.storedVoterIds) : "the voters";
    const sentence = `There is no active controller: leaders cannot be elected and topics cannot be changed, and the lists of in-sync replicas are out of date. Start a majority of ${voters}.`;
    problems.push({ kind: "no-controller", severity: "error", sentence, topics: [] });
  }
  for (const { id } of state.brokers) {
    const { divergedCount = 0, fullDirectories = [] } = state.reports?.get(id) ?? {};
    if (divergedCount > 0) {
      const sentence = `Broker ${id} holds committed records of ${count(divergedCount, "partition")} that the leader lacks, and may have the only copy. Keep its disk, and see OttlaDivergedReplica in the runbook.`;
      problems.push({ kind: "diverged-replicas", severity: "error", sentence, topics: [] });
    }
    for (const directory of fullDirectories) {
      const sentence = `The disk of ${directory} on broker ${id} is full: its replicas take no writes. Free space, or delete topics or records.`;
      problems.push({ kind: "disk-full", severity: "error", sentence, topics: [] });
    }
  }
  const partitions = (
    problem: Pick<ClusterProblem, "kind" | "severity">,
    { names, partitionsCount }: Affected,
    predicate: string,
  ): void => {
    if (partitionsCount === 0) return;
    const { text, topics } = firstFew(names);
    const subject = `${count(partitionsCount, "partition")} of ${text}`;
    const sentence = `${subject} ${partitionsCount === 1 ? "has" : "have"} ${predicate}`;
    problems.push({ ...problem, sentence, topics });
  };
  partitions(
    { kind: "offline-partitions", severity: "error" },
    faults.offline,
    `no leader${silentIds.length > 0 ? " that answers" : ""}: reads and writes fail until a replica is back.`,
  );
  partitions(
    { kind: "under-min-isr", severity: "error" },
    faults.underMinIsr,
    "fewer in-sync replicas than min.insync.replicas: writes with acks=all fail, and new records stay unreadable.",
  );
  const mirrors = (
    problem: Pick<ClusterProblem, "kind" | "severity">,
    found: ClusterState["mirrors"],
    predicate: string,
  ): void => {
    if (!found?.length) return;
    const { text, topics } = firstFew(found.map(({ topic }) => topic).sort(applicationsFirst));
    const subject = found.length === 1 ? `mirror of ${text} is` : `mirrors of ${text} are`;
    problems.push({ ...problem, sentence: `The ${subject} ${predicate}`, topics });
  };
  mirrors(
    { kind: "mirror-stopped", severity: "error" },
    state.mirrors?.filter((mirror) => mirror.state === "stopped"),
    "stopped: no more records are copied. See OttlaMirrorStopped in the runbook.",
  );
  for (const { directories, fenced, id, inControlledShutdown } of state.brokers) {
    const isBroker = directories?.length !== 0;
    if (silentIds.includes(id)) problems.push(silenceProblem(id));
    if (!fenced && !(inControlledShutdown && isBroker)) continue;
    const kind = fenced ? "broker-fenced" : "broker-shutting-down";
    const advice = isBroker ? fencedAdvice(id) : "Start it, or check its log and network.";
    const sentence = fenced
      ? `${isBroker ? "Broker" : "Controller"} ${id} is fenced: it has stopped, is starting, or cannot reach the controller. ${advice}`
      : `Broker ${id} is handing its partitions to other brokers: it is shutting down, or its disk is stuck.`;
    problems.push({ kind, severity: "warning", sentence, topics: [] });
  }
  if (state.voters) problems.push(...voterProblems(state.voters));
  problems.push(...settingProblems(state.differingSettings ?? []));
  const setAside = [...(state.reports?.values() ?? [])].flatMap((report) => report?.setAside ?? []);
  for (const { id } of state.brokers.filter(({ fenced }) => !fenced)) {
    const aside = setAside.find(({ brokerId }) => brokerId === id);
    if (aside !== undefined) problems.push(setAsideProblem(aside));
    const saturation = state.reports?.get(id)?.saturation;
    if (saturation !== undefined) problems.push(saturationProblem(id, saturation));
  }
  partitions(
    { kind: "under-replicated", severity: "warning" },
    faults.underReplicated,
    "replicas that are out of sync, so fewer further failures can be tolerated.",
  );
  mirrors(
    { kind: "mirror-stale", severity: "warning" },
    state.mirrors?.filter(({ stale }) => stale),
    "stale: the copier is down, cannot read the source, or is falling behind.",
  );
  partitions(
    { kind: "replicas-not-spread", severity: "warning" },
    faults.badlySpread,
    'replicas that share a rack or a machine without need, so one failure can stop writes. Run "ottla cluster rebalance".',
  );
  if (badlySpreadVoters.length > 0) {
    const sentence = `Voters ${badlySpreadVoters.join(", ")} share a rack or a machine without need, so one failure can stop several of them. See OttlaVotersNotSpread in the runbook.`;
    problems.push({ kind: "voters-not-spread", severity: "warning", sentence, topics: [] });
  }
  if (repairWait !== undefined) {
    const sentence = `Automatic repair is waiting: ${repairWait}`;
    problems.push({ kind: "repair-waiting", severity: "warning", sentence, topics: [] });
  }
  return [...problems, ...incompleteMirror(state)];
}

/** Stopped and stale mirrors have their own problems. */
function incompleteMirror({ mirrors = [], uncopied = [] }: ClusterState): ClusterProblem[] {
  const named = new Set(
    mirrors.filter(({ stale, state }) => stale || state === "stopped").map(({ topic }) => topic),
  );
  const found = uncopied.filter(({ kind, name }) => kind !== "topic" || !named.has(name));
  if (found.length === 0) return [];
  const listed = found
    .slice(0, NAMED_COUNT)
    .map((one) => `${subjectOf(one)} (for ${formatDuration(one.ageMs)})`);
  const more = found.length > NAMED_COUNT ? ` and ${found.length - NAMED_COUNT} more` : "";
  const sentence = `Not copied from the source: ${listed.join(", ")}${more}. Run "ottla mirror status" for the reasons.`;
  return [{ kind: "mirror-incomplete", severity: "warning", sentence, topics: [] }];
}

function firstFew(names: readonly string[]): { text: string; topics: readonly string[] } {
  const topics = names.slice(0, NAMED_COUNT);
  const restCount = names.length - topics.length;
  const more = restCount > 0 ? ` and ${count(restCount, "more topic")}` : "";
  return { text: topics.join(", ") + more, topics };
}

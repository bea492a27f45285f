/** Gathers what `clusterProblems` needs, as far as the caller may see it. */

import {
  badlySpreadTopics,
  badlySpreadVoters,
  hasTooFewVoters,
  loneFounders,
} from "../../../core/metadata/bad-spread.ts";
import type { QuorumDescription } from "../../../core/metadata/commands.ts";
import { derived } from "../../../core/metadata/derived.ts";
import { differingSettings } from "../../../core/metadata/differing-settings.ts";
import { configuredMinIsr } from "../../../core/metadata/image-configs.ts";
import { mirrorOf } from "../../../core/metadata/mirrors.ts";
import { mirrorsState } from "../../../core/metadata/uncopied.ts";
import type { OttlaError } from "../../../core/model/errors.ts";
import { mirrorStatus } from "../../../core/model/mirror-status.ts";
import { listUncopied } from "../../../core/model/uncopied.ts";
import type { TrafficTotals } from "../../../ports/gateway-messages.ts";
import type { CallerApi } from "../../../server/access/caller-api.ts";
import type { Caller } from "../../../server/operations/caller.ts";
import { tally, withoutSilent } from "../inspect/cluster-tally.ts";
import { partitionFaults } from "../inspect/partition-faults.ts";

/** Operators look at the cluster during an outage, so a silent peer may cost only this long. */
export const PATIENCE_MS = 1_000;

/** The part of the gateway that asks a broker about itself. */
export interface ReportSource {
  traffic(
    caller: Caller,
    id: number,
    timeoutMs: number,
    onRefusal: (refusal: OttlaError) => void,
  ): Promise<TrafficTotals | undefined>;
  answers(caller: Caller, id: number, timeoutMs: number): Promise<boolean>;
}

interface Reports {
  /** Empty for a caller without Describe on the cluster. */
  readonly totals: ReadonlyMap<number, TrafficTotals>;
  readonly refusals: ReadonlyMap<number, OttlaError>;
  /** The brokers that are not fenced, and did not answer in time. */
  readonly silentIds: readonly number[];
}

export async function brokerReports(
  broker: CallerApi,
  source: ReportSource | undefined,
  timeoutMs = PATIENCE_MS,
): Promise<Reports> {
  const totals = new Map<number, TrafficTotals>();
  const refusals = new Map<number, OttlaError>();
  if (source === undefined) return { totals, refusals, silentIds: [] };
  const { brokerId, caller } = broker;
  const seesAll = broker.allows("describe", "cluster");
  const answers = async (id: number): Promise<boolean> => {
    if (!seesAll) return await source.answers(caller, id, timeoutMs);
    const report = await source.traffic(caller, id, timeoutMs, (error) => refusals.set(id, error));
    if (report !== undefined) totals.set(id, report);
    return report !== undefined || refusals.has(id);
  };
  const ids = broker.liveBrokers().map(({ id }) => id);
  const answered = await Promise.all(ids.map(answers));
  const silentIds = ids.filter((id, index) => !answered[index] && id !== brokerId);
  return { totals, refusals, silentIds };
}

/** The console asks every second, and all of this changes only with the metadata or the silent brokers. */
const surveyOf = derived(
  ["topics", "configs", "brokers", "reassignmentJob"],
  (image, ...silentIds: readonly number[]) => {
    const topics = withoutSilent([...image.topics.values()], silentIds);
    const minIsrOf = (topic: string): number => configuredMinIsr(image, topic);
    return {
      tally: tally(topics),
      faults: partitionFaults(topics, minIsrOf, badlySpreadTopics(image)),
      mirrored: new Map([...image.topics].filter(([, { mirror }]) => mirror !== undefined)),
    };
  },
);

export function clusterFacts(
  broker: CallerApi,
  known: {
    readonly reports: Reports;
    readonly quorum: QuorumDescription | undefined;
    readonly nowMs: number;
  },
) {
  const { quorum, nowMs, reports } = known;
  const image = broker.image();
  const { mirrored, ...survey } = surveyOf(image, ...reports.silentIds);
  const voterIds = quorum?.wantedVoterIds ?? quorum?.voters.map(({ id }) => id) ?? [];
  return {
    // Only a caller that may describe the cluster can ask the quorum.
    hasController: broker.allows("describe", "cluster")
      ? quorum !== undefined
      : broker.controllerId() >= 0,
    brokers: [...image.brokers.values()].sort((left, right) => left.id - right.id),
    silentIds: reports.silentIds,
    ...survey,
    reports: reports.totals,
    badlySpreadVoters: badlySpreadVoters(image, voterIds),
    voters: quorum && {
      ids: voterIds,
      missingIds: quorum.missingVoterIds ?? [],
      areTooFew: hasTooFewVoters(image, voterIds),
      loneFounderIds: loneFounders(image),
    },
    storedVoterIds: broker.allows("describe", "cluster") ? image.voters?.ids : undefined,
    differingSettings: broker.allows("describe", "cluster") ? differingSettings(image) : [],
    repairWait: quorum?.repairWait,
    mirrors: mirrorsAmong(broker, [...mirrored.values()], nowMs),
    uncopied: broker.allows("describe", "cluster")
      ? listUncopied(mirrorsState({ ...image, topics: mirrored }, nowMs))
      : [],
  };
}

/** Reads this broker's metadata, so that topics and problems can be listed without a controller. */
export function mirrorsAmong(
  broker: CallerApi,
  topics: readonly { readonly id: string; readonly name: string }[],
  nowMs: number,
) {
  if (!broker.allows("describe", "cluster")) return [];
  const image = broker.image();
  return topics.flatMap(({ id, name }) => {
    const mark = mirrorOf(image, id);
    return mark === undefined ? [] : [{ topic: name, ...mirrorStatus(mark, nowMs) }];
  });
}

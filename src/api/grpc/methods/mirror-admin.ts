/** The Admin service's methods that `ottla mirror` calls. The controller validates their values. */
import { EMPTY_BYTES, text, utf8 } from "../../../core/base/bytes.ts";
import type { ControllerRequests } from "../../../core/metadata/commands.ts";
import {
  MIRROR_LIMITS,
  type MirrorRequests,
  type MirrorState,
  type MirrorStopCause,
} from "../../../core/metadata/mirrors.ts";
import { NONE } from "../../../core/model/ids.ts";
import {
  MIRRORS_METADATA_VERSION,
  STANDBY_METADATA_VERSION,
} from "../../../core/model/metadata-version.ts";
import { ottla } from "../../../gen/ottla.js";
import { checkCount, checkKnownLevel, checkName, checkNumber } from "../calls/checks.ts";
import { type AdminCall, method } from "../calls/method.ts";
import { errorMessage } from "../calls/status.ts";

const v1 = ottla.v1;

export const MIRROR_METHODS = {
  DescribeMirrors: method(v1.DescribeMirrorsRequest, v1.DescribeMirrorsResponse, describe),
  FollowTopics: method(v1.FollowTopicsRequest, v1.FollowTopicsResponse, follow),
  MirrorBatches: method(v1.MirrorBatchesRequest, v1.MirrorBatchesResponse, append),
  ReportMirrors: method(v1.ReportMirrorsRequest, v1.ReportMirrorsResponse, report),
  SwitchMirrors: method(v1.SwitchMirrorsRequest, v1.SwitchMirrorsResponse, switchMirrors),
  ChangeCuts: method(v1.ChangeCutsRequest, v1.ChangeCutsResponse, changeCuts),
} as const;

async function ask<Name extends keyof MirrorRequests>(
  { broker, timeoutMs }: AdminCall,
  name: Name,
  request: ControllerRequests[Name]["request"],
): Promise<ControllerRequests[Name]["reply"]> {
  checkKnownLevel(broker.image(), MIRRORS_METADATA_VERSION, "mirroring");
  return await broker.controller(name, request, timeoutMs);
}

async function describe(
  request: ottla.v1.DescribeMirrorsRequest.$Properties,
  call: AdminCall,
): Promise<ottla.v1.DescribeMirrorsResponse.$Properties> {
  const statesOnly = request.statesOnly ?? false;
  const { mirrors, uncopied = [], ...rest } = await ask(call, "describe-mirrors", { statesOnly });
  return {
    ...rest,
    uncopied: [...uncopied],
    mirrors: mirrors.map(
      ({
        endOffsets,
        inherited = [],
        overridden,
        ownSettings = {},
        replicationFactor = 0,
        ...mirror
      }) => ({
        inherited: [...inherited],
        ownSettings,
        replicationFactor,
        endOffsets: [...(endOffsets ?? [])],
        overridden: [...overridden],
        ...mirror,
      }),
    ),
  };
}

async function follow(
  request: ottla.v1.FollowTopicsRequest.$Properties,
  call: AdminCall,
): Promise<ottla.v1.FollowTopicsResponse.$Properties> {
  const topics = checkCount("topics", request.topics).map((topic) => ({
    name: checkName("topics.name", topic.name),
    topicId: topic.topicId || null,
    state: (topic.state || null) as MirrorState | null,
    source: {
      clusterId: checkName("topics.source.cluster_id", topic.source?.clusterId),
      topicId: checkName("topics.source.topic_id", topic.source?.topicId),
    },
    partitionsCount: topic.partitionsCount ?? 0,
    sourceEpoch: topic.sourceEpoch ?? 0,
    settings: { ...topic.settings },
    origins: { ...topic.origins },
    replicationFactor: topic.replicationFactor ?? 0,
    overrides: { ...topic.overrides },
    caughtUpMs: topic.caughtUpMs ?? undefined,
    rewind: topic.rewind
      ? { epoch: topic.rewind.epoch ?? 0, endOffsets: topic.rewind.endOffsets ?? [] }
      : undefined,
  }));
  const { errors } = await ask(call, "follow-topics", {
    topics,
    validateOnly: request.validateOnly ?? false,
  });
  return { topics: errors.map((error) => ({ error: errorMessage(error) })) };
}

async function append(
  request: ottla.v1.MirrorBatchesRequest.$Properties,
  { broker, timeoutMs }: AdminCall,
): Promise<ottla.v1.MirrorBatchesResponse.$Properties> {
  const appends = checkCount("partitions", request.partitions).map((one) => ({
    topic: checkName("partitions.topic", one.topic),
    topicId: checkName("partitions.topic_id", one.topicId),
    partition: one.partition ?? 0,
    baseOffset: checkNumber("partitions.base_offset", one.baseOffset, NONE),
    batches: one.batches?.length ? one.batches : EMPTY_BYTES,
    startOffset: checkNumber("partitions.start_offset", one.startOffset, NONE),
    anyReplica: one.anyReplica ?? undefined,
  }));
  const logs = await broker.mirrorBatches(appends, timeoutMs);
  return {
    partitions: logs.map((log) => ("error" in log ? { error: errorMessage(log.error) } : log)),
  };
}

async function report(
  request: ottla.v1.ReportMirrorsRequest.$Properties,
  call: AdminCall,
): Promise<ottla.v1.ReportMirrorsResponse.$Properties> {
  const reports = checkCount("reports", request.reports).map(
    ({ endOffsets, progress, stop, topicId }) => ({
      topicId: checkName("reports.topic_id", topicId),
      progress: progress
        ? {
            caughtUpMs: progress.caughtUpMs ?? null,
            lag: progress.lag ?? 0,
            problem: progress.problem || null,
          }
        : undefined,
      stop: stop ? { cause: stop.cause as MirrorStopCause, reason: stop.reason ?? "" } : undefined,
      endOffsets: endOffsets?.length ? endOffsets : undefined,
    }),
  );
  const entries = checkCount("uncopied.entries", request.uncopied?.entries).map((one) => ({
    kind: checkName("uncopied.entries.kind", one.kind),
    name: one.name ?? "",
    sourceClusterId: checkName("uncopied.entries.source_cluster_id", one.sourceClusterId),
    reason: one.reason ?? "",
    sinceMs: one.sinceMs ?? 0,
    reportedMs: 0,
    copierTopic: one.copierTopic ?? "",
  }));
  const uncopied = request.uncopied
    ? { entries, cleared: request.uncopied.cleared ?? [] }
    : undefined;
  return await ask(call, "report-mirrors", { reports, uncopied });
}

async function switchMirrors(
  request: ottla.v1.SwitchMirrorsRequest.$Properties,
  call: AdminCall,
): Promise<ottla.v1.SwitchMirrorsResponse.$Properties> {
  const action = checkName(
    "action",
    request.action,
  ) as MirrorRequests["switch-mirrors"]["request"]["action"];
  const topicIds = checkCount("topic_ids", request.topicIds, MIRROR_LIMITS.switchedTopicsCount);
  return await ask(call, "switch-mirrors", {
    action,
    topicIds,
    defaults: call.broker.topicDefaults(),
  });
}

async function changeCuts(
  request: ottla.v1.ChangeCutsRequest.$Properties,
  call: AdminCall,
): Promise<ottla.v1.ChangeCutsResponse.$Properties> {
  checkKnownLevel(call.broker.image(), STANDBY_METADATA_VERSION, "a consistent mirror");
  const mostCount = MIRROR_LIMITS.switchedTopicsCount;
  const reply = await ask(call, "change-cuts", {
    action: checkName(
      "action",
      request.action,
    ) as MirrorRequests["change-cuts"]["request"]["action"],
    topicIds: checkCount("topic_ids", request.topicIds, mostCount),
    atMs: request.atMs ?? 0,
    cuts: checkCount("cuts", request.cuts, mostCount).map((cut) => ({
      topicId: checkName("cuts.topic_id", cut.topicId),
      endOffsets: cut.endOffsets ?? [],
      stableOffsets: cut.stableOffsets ?? [],
      positions: cut.positions?.length ? text(cut.positions) : "",
    })),
  });
  return {
    cuts: reply.cuts.map((cut) => ({
      ...cut,
      positions: utf8(cut.positions),
      endOffsets: [...cut.endOffsets],
      stableOffsets: [...cut.stableOffsets],
    })),
  };
}

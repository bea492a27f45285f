/** The Admin service's methods that `ottla mirror` calls. The controller validates their values. */
import { text, utf8 } from "../../../core/base/bytes.ts";
import type { ControllerRequests } from "../../../core/metadata/commands.ts";
import {
  MIRROR_LIMITS,
  type MirrorRequests,
  type MirrorState,
  type MirrorStopCause,
} from "../../../core/metadata/mirrors.ts";
import { NONE } from "../../../core/model/ids.ts";
import type { In, Out } from "../../../gen/ottla.codecs.js";
import { checkCount, checkName, checkNumber } from "../calls/checks.ts";
import type { AdminCall } from "../calls/method.ts";
import { errorMessage } from "../calls/status.ts";

export const MIRROR_HANDLERS = {
  DescribeMirrors: describe,
  FollowTopics: follow,
  MirrorBatches: append,
  ReportMirrors: report,
  SwitchMirrors: switchMirrors,
  ChangeCuts: changeCuts,
} as const;

async function ask<Name extends keyof MirrorRequests>(
  { broker, timeoutMs }: AdminCall,
  name: Name,
  request: ControllerRequests[Name]["request"],
): Promise<ControllerRequests[Name]["reply"]> {
  return await broker.controller(name, request, timeoutMs);
}

async function describe(
  request: In.DescribeMirrorsRequest,
  call: AdminCall,
): Promise<Out.DescribeMirrorsResponse> {
  return await ask(call, "describe-mirrors", { statesOnly: request.statesOnly ?? false });
}

async function follow(
  request: In.FollowTopicsRequest,
  call: AdminCall,
): Promise<Out.FollowTopicsResponse> {
  const topics = checkCount("topics", request.topics).map((topic) => ({
    ...topic,
    name: checkName("topics.name", topic.name),
    topicId: topic.topicId || null,
    state: (topic.state || null) as MirrorState | null,
    source: {
      clusterId: checkName("topics.source.cluster_id", topic.source?.clusterId),
      topicId: checkName("topics.source.topic_id", topic.source?.topicId),
    },
  }));
  const { errors } = await ask(call, "follow-topics", {
    topics,
    validateOnly: request.validateOnly,
  });
  return { topics: errors.map((error) => ({ error: errorMessage(error) })) };
}

async function append(
  request: In.MirrorBatchesRequest,
  { broker, timeoutMs }: AdminCall,
): Promise<Out.MirrorBatchesResponse> {
  const appends = checkCount("partitions", request.partitions).map((one) => ({
    ...one,
    topic: checkName("partitions.topic", one.topic),
    topicId: checkName("partitions.topic_id", one.topicId),
    baseOffset: checkNumber("partitions.base_offset", one.baseOffset, NONE),
    startOffset: checkNumber("partitions.start_offset", one.startOffset, NONE),
  }));
  const logs = await broker.mirrorBatches(appends, timeoutMs);
  return {
    partitions: logs.map((log) => ("error" in log ? { error: errorMessage(log.error) } : log)),
  };
}

async function report(
  request: In.ReportMirrorsRequest,
  call: AdminCall,
): Promise<Out.ReportMirrorsResponse> {
  const reports = checkCount("reports", request.reports).map(
    ({ endOffsets, progress, stop, topicId }) => ({
      topicId: checkName("reports.topic_id", topicId),
      progress: progress && {
        ...progress,
        caughtUpMs: progress.caughtUpMs ?? null,
        problem: progress.problem || null,
      },
      stop: stop && { ...stop, cause: stop.cause as MirrorStopCause },
      endOffsets: endOffsets.length > 0 ? endOffsets : undefined,
    }),
  );
  const uncopied = request.uncopied && {
    ...request.uncopied,
    entries: checkCount("uncopied.entries", request.uncopied.entries).map((one) => ({
      ...one,
      kind: checkName("uncopied.entries.kind", one.kind),
      sourceClusterId: checkName("uncopied.entries.source_cluster_id", one.sourceClusterId),
      reportedMs: 0,
    })),
  };
  return await ask(call, "report-mirrors", { reports, uncopied });
}

async function switchMirrors(
  request: In.SwitchMirrorsRequest,
  call: AdminCall,
): Promise<Out.SwitchMirrorsResponse> {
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
  request: In.ChangeCutsRequest,
  call: AdminCall,
): Promise<Out.ChangeCutsResponse> {
  const mostCount = MIRROR_LIMITS.switchedTopicsCount;
  const reply = await ask(call, "change-cuts", {
    action: checkName(
      "action",
      request.action,
    ) as MirrorRequests["change-cuts"]["request"]["action"],
    topicIds: checkCount("topic_ids", request.topicIds, mostCount),
    atMs: request.atMs,
    cuts: checkCount("cuts", request.cuts, mostCount).map((cut) => ({
      ...cut,
      topicId: checkName("cuts.topic_id", cut.topicId),
      positions: text(cut.positions),
    })),
  });
  return { cuts: reply.cuts.map((cut) => ({ ...cut, positions: utf8(cut.positions) })) };
}

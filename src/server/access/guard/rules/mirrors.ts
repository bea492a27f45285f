/** The rules of mirroring. A copier writes to any topic with any producer id, as a restore does. */
import {
  type DescribedMirror,
  type MirrorRequests,
  newMark,
} from "../../../../core/metadata/mirrors.ts";
import { type AdminRule, audited, type Call, type Rules } from "./rule.ts";

export const MIRROR_ADMIN_RULES: { readonly [Name in keyof MirrorRequests]: AdminRule<Name> } = {
  async "describe-mirrors"(call, asked, send) {
    const { rights } = call;
    if (!asked.statesOnly) rights.require("DescribeMirrors", "describe", "cluster");
    const reply = await send(asked);
    if (!asked.statesOnly) return reply;
    const visible = reply.mirrors.filter(({ name }) => rights.allows("describe", "topic", name));
    return { clusterId: reply.clusterId, nowMs: reply.nowMs, mirrors: visible.map(stateOnly) };
  },
  async "follow-topics"(call, asked, send) {
    const request = "FollowTopics";
    call.rights.require(request, "alter", "cluster");
    const { topics, validateOnly } = asked;
    const resources = topics.map(
      ({ name, rewind, source }) =>
        `${rewind ? "rewind " : ""}topic ${name} from cluster ${source.clusterId}`,
    );
    return await audited(
      call,
      { request, resources, validateOnly, errors: ({ errors }) => errors },
      send(asked),
    );
  },
  /** Progress arrives every few seconds, so only a stop is audited. */
  async "report-mirrors"(call, asked, send) {
    const request = "ReportMirrors";
    call.rights.require(request, "alter", "cluster");
    const resources = asked.reports.flatMap(({ stop, topicId }) =>
      stop ? [`stop ${topicOf(call, topicId)}`] : [],
    );
    return await audited(call, { request, resources }, send(asked));
  },
  /** Cuts are stored every few seconds, so only the other actions are audited. */
  async "change-cuts"(call, asked, send) {
    const request = "ChangeCuts";
    call.rights.require(request, "alter", "cluster");
    const resources = (asked.topicIds ?? []).map((id) => `${asked.action} ${topicOf(call, id)}`);
    return await audited(call, { request, resources }, send(asked));
  },
  async "switch-mirrors"(call, asked, send) {
    const request = "SwitchMirrors";
    call.rights.require(request, "alter", "cluster");
    const resources = asked.topicIds.map((topicId) => `${asked.action} ${topicOf(call, topicId)}`);
    return await audited(call, { request, resources }, send(asked));
  },
};

export const MIRROR_RULES = {
  async mirrorBatches({ broker, rights }, appends, timeoutMs) {
    rights.require("MirrorBatches", "alter", "cluster");
    return await broker.mirrorBatches(appends, timeoutMs);
  },
  async mirrorGroups({ broker, rights }, groups, timeoutMs) {
    rights.require("MirrorGroups", "alter", "cluster");
    return await broker.mirrorGroups(groups, timeoutMs);
  },
} satisfies Partial<Rules>;

function topicOf({ broker }: Call, topicId: string): string {
  return `topic ${broker.image().topics.get(topicId)?.name ?? topicId}`;
}

function stateOnly({
  hasFailedOver,
  name,
  partitionsCount,
  state,
  topicId,
}: DescribedMirror): DescribedMirror {
  const blank = { ...newMark(null, 0, 0), wasDemoted: false, leaderEpoch: 0, overridden: [] };
  return { ...blank, name, topicId, partitionsCount, state, hasFailedOver };
}

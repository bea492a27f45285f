/** The cluster that holds the mirrors, over the gRPC API. */

import { listOffsets } from "../../client/admin/log-admin.ts";
import type { ClusterClient } from "../../client/cluster/cluster-client.ts";
import type { ErrorMessage } from "../../client/cluster/messages.ts";
import { errorFrom } from "../../client/errors.ts";
import { text, utf8 } from "../../core/base/bytes.ts";
import type { ItemError } from "../../core/metadata/commands.ts";
import {
  MIRROR_LIMITS,
  type MirrorReport,
  type MirrorRequests,
  type MirrorState,
  type MirrorStopCause,
} from "../../core/metadata/mirrors.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { NONE } from "../../core/model/ids.ts";
import { LIMITS } from "../../core/model/limits.ts";
import { shortened } from "../../mirror/core/health.ts";
import type { MirrorTarget } from "../../mirror/target.ts";
import { itemError } from "../../server/operations/partitions.ts";
import {
  type Asks,
  ATTEMPT_MS,
  retryingCalls,
  sendingMs,
} from "../cluster/restore/retrying-calls.ts";

/** With their settings, this many topics stay within the fields that one request may have. */
const FOLLOWED_COUNT = 250;

/** A call fails if it has not succeeded after `timeoutMs`. */
export function grpcMirrorTarget(cluster: ClusterClient, timeoutMs: number): MirrorTarget {
  const { call } = retryingCalls(cluster, timeoutMs);
  let mirrored: ReadonlySet<string> | undefined;
  cluster.keepTopics((topic) => mirrored?.has(topic) ?? true);
  const asks: Asks<MirrorRequests> = {
    async "describe-mirrors"() {
      const { clusterId, isClockUnconfirmed, mirrors, nowMs, uncopied } = await call(
        "DescribeMirrors",
        {},
      );
      mirrored = new Set(mirrors.map(({ name }) => name));
      // A spread would lose the fields at their defaults, which a message keeps on its prototype.
      const described = mirrors.map((one) => ({
        name: one.name,
        topicId: one.topicId,
        partitionsCount: one.partitionsCount,
        leaderEpoch: one.leaderEpoch,
        state: one.state as MirrorState,
        source: one.source && { clusterId: one.source.clusterId, topicId: one.source.topicId },
        sinceMs: one.sinceMs,
        wasDemoted: one.wasDemoted,
        hasFailedOver: one.hasFailedOver,
        ...(one.followsCuts && { followsCuts: true }),
        ...(one.cutMs && { cutMs: one.cutMs }),
        reportedMs: one.reportedMs,
        caughtUpMs: one.caughtUpMs,
        lag: one.lag,
        problem: one.problem,
        stop: one.stop && { cause: one.stop.cause as MirrorStopCause, reason: one.stop.reason },
        settings: one.settings,
        overridden: one.overridden,
        inherited: one.inherited,
        ownSettings: one.ownSettings,
        replicationFactor: one.replicationFactor,
        endOffsets: one.endOffsets.length === 0 ? null : one.endOffsets,
      }));
      return { clusterId, nowMs, mirrors: described, uncopied, isClockUnconfirmed };
    },
    async "follow-topics"({ topics: all, validateOnly }) {
      const errors: (ItemError | null)[] = [];
      for (const some of requestsOf(all, FOLLOWED_COUNT)) {
        const topics = some.map((topic) => ({
          ...topic,
          topicId: topic.topicId ?? "",
          state: topic.state ?? "",
          origins: topic.origins ?? {},
          sourceEpoch: Math.max(0, topic.sourceEpoch),
        }));
        const reply = await call("FollowTopics", { topics, validateOnly });
        errors.push(...reply.topics.map(({ error }) => error && itemErrorFrom(error)));
      }
      return { errors };
    },
    async "report-mirrors"({ reports, uncopied }) {
      for (const some of requestsOf(reports, LIMITS.topicsPerRequestCount)) {
        await call("ReportMirrors", { reports: some.map(reportMessage), uncopied });
      }
      return {};
    },
    async "change-cuts"({ action, atMs = 0, cuts = [], topicIds = [] }) {
      const encoded = cuts.map((cut) => ({ ...cut, positions: utf8(cut.positions) }));
      const reply = await call("ChangeCuts", { action, atMs, cuts: encoded, topicIds });
      return {
        cuts: reply.cuts.map(({ endOffsets, positions, stableOffsets, topicId }) => ({
          topicId,
          endOffsets,
          stableOffsets,
          positions: positions.length > 0 ? text(positions) : "",
        })),
      };
    },
    async "switch-mirrors"(request) {
      await call("SwitchMirrors", request);
      return {};
    },
  };
  return {
    ask: (name, request) => asks[name](request),
    async listTopics() {
      const { topics } = await call("Metadata", {
        topics: [],
        noTopics: false,
        allowAutoTopicCreation: false,
      });
      return topics.map(({ id, name }) => ({ name, topicId: id }));
    },
    async endOffsets(topic) {
      await cluster.refresh([topic], { timeoutMs, allowAutoTopicCreation: false });
      const queries = (cluster.cache.topic(topic)?.partitions ?? []).map(({ partition }) => ({
        topic,
        partition,
        offset: "end" as const,
      }));
      const listed = await listOffsets(cluster, queries, { readCommitted: false }, { timeoutMs });
      return listed.map(({ offset }) => offset);
    },
    leaderOf: (topic, partition) => cluster.cache.leader(topic, partition)?.leader ?? NONE,
    async replicasOf(topic) {
      const { topics } = await cluster.refresh([topic], {
        timeoutMs,
        allowAutoTopicCreation: false,
      });
      return (
        topics.find(({ name }) => name === topic)?.partitions.map(({ replicas }) => replicas) ?? []
      );
    },
    async refreshLeaders(names) {
      cluster.rotateBroker();
      const { topics } = await cluster.refresh(names, { timeoutMs, allowAutoTopicCreation: false });
      const denied = topics.find(({ error }) => error?.code === "TOPIC_AUTHORIZATION_FAILED");
      if (denied?.error) throw errorFrom(denied.error, `${denied.name}: `);
    },
    async append(leader, partitions) {
      const connection = cluster.connection(leader);
      if (connection === undefined) {
        throw new OttlaError(
          "LEADER_NOT_AVAILABLE",
          `the address of broker ${leader} is not known`,
        );
      }
      const bytes = partitions.reduce((sum, { batches }) => sum + batches.length, 0);
      const reply = await connection.call(
        "MirrorBatches",
        { partitions },
        { timeoutMs: ATTEMPT_MS + sendingMs(bytes) },
      );
      return reply.partitions.map(
        ({
          appendTimes,
          cleaned,
          endOffset,
          error,
          fixedEnd,
          isAppended,
          lastEpoch,
          lastStableOffset,
          startOffset,
        }) =>
          error === null
            ? {
                isAppended,
                startOffset,
                lastStableOffset,
                endOffset,
                lastEpoch,
                ...(cleaned && { cleaned }),
                ...(appendTimes.length > 0 && { appendTimes }),
                ...(fixedEnd && { fixedEnd }),
              }
            : { error: itemErrorFrom(error) },
      );
    },
  };
}

/** An empty list is one request too, because it checks the caller's rights. */
function* requestsOf<Item>(items: readonly Item[], count: number): Iterable<readonly Item[]> {
  for (let at = 0; at === 0 || at < items.length; at += count) yield items.slice(at, at + count);
}

function reportMessage({ endOffsets = [], progress, stop, topicId }: MirrorReport) {
  return {
    topicId,
    endOffsets,
    stop: stop && {
      cause: stop.cause,
      reason: shortened(stop.reason, MIRROR_LIMITS.reasonCharacters),
    },
    progress: progress && {
      caughtUpMs: progress.caughtUpMs === null ? undefined : Math.floor(progress.caughtUpMs),
      lag: progress.lag,
      problem: shortened(progress.problem ?? "", MIRROR_LIMITS.reasonCharacters),
    },
  };
}

function itemErrorFrom(error: ErrorMessage): ItemError {
  return itemError(errorFrom(error));
}

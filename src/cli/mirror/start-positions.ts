/** Stores start positions after a failover, so that a consumer with `latest` skips no copied record. */
import { alterGroupOffsets, listGroupOffsets } from "../../client/admin/group-admin.ts";
import { listGroups } from "../../client/admin/group-listing.ts";
import { listOffsets } from "../../client/admin/log-admin.ts";
import type { ClusterClient } from "../../client/cluster/cluster-client.ts";
import type { DescribedMirror } from "../../core/metadata/mirrors.ts";
import { toOttlaError } from "../../core/model/errors.ts";
import { unpositionedSince } from "../../core/queue/failover-start.ts";
import { slices } from "../../server/backup/restore/core/plan.ts";
import { hasNotes } from "../../streams/runtime/core/commit-notes.ts";
import { isStart } from "../../streams/runtime/core/starts.ts";

const CALL = { timeoutMs: 10_000 };
const UNCOMMITTED = { readCommitted: false };
const GROUPS_AT_ONCE_COUNT = 50;

/**
 * A group that has positions in part of a topic gets one in each other partition with recent records.
 * That is the log start, because a later one would make a consumer with `earliest` skip records.
 * It never fails, and returns a sentence for each such group.
 */
export async function storeStartPositions(
  cluster: ClusterClient,
  failedOver: readonly DescribedMirror[],
): Promise<string[]> {
  const mirrors = new Map(failedOver.map((mirror) => [mirror.name, mirror]));
  const store = async (groupId: string): Promise<string[]> => {
    const offsets = (await listGroupOffsets(cluster, groupId, [], CALL)).filter(
      ({ offset }) => offset >= 0,
    );
    // A streams application keeps notes in its offsets, and would take an offset without them for a rewind.
    if (offsets.some((each) => hasNotes(each.metadata) || isStart(each))) return [];
    const known = new Set(offsets.map(({ partition, topic }) => `${topic}-${partition}`));
    const missing = [...new Set(offsets.map(({ topic }) => topic))].flatMap((topic) => {
      const mirror = mirrors.get(topic);
      if (!mirror?.endOffsets) return [];
      const since = unpositionedSince(mirror);
      const offset = { timestampMs: since === "earliest" ? 0 : since };
      return mirror.endOffsets.flatMap((end, partition) =>
        end > 0 && !known.has(`${topic}-${partition}`) ? { topic, partition, offset } : [],
      );
    });
    if (missing.length === 0) return [];
    const recent = (await listOffsets(cluster, missing, UNCOMMITTED, CALL))
      .filter(({ offset }) => offset >= 0)
      .map(({ partition, topic }) => ({ topic, partition, offset: "beginning" as const }));
    if (recent.length === 0) return [];
    const starts = await listOffsets(cluster, recent, UNCOMMITTED, CALL);
    const changes = starts.map(({ offset, partition, topic }) => ({ topic, partition, offset }));
    await alterGroupOffsets(cluster, groupId, changes, CALL);
    const names = starts.map(({ partition, topic }) => `${topic}-${partition}`).join(", ");
    return [`group ${groupId} had no position in ${names}, and now starts at the beginning there`];
  };
  const notes: string[] = [];
  // `missingPositions` reports it if the groups cannot be listed.
  const groups = mirrors.size === 0 ? [] : await listGroups(cluster, [], CALL).catch(() => []);
  const ids = groups.filter(({ type }) => type !== "share").map(({ groupId }) => groupId);
  for (const some of slices(ids, GROUPS_AT_ONCE_COUNT)) {
    const results = some.map((id) =>
      store(id).catch(
        (thrown) => `group ${id} got no start positions: ${toOttlaError(thrown).message}`,
      ),
    );
    notes.push(...(await Promise.all(results)).flat());
  }
  return notes;
}

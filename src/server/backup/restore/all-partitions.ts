/** Checks and copies the partitions of a restore, several at once. */

import { RESTORE_GAPS_COUNT, type StartedTopic } from "../../../core/metadata/restores.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { TopicId } from "../../../core/model/ids.ts";
import { type AppendTimes, joinedTimes } from "../../../core/replica/append-times.ts";
import type { PartitionBackup } from "../../../core/tier/restore-point.ts";
import { expiredEnd, firstBatches, knownGaps } from "./check-partition.ts";
import type { Configured } from "./configure-topics.ts";
import { describeOffsets, type Finding, findingOf, joined } from "./core/findings.ts";
import { EARLIER_GAP } from "./core/log-mender.ts";
import type { Piece, Range } from "./core/pieces.ts";
import { type PlannedTopic, slices } from "./core/plan.ts";
import { checkLayout } from "./layout.ts";
import { startsWithLetter } from "./oldest-letter.ts";
import { type CopyContext, copyPartition } from "./partition-copy.ts";
import { untilFailure } from "./partition-turns.ts";
import type { QueueHold } from "./queue-holds.ts";

const LOST_MARKER = "a transaction's marker may be lost";

export interface RestoreProgress {
  readonly partitionsDone: number;
  readonly partitionsTotal: number;
  /** Estimated from offsets within a partition. */
  readonly bytesDone: number;
  readonly bytesTotal: number;
}

export interface RestoreLosses {
  readonly missing: readonly Finding[];
  /** The offsets between which a transaction was aborted that may have committed. */
  readonly aborted: readonly Finding[];
}

export interface Checked {
  readonly missing: Finding[];
  readonly expiring: Finding[];
  readonly rebuilt: string[];
  /** Only of damaged partitions, because those of all might not fit into memory. */
  readonly pieces: Map<PartitionBackup, readonly Piece[]>;
  readonly appendTimes: Map<PartitionBackup, AppendTimes>;
}

export async function checkTopics(
  { allowsMissing, bucket, ports }: Pick<CopyContext, "allowsMissing" | "bucket" | "ports">,
  { effective, topics }: Configured,
  started: ReadonlyMap<string, StartedTopic>,
  readHolds: () => Promise<readonly QueueHold[]>,
): Promise<Checked> {
  const earlier = [...started.values()].flatMap(({ gaps = [], name }) =>
    gaps
      .filter(({ aborted }) => !aborted)
      .map(({ firstOffset, lastOffset, partition }) =>
        findingOf(name, partition, { from: firstOffset, to: lastOffset + 1, reason: EARLIER_GAP }),
      ),
  );
  if (earlier.length > 0 && !allowsMissing) {
    const message = `an earlier run of this restore left out ${describeOffsets(earlier[0]!)}; continue it with --allow-missing, or end it with --cancel`;
    throw new OttlaError("RESTORE_REFUSED", message);
  }
  const found: Checked = {
    missing: [],
    expiring: [],
    rebuilt: [],
    pieces: new Map(),
    appendTimes: new Map(),
  };
  let holds: Promise<readonly QueueHold[]> | undefined;
  const nowMs = ports.clock.wallMs();
  await untilFailure(partitionsOf(topics), async ({ backup, topic: { name } }) => {
    const { partition, startOffset: from } = backup;
    const { pieces, rebuilt } = await checkLayout(bucket, backup, allowsMissing);
    if (rebuilt.length > 0 || pieces.some(({ damage }) => damage)) found.pieces.set(backup, pieces);
    found.rebuilt.push(...rebuilt);
    found.appendTimes.set(backup, joinedTimes(pieces));
    for (const gap of await knownGaps(bucket, backup, pieces))
      found.missing.push(findingOf(name, partition, gap));
    const config = effective.get(name)!;
    const limits = [
      [`retention.ms=${config.retentionMs}`, { ...config, retentionBytes: -1 }],
      [`retention.bytes=${config.retentionBytes}`, { ...config, retentionMs: -1 }],
    ] as const;
    const ends = await Promise.all(
      limits.map(([, one]) => expiredEnd(bucket, backup, pieces, { config: one, nowMs })),
    );
    if (ends[0]! > from) {
      holds ??= readHolds();
      for (const { holdMs, needsLetter, startOffset, ...at } of await holds) {
        if (at.topicId !== backup.topicId || at.partition !== partition) continue;
        if (ends[0]! <= from) break;
        if (
          needsLetter &&
          !(await startsWithLetter(name, await firstBatches(bucket, backup, pieces), ports.codecs))
        )
          continue;
        const held = { config: limits[0][1], nowMs: nowMs - holdMs };
        ends[0] = Math.min(
          ends[0]!,
          Math.max(startOffset, await expiredEnd(bucket, backup, pieces, held)),
        );
      }
    }
    const reason = limits.flatMap(([text], at) => (ends[at]! > from ? text : [])).join(" and ");
    if (reason !== "")
      found.expiring.push(findingOf(name, partition, { from, to: Math.max(...ends), reason }));
  });
  return {
    ...found,
    missing: joined([...found.missing, ...earlier]),
    expiring: joined(found.expiring),
  };
}

export interface CopyOptions extends Pick<Checked, "appendTimes" | "pieces"> {
  /** Adds the topic's `gaps` to those in the target's metadata. */
  readonly noteGaps: (topic: PlannedTopic) => Promise<unknown>;
  readonly onProgress: (progress: RestoreProgress) => void;
}

interface TopicsContext extends Omit<CopyContext, "checkRunning"> {
  readonly topics: readonly (PlannedTopic & { readonly topicId: TopicId })[];
}

export async function copyTopics(
  context: TopicsContext,
  options: CopyOptions,
): Promise<RestoreLosses> {
  const partitions = partitionsOf(context.topics);
  const progress = {
    partitionsDone: 0,
    partitionsTotal: partitions.length,
    bytesDone: 0,
    bytesTotal: partitions.reduce((sum, { backup }) => sum + backup.sizeBytes, 0),
  };
  const missing: Finding[] = [];
  const aborted: Finding[] = [];
  await untilFailure(partitions, async ({ backup, topic }, checkRunning) => {
    const { partition, sizeBytes } = backup;
    let counted = 0;
    const noted = (isAborted: boolean): Range[] =>
      (topic.gaps ?? [])
        .filter((gap) => gap.partition === partition && (gap.aborted === true) === isAborted)
        .map(({ firstOffset, lastOffset }) => ({ from: firstOffset, to: lastOffset + 1 }));
    const losses = await copyPartition(
      { ...context, checkRunning },
      {
        topic,
        backup,
        leaderEpoch: topic.sourceEpochs[partition],
        mayLackMarkers: topic.mayLackMarkers,
        pieces: options.pieces.get(backup),
        appendTimes: options.appendTimes.get(backup),
        earlierGaps: noted(false),
        earlierAborts: noted(true),
        async noteGaps(found, aborts) {
          const all = [...found, ...aborts].map(({ from, to }, at) => ({
            partition,
            firstOffset: from,
            lastOffset: to - 1,
            aborted: at >= found.length,
          }));
          for (const gaps of slices(all, RESTORE_GAPS_COUNT))
            await options.noteGaps({ ...topic, gaps });
        },
        onProgress(fraction) {
          const bytes = Math.round(fraction * sizeBytes);
          progress.bytesDone += bytes - counted;
          counted = bytes;
          options.onProgress({ ...progress });
        },
      },
    );
    for (const gap of losses.gaps) missing.push(findingOf(topic.name, partition, gap));
    for (const range of losses.hidden)
      aborted.push(findingOf(topic.name, partition, { ...range, reason: LOST_MARKER }));
    progress.partitionsDone++;
    options.onProgress({ ...progress });
  });
  return { missing: joined(missing), aborted: joined(aborted) };
}

/** Largest first. */
function partitionsOf<Topic extends PlannedTopic>(topics: readonly Topic[]) {
  return topics
    .flatMap((topic) => topic.backups.flatMap((backup) => (backup ? [{ topic, backup }] : [])))
    .sort((left, right) => right.backup.sizeBytes - left.backup.sizeBytes);
}

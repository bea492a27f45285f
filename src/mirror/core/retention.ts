/** Predicts what retention deletes once a mirror is promoted, and which readers have not read it. */
import { count } from "../../core/base/text.ts";
import type { Offset } from "../../core/model/ids.ts";

/** Infinity is unlimited. */
export interface Retention {
  readonly ms: number;
  readonly bytes: number;
}

export interface RetainedLog {
  readonly sourceStart: Offset;
  readonly startOffset: Offset;
  readonly endOffset: Offset;
  readonly sizeBytes: number;
}

/** A group or a queue. The offsets are by partition. */
export interface Reader {
  /** Such as "group billing". */
  readonly name: string;
  readonly offsets: readonly Offset[];
  /** The records below are too old to be kept for this reader. */
  readonly expiredEnds: readonly Offset[];
}

/** Undefined if the topic deletes nothing by age or size. */
export function retentionOf(settings: Readonly<Record<string, string>>): Retention | undefined {
  const limit = (key: string): number =>
    Number(settings[key]) >= 0 ? Number(settings[key]) : Infinity;
  const [ms, bytes] = [limit("retention.ms"), limit("retention.bytes")];
  const deletes = settings["cleanup.policy"]?.includes("delete") ?? true;
  return deletes && Math.min(ms, bytes) < Infinity ? { ms, bytes } : undefined;
}

export interface RetentionFindings {
  /** What the mirror lacks already. */
  readonly gone: string[];
  /** What retention deletes, or may delete, after the promotion. That needs a confirmation. */
  readonly expiring: string[];
}

/** One sentence for each way in which the reader can lose records of the topic. */
export function retentionWarnings(
  topic: string,
  { bytes, ms }: Retention,
  logs: readonly RetainedLog[],
  { expiredEnds, name, offsets }: Reader,
): RetentionFindings {
  let [goneCount, oldCount, oversizedCount, excessBytes] = [0, 0, 0, 0];
  for (const [partition, { endOffset, sizeBytes, sourceStart, startOffset }] of logs.entries()) {
    const offset = offsets[partition] ?? 0;
    const from = Math.max(offset, startOffset);
    goneCount += Math.max(0, startOffset - Math.max(offset, sourceStart));
    oldCount += Math.max(0, (expiredEnds[partition] ?? 0) - from);
    if (sizeBytes <= bytes || from >= endOffset) continue;
    excessBytes += sizeBytes - bytes;
    const keptCount = Math.floor(((endOffset - startOffset) * bytes) / sizeBytes);
    oversizedCount += Math.max(0, endOffset - keptCount - from);
  }
  // Changing one limit gives the mirror its own retention, and the other limit would apply at once.
  const lifted = `${ms < Infinity ? " --config retention.ms=-1" : ""}${bytes < Infinity ? " --config retention.bytes=-1" : ""}`;
  const advice = `To keep them, run \`ottla topic alter ${topic}${lifted}\` here now, and set the limit again once they are read`;
  const [gone, expiring]: [string[], string[]] = [[], []];
  if (goneCount > 0)
    gone.push(
      `retention or --start-at has left the mirror without ${count(goneCount, "offset")} that ${name} has not read; read them on the source`,
    );
  if (oldCount > 0)
    expiring.push(
      `after the promotion, retention.ms=${ms} deletes up to ${count(oldCount, "offset")} that ${name} has not read. ${advice}`,
    );
  if (excessBytes > 0) {
    const effect =
      oversizedCount > 0
        ? `with about ${count(oversizedCount, "offset")} that ${name} has not read`
        : `which takes records from ${name} only if its backlog in a partition exceeds that limit`;
    expiring.push(
      `after the promotion, retention.bytes=${bytes} deletes up to ${excessBytes} bytes, ${effect}. ${advice}`,
    );
  }
  const named = (text: string): string => `topic ${topic}: ${text}`;
  return { gone: gone.map(named), expiring: expiring.map(named) };
}

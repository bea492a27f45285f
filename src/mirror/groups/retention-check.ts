/** Asks both clusters what retention will take from the groups once the mirrors are promoted. */

import { EXCLUDED_GROUPS, isExcluded } from "../../core/config/hold-exclusions.ts";
import { isInheritedDefault } from "../../core/metadata/default-retention.ts";
import { type DescribedMirror, isRetentionKey } from "../../core/metadata/mirrors.ts";
import { isDefaultLetterTopic } from "../../core/model/dead-letters.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { NONE, type Offset, type PartitionIndex } from "../../core/model/ids.ts";
import { UNREAD_HOLD_MS } from "../../core/model/retention-hold.ts";
import type { Batch } from "../../core/record/batch.ts";
import { type AppendTimes, appendedSince } from "../../core/replica/append-times.ts";
import { startsWithLetter } from "../../server/backup/restore/oldest-letter.ts";
import type { MirrorContext } from "../context.ts";
import { SHARED_TOPICS } from "../core/options.ts";
import {
  type RetainedLog,
  type Retention,
  type RetentionFindings,
  retentionOf,
  retentionWarnings,
} from "../core/retention.ts";
import { mirrorLogs } from "../requests.ts";
import { nameOf } from "../source/core/responses.ts";
import type { SourcePartition } from "../source/source.ts";
import type { TargetTopic } from "../target.ts";
import type { GroupOffset } from "./core/positions.ts";

type Lookup =
  "beginning" | "end" | { readonly timestampMs: number } | { readonly fromOffset: Offset };

export interface TargetLogs {
  /** As `Admin.listOffsets`. Results keep the order. */
  offsets(
    queries: readonly (SourcePartition & { readonly offset: Lookup })[],
  ): Promise<readonly Offset[]>;
  /** Bytes by `topic-partition`. */
  sizes(): Promise<ReadonlyMap<string, number>>;
  settings(topic: string): Promise<Readonly<Record<string, string>>>;
  /** At least one batch. */
  read(topic: TargetTopic, partition: PartitionIndex, offset: Offset): Promise<readonly Batch[]>;
  /** A queue's `share.retention.hold.ms`. */
  holdMs(groupId: string): Promise<number>;
}

export interface ReadingGroup {
  /** Such as "queue mail". */
  readonly name: string;
  readonly positions: readonly GroupOffset[];
  readonly groupId?: string;
  /** A queue's `share.retention.hold.ms`. */
  readonly holdMs: number;
  readonly isQueue?: boolean;
}

interface Log extends RetainedLog, SourcePartition {
  readonly retention: Retention;
  readonly expiredEnd: Offset;
  /** Its oldest record is a dead letter, so the default retention spares it. */
  readonly hasLetters?: boolean;
  readonly appendTimes?: AppendTimes | undefined;
}

/** A failover has no source. */
type Context = Pick<MirrorContext, "ports" | "target"> & Partial<MirrorContext>;

/** A partition that does not answer in this time is judged by its timestamps. */
const PROBE_MS = 5_000;
const UNLIMITED: Retention = { ms: Infinity, bytes: Infinity };

/** Records that could not be checked count as expiring. */
export function unchecked(reason: string): RetentionFindings {
  return {
    gone: [],
    expiring: [`the records that retention will delete were not checked: ${reason}`],
  };
}

/** It calls `readers` only if a topic has something to lose. */
export async function checkRetention(
  context: Context,
  target: TargetLogs,
  topics: ReadonlySet<string>,
  readers: () => Promise<readonly ReadingGroup[]>,
): Promise<RetentionFindings> {
  const { mirrors, nowMs } = await context.target.ask("describe-mirrors", {});
  const { expiring, gone }: RetentionFindings = { gone: [], expiring: [] };
  const partitions: Pick<Log, "topic" | "partition" | "retention">[] = [];
  const exclusions = new Map<string, string | undefined>();
  const unset = new Map<string, TargetTopic>();
  for (const mirror of mirrors) {
    const { name: topic, partitionsCount } = mirror;
    if (!topics.has(topic) || SHARED_TOPICS.has(topic)) continue;
    const settings = await settingsOf(target, mirror).catch(({ message }: Error) => {
      expiring.push(`topic ${topic}: its own retention was not checked: ${message}`);
      return {} as Readonly<Record<string, string>>;
    });
    exclusions.set(topic, settings[EXCLUDED_GROUPS]);
    if (mirror.inherited?.includes("retention.ms") && isInheritedDefault(settings["retention.ms"]))
      unset.set(topic, mirror);
    const retention = retentionOf(settings) ?? UNLIMITED;
    for (let partition = 0; partition < partitionsCount; partition++)
      partitions.push({ topic, partition, retention });
  }
  const all: Log[] = [];
  for (const log of await describeLogs(context, target, partitions, { mirrors, nowMs })) {
    const { expiredEnd, partition, startOffset, topic } = log;
    const hasLetters =
      unset.has(topic) &&
      expiredEnd > startOffset &&
      (isDefaultLetterTopic(topic) ||
        (await startsWithLetter(
          topic,
          // Without the right to read the topic, the warning stays.
          await target.read(unset.get(topic)!, partition, startOffset).catch(() => []),
          context.ports.codecs,
        )));
    all.push(hasLetters ? { ...log, hasLetters, expiredEnd: startOffset } : log);
  }
  const atRisk = [...Map.groupBy(all, ({ topic }) => topic)].filter(([, logs]) =>
    logs.some((log) => isOverLimit(log) || log.startOffset > log.sourceStart),
  );
  const groups = atRisk.length > 0 ? await readers() : [];
  const unread: string[] = [];
  for (const [topic, logs] of atRisk) {
    const own = groups.filter(({ positions }) => positions.some((one) => one.topic === topic));
    if (own.length === 0 && logs.some(isOverLimit)) unread.push(topic);
    for (const group of own) {
      const defaultMs = group.isQueue ? Infinity : UNREAD_HOLD_MS;
      const ownMs = unset.has(topic) ? defaultMs : group.holdMs;
      const holdMs = isExcluded(exclusions.get(topic), group.groupId ?? "") ? 0 : ownMs;
      const found = await lossesOf(target, logs, { ...group, holdMs }, nowMs);
      gone.push(...found.gone);
      expiring.push(...found.expiring);
    }
  }
  if (unread.length > 0)
    expiring.push(
      `after the promotion, retention deletes the oldest records of ${unread.join(", ")}, where no group has a position; if an application still needs them, raise retention.ms and retention.bytes here now`,
    );
  return { gone, expiring };
}

/** A group or a queue of the target. */
export async function ownReader(
  target: TargetLogs,
  { groupId, isQueue }: { readonly groupId: string; readonly isQueue: boolean },
  positions: readonly GroupOffset[],
): Promise<ReadingGroup> {
  const holdMs = isQueue ? await target.holdMs(groupId) : 0;
  return { name: `${isQueue ? "queue" : "group"} ${groupId}`, groupId, isQueue, positions, holdMs };
}

/** The mark usually has the values, which saves the right to describe the topic's settings. */
async function settingsOf(target: TargetLogs, mirror: DescribedMirror) {
  const { name, overridden, ownSettings = {}, settings } = mirror;
  const isKnown = overridden.filter(isRetentionKey).every((key) => key in ownSettings);
  return isKnown ? { ...settings, ...ownSettings } : await target.settings(name);
}

function isOverLimit({ expiredEnd, retention, sizeBytes, startOffset }: Log): boolean {
  return expiredEnd > startOffset || sizeBytes > retention.bytes;
}

async function describeLogs(
  context: Context,
  target: TargetLogs,
  partitions: readonly Pick<Log, "topic" | "partition" | "retention">[],
  { mirrors, nowMs }: { readonly mirrors: readonly DescribedMirror[]; readonly nowMs: number },
): Promise<Log[]> {
  const list = (offset: Lookup) => target.offsets(partitions.map((one) => ({ ...one, offset })));
  const [starts, ends] = await Promise.all([list("beginning"), list("end")]);
  // In the other order, a mirror that follows the source's start could seem to be ahead of it.
  const sourceStarts = await context.source?.listOffsets(partitions, "start");
  const hasSizeLimit = partitions.some(({ retention }) => retention.bytes < Infinity);
  const sizes = hasSizeLimit ? await target.sizes() : undefined;
  const logs = partitions.map((one, at) => {
    const start = sourceStarts?.[at] ?? { offset: starts[at]! };
    if ("error" in start) throw new OttlaError(start.error.code, start.error.message);
    const sizeBytes = sizes?.get(nameOf(one)) ?? 0;
    return {
      ...one,
      sourceStart: start.offset,
      startOffset: starts[at]!,
      endOffset: ends[at]!,
      sizeBytes,
    };
  });
  const byTimestamp = await expiredEndsAt(target, logs, nowMs);
  const old = new Set(
    logs.flatMap((log, at) => (byTimestamp[at]! > log.startOffset ? log.topic : [])),
  );
  const asked = mirrors.filter(({ name }) => old.has(name));
  const probed = await mirrorLogs(context, asked, PROBE_MS);
  return logs.map((log, at) => {
    const dated = { ...log, appendTimes: probed.get(log.topic)?.[log.partition]?.appendTimes };
    return { ...dated, expiredEnd: belowBackfill(dated, byTimestamp[at]!, nowMs) };
  });
}

async function expiredEndsAt(
  target: TargetLogs,
  logs: readonly Omit<Log, "expiredEnd">[],
  nowMs: number,
): Promise<Offset[]> {
  const offsets = await target.offsets(
    logs.map(({ hasLetters, partition, retention, topic }) => {
      const timestampMs = hasLetters ? 0 : Math.floor(nowMs - retention.ms);
      return { topic, partition, offset: timestampMs > 0 ? { timestampMs } : "beginning" };
    }),
  );
  return logs.map((log, at) =>
    belowBackfill(log, offsets[at] === NONE ? log.endOffset : offsets[at]!, nowMs),
  );
}

function belowBackfill(log: Omit<Log, "expiredEnd">, expiredEnd: Offset, nowMs: number): Offset {
  const lateOffset = appendedSince(log.appendTimes ?? [], nowMs - log.retention.ms);
  return Math.min(expiredEnd, Math.max(log.startOffset, lateOffset));
}

async function lossesOf(
  target: TargetLogs,
  logs: readonly Log[],
  { holdMs, name, positions }: ReadingGroup,
  nowMs: number,
): Promise<RetentionFindings> {
  const { retention, topic } = logs[0]!;
  const committed = logs.map(() => 0);
  for (const one of positions)
    if (one.topic === topic) committed[one.partition] = Math.max(0, one.offset);
  const judge = (offsets: readonly Offset[], expiredEnds: readonly Offset[]): RetentionFindings =>
    retentionWarnings(topic, retention, logs, { name, offsets, expiredEnds });
  const atMost = judge(
    committed,
    logs.map(({ expiredEnd }) => expiredEnd),
  );
  if (atMost.gone.length + atMost.expiring.length === 0) return atMost;
  // A group that has read every record may still stand before a transaction's marker.
  const next = await target.offsets(
    logs.map(({ partition }) => ({
      topic,
      partition,
      offset: { fromOffset: committed[partition]! },
    })),
  );
  return judge(
    logs.map(({ startOffset }, at) => (committed[at]! < startOffset ? committed[at]! : next[at]!)),
    await expiredEndsAt(target, logs, nowMs - holdMs),
  );
}

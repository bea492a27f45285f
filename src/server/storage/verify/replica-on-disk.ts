/** A replica of a stopped broker, as the offline checks see it. */
import { type LeaderEpoch, type Offset, partitionKey } from "../../../core/model/ids.ts";
import { type Batch, lastOffset } from "../../../core/record/batch.ts";
import type { Ports } from "../../../ports/ports.ts";
import { DurableMarks } from "../directory/durable-marks.ts";
import { parseDirectoryName } from "../directory/replica-names.ts";
import { ReplicaStates, type SegmentSwap } from "../directory/replica-states.ts";
import { JournalReader } from "../journal/replay.ts";
import type { ReplicaName } from "../log-api.ts";
import { PendingOperations } from "../pending-operations.ts";
import { segmentBase, segmentName } from "../segments/keys.ts";
import { CLEANED_SUFFIX } from "../segments/swap.ts";

/** The most that one read takes from a segment. */
export const CHUNK_ENTRIES_COUNT = 4_096;
export const CHUNK_BYTES = 1024 * 1024;

export type VerifyPorts = Pick<Ports, "stores" | "files" | "codecs" | "clock">;

/** A problem in a replica, with the offset where it was found. */
export interface Defect {
  readonly kind: "crc" | "hole" | "epoch" | "malformed" | "database" | "state" | "lost-tail";
  readonly offset: Offset;
  readonly message: string;
}

export interface SegmentOnDisk {
  readonly base: Offset;
  readonly path: string;
}

/** A replica's directory, with the state that its data directory stores for it. */
export interface ReplicaOnDisk {
  readonly path: string;
  readonly name: ReplicaName;
  readonly segments: readonly SegmentOnDisk[];
  /** Its batches in the directory's journal. Some of them may be in the segments too. */
  readonly journaled: readonly Batch[];
  /** The journal cannot replace batches below this offset, because compaction has changed them. */
  readonly cleanedOffset: Offset;
  readonly logStartOffset: Offset;
  readonly highWatermark: Offset;
  readonly durableMark: Offset;
  /** The leader epoch of the batch below the mark, or -1. */
  readonly markEpoch: LeaderEpoch;
  /** The log must reach this offset. The mark may be old or gone, so all other evidence counts too. */
  readonly durableEnd: Offset;
  /** A power loss cannot have damaged a batch. See `ReplicaHead`. */
  readonly syncsEveryWrite: boolean;
  readonly clean: boolean;
  /** The offset of a pending truncation. Batches at or above it are ignored. */
  readonly cutOffset: Offset;
  readonly defects: readonly Defect[];
}

interface Place {
  /** The data directory. Undefined if the replica is not inside one. */
  readonly root: string | undefined;
  readonly parent: string;
  readonly names: readonly string[];
  /** Adds the replicas that have a durable mark, but are not among `names`. */
  readonly withMissing?: boolean;
}

export async function describeReplicas(
  ports: VerifyPorts,
  { root, parent, names, withMissing = false }: Place,
): Promise<readonly ReplicaOnDisk[]> {
  const { files, codecs, stores, clock } = ports;
  const marks =
    root === undefined
      ? undefined
      : await DurableMarks.open({ files, crc32c: codecs.crc32c, path: `${root}/marks` });
  const hasStates = root !== undefined && (await files.list(`${root}/broker`)).length > 0;
  const states = hasStates
    ? await ReplicaStates.open({
        stores,
        crc32c: codecs.crc32c,
        pending: new PendingOperations(clock),
        path: `${root}/broker`,
        createIfMissing: false,
      })
    : undefined;
  if (states !== undefined) marks?.restoreFrom(states);
  const journaled = new Map<string, Batch[]>();
  const reader = states && marks && new JournalReader(ports, { states, marks });
  let hasDamagedFrames = false;
  if (reader !== undefined) {
    for await (const { damagedBytes, entries } of reader.read(`${root}/journal`)) {
      hasDamagedFrames ||= damagedBytes > 0;
      for (const { replica, batch } of entries) {
        if (!journaled.has(replica)) journaled.set(replica, []);
        journaled.get(replica)?.push(batch);
      }
    }
  }
  const evidence = { marks, states, reader, journaled };
  if (!hasDamagedFrames)
    for (const key of usersOfShortJournal(evidence)) reader?.mayHaveLostTail.add(key);
  const found: ReplicaOnDisk[] = [];
  for (const directory of names) {
    const name = parseDirectoryName(directory);
    const path = `${parent}/${directory}`;
    if (name !== undefined) found.push(describe(evidence, name, path, await files.list(path)));
  }
  await states?.close();
  return withMissing ? [...found, ...describeMissing(evidence, parent, found)] : found;
}

/** What a data directory knows of its replicas, apart from their segments. */
interface Evidence {
  /** Undefined outside a data directory. */
  readonly marks: DurableMarks | undefined;
  readonly states: Pick<ReplicaStates, "get" | "replicas"> | undefined;
  readonly reader: JournalReader | undefined;
  readonly journaled: ReadonlyMap<string, readonly Batch[]>;
}

/** If one mark shows that the journal has lost its end, the other marks may be too old to show it. */
function usersOfShortJournal({ journaled, marks, states }: Evidence): readonly string[] {
  if (marks === undefined || states === undefined) return [];
  const users = states.replicas().filter((key) => states.get(key).head?.journalId !== undefined);
  const isShort = users.some((key) => {
    const { end, epoch } = marks.get(key);
    const last = journaled.get(key)?.at(-1);
    const isJournaled = end > (states.get(key).head?.cleanEnd ?? Infinity);
    // A mark without an epoch is left from an earlier loss.
    return epoch >= 0 && isJournaled && (last === undefined || lastOffset(last.header) + 1 < end);
  });
  return isShort ? users : [];
}

function describeMissing(
  evidence: Evidence,
  parent: string,
  found: readonly ReplicaOnDisk[],
): ReplicaOnDisk[] {
  const keys = new Set(found.map(({ name }) => partitionKey(name.topicId, name.partition)));
  const { marks, states } = evidence;
  if (marks === undefined) return [];
  return marks
    .replicas()
    .filter((key) => marks.get(key).end > 0 && !keys.has(key) && states?.get(key).head)
    .map((key): ReplicaOnDisk => {
      const at = key.lastIndexOf("-");
      const name = { topic: "", topicId: key.slice(0, at), partition: Number(key.slice(at + 1)) };
      const message = "the replica's directory is missing";
      const replica = describe(evidence, name, parent, []);
      return {
        ...replica,
        journaled: [],
        defects: [{ kind: "state", offset: replica.logStartOffset, message }],
      };
    });
}

function describe(
  { journaled, marks, reader, states }: Evidence,
  name: ReplicaName,
  path: string,
  fileNames: readonly string[],
): ReplicaOnDisk {
  const key = partitionKey(name.topicId, name.partition);
  const { cleanedOffset = 0, damaged, head, highWatermark = 0, swap } = states?.get(key) ?? {};
  const mark = marks?.get(key) ?? { end: 0, epoch: -1 };
  const all = segmentsOnDisk(path, fileNames, swap);
  const logStartOffset = head?.logStartOffset ?? all[0]?.base ?? 0;
  // A crash during retention can leave any of the segments below the log start.
  const segments = all.filter((_, at) => (all[at + 1]?.base ?? Infinity) > logStartOffset);
  const defects: Defect[] = [];
  const stateDefect = (message: string): void => {
    defects.push({ kind: "state", offset: segments[0]?.base ?? 0, message });
  };
  if (damaged === true) stateDefect("the replica's stored state fails its CRC");
  if (marks !== undefined && states === undefined)
    stateDefect("the replica states in the directory broker are missing");
  if (marks?.damaged === true) stateDefect("the durable marks fail their CRC");
  if (reader?.mayHaveLostTail.has(key) === true) {
    const message =
      "a damaged or missing frame of the journal may have held the replica's last batches";
    defects.push({ kind: "lost-tail", offset: mark.end, message });
  }
  const last = journaled.get(key)?.at(-1);
  const reachedEnd = Math.max(
    mark.end,
    head?.cleanEnd ?? 0,
    // A segment is synced before the next one is created.
    segments.at(-1)?.base ?? 0,
    last === undefined ? 0 : lastOffset(last.header) + 1,
    reader?.unaccountedEnds.get(key) ?? 0,
  );
  const cutOffset = head?.cut?.offset ?? Number.POSITIVE_INFINITY;
  return {
    path,
    name: { ...name, topic: head?.topic ?? name.topic },
    segments,
    journaled: journaled.get(key) ?? [],
    cleanedOffset,
    logStartOffset,
    highWatermark,
    durableMark: mark.end,
    markEpoch: mark.epoch,
    durableEnd: Math.max(Math.min(reachedEnd, cutOffset), head?.cut?.keepsMark ? mark.end : 0),
    syncsEveryWrite: head?.syncsEveryWrite === true && head.cut === null,
    clean: typeof head?.cleanEnd === "number" && last === undefined,
    cutOffset,
    defects,
  };
}

/** Lists the segments as recovery would find them. During a swap, the cleaned segment counts. */
function segmentsOnDisk(
  path: string,
  names: readonly string[],
  swap: SegmentSwap | undefined,
): SegmentOnDisk[] {
  const cleaned = swap === undefined ? "" : segmentName(swap.base) + CLEANED_SUFFIX;
  const swapping = swap !== undefined && names.includes(cleaned);
  const segments: SegmentOnDisk[] = [];
  if (swapping) segments.push({ base: swap.base, path: `${path}/${cleaned}` });
  for (const name of names) {
    const base = segmentBase(name);
    if (base === undefined || (swapping && swap.replaced.includes(base))) continue;
    segments.push({ base, path: `${path}/${name}` });
  }
  return segments.sort((left, right) => left.base - right.base);
}

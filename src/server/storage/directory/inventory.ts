/** Lists the replicas of a stopped broker's data directory, without reading their segments. */

import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import {
  type DirectoryId,
  type LeaderEpoch,
  type Offset,
  partitionKey,
} from "../../../core/model/ids.ts";
import { lastOffset } from "../../../core/record/batch.ts";
import type { Ports } from "../../../ports/ports.ts";
import { JournalReader } from "../journal/replay.ts";
import type { LocalReplica } from "../log-api.ts";
import { PendingOperations } from "../pending-operations.ts";
import { DurableMarks } from "./durable-marks.ts";
import { parseDirectoryName } from "./replica-names.ts";
import { ReplicaStates } from "./replica-states.ts";
import { readLosses } from "./unreported-losses.ts";

export interface StoredReplica extends LocalReplica {
  readonly logStartOffset: Offset;
  /** After a crash, the log may also hold the records of its last second. */
  readonly logEndOffset: Offset;
  /** The leader epoch at the durable mark, or -1. */
  readonly leaderEpoch: LeaderEpoch;
  readonly hadCleanShutdown?: boolean;
  /** A start found a log of its directory incomplete, and may have discarded what this one has lost. */
  readonly isBesideLoss?: boolean;
  /** Set if the states are unreadable or a start found a loss, or by a caller that has read the segments. */
  readonly damage?: string | undefined;
}

export async function listStoredReplicas(
  ports: Pick<Ports, "clock" | "codecs" | "files" | "stores">,
  { path, directoryId }: { readonly path: string; readonly directoryId: DirectoryId },
): Promise<readonly StoredReplica[]> {
  const { clock, codecs, files, stores } = ports;
  const { crc32c } = codecs;
  const names = (await files.list(`${path}/logs`)).flatMap(
    (name) => parseDirectoryName(name) ?? [],
  );
  if (names.length === 0) return [];
  const marks = await DurableMarks.open({ files, crc32c, path: `${path}/marks` });
  const states = await ReplicaStates.open({
    stores,
    crc32c,
    pending: new PendingOperations(clock),
    path: `${path}/broker`,
    createIfMissing: false,
  }).catch((error: unknown) => toOttlaError(error));
  if (states instanceof OttlaError) {
    const isMissing = (await files.list(`${path}/broker`)).length === 0;
    if (!isMissing && states.code !== "DIRECTORY_DAMAGED") throw states;
    const damage = `the replica states cannot be read: ${states.message}`;
    return names.map((name) => {
      const { end, epoch } = marks.get(partitionKey(name.topicId, name.partition));
      return {
        ...name,
        directoryId,
        logStartOffset: 0,
        logEndOffset: end,
        leaderEpoch: epoch,
        damage,
      };
    });
  }
  try {
    const hadCleanShutdown = await states.hasCleanShutdown();
    const losses = new Set(await readLosses(files, path));
    const journalEnds = new Map<string, Offset>();
    const journal = new JournalReader(ports, { states, marks });
    for await (const { entries } of journal.read(`${path}/journal`)) {
      for (const { replica, batch } of entries)
        journalEnds.set(replica, lastOffset(batch.header) + 1);
    }
    return names.map((name) => {
      const key = partitionKey(name.topicId, name.partition);
      const { topic = name.topic, logStartOffset = 0, cleanEnd } = states.get(key).head ?? {};
      const mark = marks.get(key);
      const logEndOffset = Math.max(
        logStartOffset,
        cleanEnd ?? mark.end,
        journalEnds.get(key) ?? 0,
      );
      return {
        ...name,
        topic,
        directoryId,
        logStartOffset,
        logEndOffset,
        leaderEpoch: mark.epoch,
        hadCleanShutdown,
        isBesideLoss: losses.size > 0,
        ...(losses.has(key) && { damage: "the broker found the log incomplete when it started" }),
      };
    });
  } finally {
    await states.close();
  }
}

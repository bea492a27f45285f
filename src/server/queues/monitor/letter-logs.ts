/**
 * Finds the logs with dead letters that no queue accounts for, which the default retention then keeps. The
 * records are the only evidence, so this also holds after a restore, in a mirror, and for any writer.
 */
import { OttlaError } from "../../../core/model/errors.ts";
import type { Offset } from "../../../core/model/ids.ts";
import { letterKindIn } from "../../../core/queue/letter-headers.ts";
import { isControl, lastOffset } from "../../../core/record/batch.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { ReadableReplica } from "../../replication/readable-replica.ts";
import type { ReplicaManager } from "../../replication/replica-manager.ts";
import type { PartitionLog, ReplicaName } from "../../storage/log-api.ts";
import { firstHeaders } from "../../storage/open-batch.ts";

const READ_BYTES = 256 * 1024;
/** A log with this much of other records before its first letter is no dead-letter topic. */
const OTHER_BYTES = 16 * 1024 * 1024;

/** It is repeated when the log start moves. */
interface Search {
  readonly start: Offset;
  /** A queue names the topic, and its marks account for queues' letters. */
  readonly isOfQueue: boolean;
  end: Offset;
  otherBytes: number;
  isFound: boolean;
}

export class LetterLogs {
  readonly #ports: Ports;
  readonly #replicas: Pick<ReplicaManager, "get">;
  readonly #searches = new WeakMap<PartitionLog, Search>();
  /** Only the logs that retention has asked about are read. */
  #wanted = new Set<ReplicaName>();

  constructor(ports: Ports, replicas: Pick<ReplicaManager, "get">) {
    this.#ports = ports;
    this.#replicas = replicas;
  }

  /** Undefined until `read` has found a letter, has come to `endOffset`, or has given up. */
  hasLetter(name: ReplicaName, endOffset: Offset, isOfQueue: boolean): boolean | undefined {
    const replica = this.#replicaOf(name);
    if (replica === undefined) return undefined;
    const start = replica.unifiedLog.logStartOffset;
    let search = this.#searches.get(replica.log);
    if (search?.start !== start || search.isOfQueue !== isOfQueue) {
      search = { start, isOfQueue, end: start, otherBytes: 0, isFound: false };
      this.#searches.set(replica.log, search);
    }
    if (isOver(search) || endOffset <= search.end) return search.isFound;
    this.#wanted.add(replica.name);
    return undefined;
  }

  async read(): Promise<void> {
    const wanted = this.#wanted;
    this.#wanted = new Set();
    for (const name of wanted) {
      const replica = this.#replicaOf(name);
      const search = replica && this.#searches.get(replica.log);
      if (replica === undefined || search?.start !== replica.unifiedLog.logStartOffset) continue;
      try {
        await this.#continue(replica, search);
      } catch (thrown) {
        if (!(thrown instanceof OttlaError)) throw thrown;
        // A damaged record must not stop retention. After any other failure, retention asks again.
        if (thrown.code === "CORRUPT_MESSAGE") search.otherBytes = OTHER_BYTES;
      }
    }
  }

  /** Letters are written in batches of their own. A tiered log is downloaded only if it has no local record. */
  async #continue(replica: ReadableReplica, search: Search): Promise<void> {
    const { highWatermark, log, name, unifiedLog } = replica;
    const isLocal = log.logStartOffset < highWatermark || !unifiedLog.isRemote(search.start);
    const part = isLocal ? log : await unifiedLog.download(search.start);
    let from = isLocal ? Math.max(search.end, log.logStartOffset) : search.start;
    while (from < highWatermark && !isOver(search)) {
      const batches = await part.read(from, { maxBytes: READ_BYTES, upTo: highWatermark });
      for (const batch of batches) {
        const { header } = batch;
        from = lastOffset(header) + 1;
        if (isControl(header) || header.recordsCount === 0) continue;
        const kind = letterKindIn(name.topic, await firstHeaders(this.#ports, batch));
        if (kind === undefined) search.otherBytes += header.sizeBytes;
        else if (kind === "consumer" || !search.isOfQueue) search.isFound = true;
      }
      if (batches.length === 0 || !isLocal) break;
      await this.#ports.timers.yield();
    }
    search.end = highWatermark;
  }

  #replicaOf({ partition, topicId }: ReplicaName): ReadableReplica | undefined {
    const host = this.#replicas.get(topicId, partition);
    return host?.leader ?? host?.follower;
  }
}

function isOver({ isFound, otherBytes }: Search): boolean {
  return isFound || otherBytes >= OTHER_BYTES;
}

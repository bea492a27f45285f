/**
 * Finds the logs whose oldest record is a dead letter, which the default retention then keeps. The
 * records are the only evidence, so this also holds after a restore, in a mirror, and for any writer.
 */
import { OttlaError } from "../../../core/model/errors.ts";
import type { Offset } from "../../../core/model/ids.ts";
import { isLetterIn } from "../../../core/queue/letter-headers.ts";
import { isControl } from "../../../core/record/batch.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { ReadableReplica } from "../../replication/readable-replica.ts";
import type { ReplicaManager } from "../../replication/replica-manager.ts";
import type { PartitionLog, ReplicaName } from "../../storage/log-api.ts";
import { firstHeaders } from "../../storage/open-batch.ts";

const READ_BYTES = 4_096;

export class LetterLogs {
  readonly #ports: Ports;
  readonly #replicas: Pick<ReplicaManager, "get">;
  /** What the record at `offset` is. */
  readonly #oldest = new WeakMap<PartitionLog, { offset: Offset; isLetter: boolean }>();
  /** Only the logs that retention has asked about are read. */
  #wanted = new Set<ReplicaName>();

  constructor(ports: Ports, replicas: Pick<ReplicaManager, "get">) {
    this.#ports = ports;
    this.#replicas = replicas;
  }

  /** Undefined until `read` has seen the log's oldest record. */
  startsWithLetter(name: ReplicaName): boolean | undefined {
    const replica = this.#replicaOf(name);
    const known = replica && this.#oldest.get(replica.log);
    if (known !== undefined && known.offset === replica?.whole.logStartOffset)
      return known.isLetter;
    if (replica !== undefined) this.#wanted.add(replica.name);
    return undefined;
  }

  async read(): Promise<void> {
    const wanted = this.#wanted;
    this.#wanted = new Set();
    for (const name of wanted) {
      const replica = this.#replicaOf(name);
      if (replica === undefined) continue;
      const offset = replica.whole.logStartOffset;
      if (offset >= replica.highWatermark) continue;
      try {
        this.#oldest.set(replica.log, { offset, isLetter: await this.#isLetter(replica, offset) });
      } catch (thrown) {
        if (!(thrown instanceof OttlaError)) throw thrown;
        // A damaged record must not stop retention. After any other failure, retention asks again.
        if (thrown.code === "CORRUPT_MESSAGE")
          this.#oldest.set(replica.log, { offset, isLetter: false });
      }
    }
  }

  /** Transaction markers and empty batches before the first record do not count. */
  async #isLetter(
    { highWatermark, log, name, whole }: ReadableReplica,
    start: Offset,
  ): Promise<boolean> {
    const isLocal = log.logStartOffset < highWatermark;
    const from = isLocal ? Math.max(start, log.logStartOffset) : start;
    const part = isLocal ? log : await whole.download(start);
    const batches = await part.read(from, { maxBytes: READ_BYTES, upTo: highWatermark });
    const batch = batches.find(({ header }) => !isControl(header) && header.recordsCount > 0);
    return batch !== undefined && isLetterIn(name.topic, await firstHeaders(this.#ports, batch));
  }

  #replicaOf({ partition, topicId }: ReplicaName): ReadableReplica | undefined {
    const host = this.#replicas.get(topicId, partition);
    return host?.leader ?? host?.follower;
  }
}

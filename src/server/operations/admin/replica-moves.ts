/** The moves of this broker's replicas between its log directories. They run one at a time. */
import type { ItemError } from "../../../core/metadata/commands.ts";
import type { MetadataImage } from "../../../core/metadata/image.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import type { TopicId } from "../../../core/model/ids.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { ReplicaHost } from "../../replication/replica-host.ts";
import type { ReplicaManager } from "../../replication/replica-manager.ts";
import type { LevelLogs } from "../../storage/manager/level-logs.ts";
import { Serial } from "../../storage/serial.ts";
import { itemError } from "../partitions.ts";
import type { DescribedLogDirectory, MoveReplicaOne } from "./admin-api.ts";
import { describeLogDirectories } from "./descriptions.ts";

export interface ReplicaMovesOptions {
  readonly logs: LevelLogs;
  readonly replicas: Pick<ReplicaManager, "get" | "hosts" | "hostsOf">;
  readonly image: () => MetadataImage;
  /** `replica.alter.log.dirs.io.max.bytes.per.second` */
  readonly bytesPerSecond: () => number;
}

interface Move {
  readonly path: string;
  readonly abort: AbortController;
  copiedBytes: number;
  /** The replica's size when it was last open. */
  sizeBytes: number;
}

/** A throttled move waits in steps, so that a new rate applies soon. */
const THROTTLE_STEP_MS = 250;

export class ReplicaMoves {
  readonly #ports: Ports;
  readonly #options: ReplicaMovesOptions;
  readonly #moves = new Map<ReplicaHost, Move>();
  readonly #serial = new Serial();
  #closed = false;

  constructor(ports: Ports, options: ReplicaMovesOptions) {
    this.#ports = ports;
    this.#options = options;
  }

  /** Queues the moves. A move to the replica's own directory cancels one that has not finished. */
  start(items: readonly MoveReplicaOne[]): readonly (ItemError | undefined)[] {
    return items.map((item) => {
      try {
        this.#start(item);
        return undefined;
      } catch (thrown) {
        return itemError(toOttlaError(thrown));
      }
    });
  }

  /** The directories, with each unfinished move as a future replica in its target. Default: all topics. */
  async describe(topicIds?: readonly TopicId[]): Promise<readonly DescribedLogDirectory[]> {
    const { logs, replicas } = this.#options;
    const directories = await describeLogDirectories(logs, {
      hosts: () => topicIds?.flatMap((id) => replicas.hostsOf(id)).values() ?? replicas.hosts(),
    });
    const moves = [...this.#moves].filter(([{ name }]) => topicIds?.includes(name.topicId) ?? true);
    return directories.map((directory) => {
      const moving = moves.flatMap(([{ log, name }, move]) => {
        const { topic, partition } = name;
        if (logs.pathOf(name) === directory.path) {
          const isListed = directory.replicas.some(
            (one) => one.topic === topic && one.partition === partition,
          );
          return isListed ? [] : [{ topic, partition, sizeBytes: move.sizeBytes, offsetLag: 0 }];
        }
        if (move.path !== directory.path) return [];
        // The copy counts bytes, so its lag in records is an estimate.
        const left = 1 - Math.min(1, move.copiedBytes / Math.max(1, log?.sizeBytes ?? 0));
        const offsetLag = Math.ceil(left * (log ? log.logEndOffset - log.logStartOffset : 0));
        return [{ topic, partition, sizeBytes: move.copiedBytes, offsetLag, future: true }];
      });
      return { ...directory, replicas: [...directory.replicas, ...moving] };
    });
  }

  /** Cancels the moves, and resolves once none of them uses the logs. */
  async close(): Promise<void> {
    this.#closed = true;
    for (const { abort } of this.#moves.values()) abort.abort();
    await this.#serial.run(() => Promise.resolve());
  }

  #start({ topic, partition, path: given }: MoveReplicaOne): void {
    const { image, logs, replicas } = this.#options;
    if (this.#closed) throw new OttlaError("SHUTTING_DOWN", "the broker is shutting down");
    const path = logs.usablePath(given);
    const host = replicas.get(image().topicIds.get(topic) ?? "", partition);
    if (host === undefined) {
      // A reassignment names the directory first, so that the new replica need not be copied twice.
      if (topic.length <= LIMITS.topicNameCharacters) logs.prefer({ topic, partition }, path);
      const message = `this broker has no replica of ${topic}-${partition}`;
      throw new OttlaError("REPLICA_NOT_AVAILABLE", message);
    }
    const earlier = this.#moves.get(host);
    if (earlier?.path === path) return;
    const isThere = logs.pathOf(host.name) === path;
    if (isThere && earlier === undefined) return;
    // The move of a replica that is still opening waits for it.
    if (!isThere && earlier === undefined && host.log === undefined && host.offline) {
      const message = `the replica of ${topic}-${partition} is not online`;
      throw new OttlaError("KAFKA_STORAGE_ERROR", message);
    }
    const sizeBytes = host.log?.sizeBytes ?? earlier?.sizeBytes ?? 0;
    if (!isThere) logs.assertRoom(path, sizeBytes);
    earlier?.abort.abort();
    // A cancellation is queued too, because the earlier move may be past the point of no return.
    const move = { path, abort: new AbortController(), copiedBytes: 0, sizeBytes };
    this.#moves.set(host, move);
    void this.#serial.run(() => this.#run(host, move));
  }

  async #run(host: ReplicaHost, move: Move): Promise<void> {
    const { logger } = this.#ports;
    const { logs } = this.#options;
    const { signal } = move.abort;
    const { topic, partition } = host.name;
    const fields = { topic, partition, from: logs.pathOf(host.name), to: move.path };
    try {
      if (signal.aborted || fields.from === move.path) return;
      await host.idle(signal);
      // A replica that was still opening may have been created in the target.
      if (logs.pathOf(host.name) === move.path) return;
      await logs.move(host.name, move.path, {
        onCopied: (bytes, sizeBytes) => {
          move.copiedBytes = sizeBytes;
          move.sizeBytes = host.log?.sizeBytes ?? move.sizeBytes;
          return this.#throttle(bytes, signal);
        },
        whileUnused: (work) => host.pause(work, signal),
      });
      logger.info("a replica was moved to another log directory", fields);
    } catch (thrown) {
      if (signal.aborted) logger.info("a move to another log directory was cancelled", fields);
      else {
        const reason = toOttlaError(thrown).message;
        logger.error("a replica could not be moved, and stays where it is", { ...fields, reason });
      }
    } finally {
      if (this.#moves.get(host) === move) this.#moves.delete(host);
    }
  }

  async #throttle(bytes: number, signal: AbortSignal): Promise<void> {
    for (let owed = bytes; ;) {
      signal.throwIfAborted();
      const bytesPerMs = this.#options.bytesPerSecond() / 1_000;
      const waitMs = Math.min(THROTTLE_STEP_MS, owed / bytesPerMs);
      if (!(waitMs >= 1)) return;
      await this.#ports.timers.sleep(waitMs, signal);
      owed -= waitMs * bytesPerMs;
    }
  }
}

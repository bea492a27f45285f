/**
 * Reports to the controller which replicas went offline after storage errors, and which directory
 * holds each replica. A report is retried until the controller accepts it.
 */
import type {
  AssignDirectories,
  ControllerRequestName,
  ControllerRequests,
} from "../../core/metadata/commands.ts";
import { toOttlaError } from "../../core/model/errors.ts";
import {
  type BrokerEpoch,
  type BrokerId,
  type DirectoryId,
  type LogIndex,
  partitionKey,
  type TopicPartition,
} from "../../core/model/ids.ts";
import { LIMITS } from "../../core/model/limits.ts";
import type { Ports } from "../../ports/ports.ts";
import { OncePerTurn } from "../concurrency/once-per-turn.ts";

export interface ReplicaReportsOptions {
  readonly self: BrokerId;
  /** -1 until the broker is registered. No report is sent before that. */
  readonly brokerEpoch: () => BrokerEpoch;
  readonly request: <Name extends ControllerRequestName>(
    name: Name,
    body: ControllerRequests[Name]["request"],
  ) => Promise<ControllerRequests[Name]["reply"]>;
  /** Called with the metadata index from which the controller knows of the replica's data loss. */
  readonly onLossReported: (replica: TopicPartition, index: LogIndex) => void;
}

const RETRY_MS = 500;

export class ReplicaReports {
  readonly #ports: Ports;
  readonly #options: ReplicaReportsOptions;
  readonly #failed = new Map<string, TopicPartition>();
  readonly #directories = new Map<string, AssignDirectories["partitions"][number]>();
  readonly #flush: OncePerTurn;
  #busy = false;
  #closed = false;

  constructor(ports: Ports, options: ReplicaReportsOptions) {
    this.#ports = ports;
    this.#options = options;
    this.#flush = new OncePerTurn(ports, () => this.#start());
  }

  /** Whether any replica has failed without the controller knowing yet. */
  get hasUnreportedFailures(): boolean {
    return this.#failed.size > 0;
  }

  failed({ topicId, partition }: TopicPartition): void {
    const key = partitionKey(topicId, partition);
    this.#failed.set(key, { topicId, partition });
    this.#directories.delete(key);
    this.#flush.schedule();
  }

  /**
   * Reports the replica's directory. After a failure, this also reports whether it lost records.
   */
  assigned(
    { topicId, partition }: TopicPartition,
    { directoryId, lost }: { readonly directoryId: DirectoryId; readonly lost: boolean },
  ): void {
    const key = partitionKey(topicId, partition);
    const known = this.#directories.get(key);
    // A loss is reported only once. The replica may have rejoined the ISR, and a second report
    // would remove it again. A new failure clears the entry, so a new loss is reported.
    if (!lost || known?.lost !== true || known.directoryId !== directoryId) {
      this.#directories.set(key, { topicId, partition, directoryId, lost });
    }
    this.#flush.schedule();
  }

  close(): void {
    this.#closed = true;
  }

  #start(): void {
    if (this.#busy || this.#closed) return;
    this.#busy = true;
    this.#send()
      .finally(() => {
        this.#busy = false;
      })
      .catch((error: unknown) => this.#ports.fatal("failed to report replicas", error));
  }

  async #send(): Promise<void> {
    const { self, request } = this.#options;
    while (!this.#closed && this.#failed.size + this.#directories.size > 0) {
      const brokerEpoch = this.#options.brokerEpoch();
      try {
        // Failures go first, because the controller may elect a failed replica until it knows.
        if (this.#failed.size > 0) {
          const sent = firstOf(this.#failed);
          const partitions = sent.map(([, partition]) => partition);
          await request("replicas-failed", { brokerId: self, brokerEpoch, partitions });
          this.#settle(this.#failed, sent);
        } else {
          const sent = firstOf(this.#directories);
          const partitions = sent.map(([, partition]) => partition);
          const body = { brokerId: self, brokerEpoch, partitions };
          const { index } = await request("assign-directories", body);
          for (const one of this.#settle(this.#directories, sent)) {
            if (one.lost) this.#options.onLossReported(one, index);
          }
        }
      } catch (thrown) {
        const { code, message } = toOttlaError(thrown);
        if (this.#closed) return;
        this.#ports.logger.warn("failed to report replicas; retrying", { code, message });
        await this.#ports.timers.sleep(RETRY_MS);
      }
    }
  }

  /** Removes and returns the sent reports, except those that were replaced in the meantime. */
  #settle<Report>(
    open: Map<string, Report>,
    sent: readonly (readonly [string, Report])[],
  ): readonly Report[] {
    const settled = sent.filter(([key, report]) => open.get(key) === report);
    for (const [key] of settled) open.delete(key);
    return settled.map(([, report]) => report);
  }
}

/** Returns as many reports as fit in one request. */
function firstOf<Report>(
  open: ReadonlyMap<string, Report>,
): readonly (readonly [string, Report])[] {
  return [...open].slice(0, LIMITS.partitionsPerReportCount);
}

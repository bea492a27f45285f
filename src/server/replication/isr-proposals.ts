/**
 * Sends the ISR changes of this broker's leaders to the controller. One request is in flight at a
 * time, and it carries the partitions that have a change when it is sent.
 */
import type {
  AlterPartition,
  AlterPartitionItem,
  ControllerRequests,
} from "../../core/metadata/commands.ts";
import { type ErrorCode, toOttlaError } from "../../core/model/errors.ts";
import { type BrokerEpoch, type BrokerId, partitionKey } from "../../core/model/ids.ts";
import { LIMITS } from "../../core/model/limits.ts";
import type { IsrMember } from "../../core/replica/partition-leader.ts";
import type { Ports } from "../../ports/ports.ts";
import { OncePerTurn } from "../concurrency/once-per-turn.ts";
import type { LeaderReplica } from "./leader-replica.ts";

export interface IsrProposalsOptions {
  readonly self: BrokerId;
  readonly brokerEpoch: () => BrokerEpoch;
  /** Returns the broker's current epoch, or undefined if it is not eligible for an ISR. */
  readonly epochOf: (id: BrokerId) => BrokerEpoch | undefined;
  /** The brokers that are set aside as slow, and that this ISR can do without. */
  readonly slow: (isr: readonly BrokerId[]) => ReadonlySet<BrokerId>;
  readonly roundTripMs: ((id: BrokerId) => number) | undefined;
  readonly send: (
    request: AlterPartition,
  ) => Promise<ControllerRequests["alter-partition"]["reply"]>;
  /**
   * Called when the replica's leader epoch has ended but the local metadata does not show it yet.
   */
  readonly onFenced: (replica: LeaderReplica) => void;
}

const REFUSED_PAUSE_MS = 200;
/**
 * Errors that prove that a proposal was not applied, because the controller evaluated it at the
 * proposal's own epochs. Any other error only shows that those epochs are stale or unknown. A
 * request whose response was lost is resent, and its first copy may be what advanced the epoch. The
 * proposed members therefore keep counting until the metadata shows the outcome.
 */
const DEFINITE_REFUSALS: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  "INELIGIBLE_REPLICA",
  "INVALID_REQUEST",
]);

export class IsrProposals {
  readonly #ports: Ports;
  readonly #options: IsrProposalsOptions;
  readonly #due = new Set<LeaderReplica>();
  readonly #flush: OncePerTurn;
  #inFlight = false;
  #closed = false;

  constructor(ports: Ports, options: IsrProposalsOptions) {
    this.#ports = ports;
    this.#options = options;
    this.#flush = new OncePerTurn(ports, () => this.#sendDue());
  }

  /** Marks the replica for an ISR check. The proposal is computed when the request is sent. */
  check(replica: LeaderReplica): void {
    this.#due.add(replica);
    if (!this.#inFlight) this.#flush.schedule();
  }

  close(): void {
    this.#closed = true;
    this.#due.clear();
  }

  #sendDue(): void {
    if (this.#closed || this.#inFlight) return;
    const nowMs = this.#ports.clock.monotonicMs();
    const replicas = new Map<string, LeaderReplica>();
    const partitions: AlterPartitionItem[] = [];
    for (const replica of this.#due) {
      if (partitions.length >= LIMITS.partitionsPerReportCount) break;
      this.#due.delete(replica);
      if (replica.closed || nowMs < replica.isrNotBeforeMs) continue;
      const { epochOf, roundTripMs, slow } = this.#options;
      const newIsr = replica.proposeIsr(epochOf, slow(replica.isr), roundTripMs);
      if (newIsr === undefined) continue;
      const { topicId, partition } = replica.name;
      replicas.set(partitionKey(topicId, partition), replica);
      const { leaderEpoch, partitionEpoch, leaving } = replica;
      const lost = lostOf(replica, newIsr);
      const why = leaving.length === 0 ? {} : { leaving };
      partitions.push({ topicId, partition, leaderEpoch, partitionEpoch, newIsr, ...lost, ...why });
    }
    if (partitions.length === 0) return;
    this.#inFlight = true;
    this.#propose(partitions, replicas)
      .finally(() => {
        this.#inFlight = false;
        if (this.#due.size > 0) this.#flush.schedule();
      })
      .catch((error: unknown) => this.#ports.fatal("failed to process an ISR change", error));
  }

  async #propose(
    partitions: readonly AlterPartitionItem[],
    replicas: ReadonlyMap<string, LeaderReplica>,
  ): Promise<void> {
    const { self, brokerEpoch, send } = this.#options;
    try {
      const reply = await send({ brokerId: self, brokerEpoch: brokerEpoch(), partitions });
      const open = new Map(replicas);
      for (const { topicId, partition, error } of reply.partitions) {
        const key = partitionKey(topicId, partition);
        const replica = open.get(key);
        if (replica === undefined) continue;
        open.delete(key);
        // An accepted change stays pending until it appears in the local metadata.
        if (error === null) continue;
        this.#failed(replica);
        if (DEFINITE_REFUSALS.has(error.code)) replica.onProposalRefused();
        else replica.onProposalLost();
        if (error.code === "FENCED_LEADER_EPOCH") this.#options.onFenced(replica);
      }
      for (const replica of open.values()) {
        this.#count();
        replica.onProposalLost();
      }
    } catch (thrown) {
      const { code } = toOttlaError(thrown);
      if (!this.#closed) this.#ports.logger.warn("ISR change request failed", { code });
      for (const replica of replicas.values()) {
        this.#failed(replica);
        replica.onProposalLost();
      }
    }
  }

  #count(): void {
    this.#ports.meter.count("kafka_server_replicamanager_failedisrupdates_total", {}, 1);
  }

  #failed(replica: LeaderReplica): void {
    this.#count();
    replica.isrNotBeforeMs = this.#ports.clock.monotonicMs() + REFUSED_PAUSE_MS;
  }
}

/** Lists removed followers that lost fsynced records. They must not stay eligible to lead. */
function lostOf(
  replica: LeaderReplica,
  newIsr: readonly IsrMember[],
): Pick<AlterPartitionItem, "lost"> {
  const lost: BrokerId[] = [];
  for (const { id, lostTail } of replica.followers()) {
    if (lostTail && !newIsr.some(({ brokerId }) => brokerId === id)) lost.push(id);
  }
  return lost.length === 0 ? {} : { lost };
}

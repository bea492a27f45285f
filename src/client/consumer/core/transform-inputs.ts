/** The input of one transaction of `transform`, and what to do about it if the transaction fails. */
import { type ErrorCode, OttlaError } from "../../../core/model/errors.ts";
import type { Offset } from "../../../core/model/ids.ts";
import type { CommitOffsetMessage } from "../../cluster/messages.ts";
import type { PartitionState } from "./partition-state.ts";

export interface InputRange {
  readonly state: PartitionState;
  readonly from: Offset;
  /** The offset to commit. */
  end: Offset;
}

export class TransformInputs {
  readonly #ranges = new Map<PartitionState, InputRange>();

  ranges(): readonly InputRange[] {
    return [...this.#ranges.values()];
  }

  /** Adds a delivery that began at `from`. The partition's position is already after it. */
  add(state: PartitionState, from: Offset): void {
    const end = state.position ?? from;
    const range = this.#ranges.get(state);
    if (range === undefined) this.#ranges.set(state, { state, from, end });
    else range.end = end;
  }

  /**
   * Returns the offsets to commit, once every delivery is processed. The position may have passed
   * markers and aborted records since the last delivery.
   */
  commits(): readonly CommitOffsetMessage[] {
    return this.ranges().map((range) => {
      const { consumedEpoch: leaderEpoch, partition, position, topic, topicId } = range.state;
      range.end = position ?? range.end;
      return { topic, topicId, partition, offset: range.end, leaderEpoch, metadata: "" };
    });
  }
}

/** Causes of an abort that come from a rebalance, a timeout or a failover, and not from the data. */
const PASSING: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  "ILLEGAL_GENERATION",
  "UNKNOWN_MEMBER_ID",
  // A static member that rejoins after its session expired fences its own earlier commit. If another
  // process has taken its place, the group's session fails too, which ends the loop.
  "FENCED_INSTANCE_ID",
  "INVALID_PRODUCER_EPOCH",
  "PRODUCER_FENCED",
  "INVALID_TXN_STATE",
  "TRANSACTION_ABORTABLE",
  "DELIVERY_TIMED_OUT",
  "NO_BROKER_REACHABLE",
  "OUT_OF_ORDER_SEQUENCE_NUMBER",
  "UNKNOWN_PRODUCER_ID",
]);

/** Whether the same input may commit in another transaction after this error of `transaction`. */
export function mayRepeat(error: unknown): boolean {
  if (!(error instanceof OttlaError)) return false;
  if (error.code === "TRANSACTION_OUTCOME_UNKNOWN") return true;
  const { cause } = error;
  if (error.code !== "TRANSACTION_ABORTED" || !(cause instanceof OttlaError)) return false;
  if (cause.code === "UNKNOWN_TOPIC_OR_PARTITION") return false;
  return cause.retriable || PASSING.has(cause.code);
}

/** Who wrote a produced batch, and every rule that depends on that. */

import { isDefaultLetterTopic } from "../../../core/model/dead-letters.ts";
import { isInternalTopic } from "../../../core/model/internal-topics.ts";
import type { Batch } from "../../../core/record/batch.ts";
import type { Caller } from "../caller.ts";

export type Writer = ClientWriter | BrokerWriter | IntakeWriter;

export interface ClientWriter {
  readonly kind:
    | "kafka-client"
    /** Its earlier batches in the partition were refused for good: see `refused-batches.ts`. */
    | "kafka-client-after-refusal"
    /** The SDK's producer, which the gateway uses too. */
    | "grpc-client";
  readonly caller: Caller;
  readonly sender: ProduceSender;
}

export interface BrokerWriter {
  readonly kind: "scheduled-delivery" | "dead-letters";
}

export const SCHEDULED_DELIVERY: BrokerWriter = { kind: "scheduled-delivery" };
export const DEAD_LETTERS: BrokerWriter = { kind: "dead-letters" };

/** The leader of `__scheduled`, which rewrites the batch of `origin` to the stored form. */
export interface IntakeWriter {
  readonly kind: "schedule-intake";
  readonly origin: Writer;
  /**
   * Turns the validated batch into the one to store. It is called once the partition's earlier
   * batches are appended or refused.
   */
  readonly admit: (batch: Batch) => Promise<Admitted>;
}

export interface Admitted {
  readonly batch: Batch;
  /**
   * Treats acks=1 as acks=all. A record that is dropped as a duplicate would otherwise be
   * acknowledged while a leader change can still lose its original.
   */
  readonly mustCommit: boolean;
  /** Not called if the batch is refused, or repeats one that is in the log. */
  readonly onAppended: () => void;
}

/** A client's connection or stream. Senders share a saturated broker equally. */
export interface ProduceSender {
  /** Once it is true, the client may repeat its unanswered batches through another sender. */
  readonly closed: boolean;
  /** Whether the listener's own memory limit counts this sender's requests until they are answered. */
  readonly isMemoryLimited?: boolean;
  /** While it is on, the listener stops reading this sender as soon as its protocol allows. */
  setBackpressure(isOn: boolean): void;
}

function originOf(writer: Writer): ClientWriter | BrokerWriter {
  return writer.kind === "schedule-intake" ? originOf(writer.origin) : writer;
}

/** The client that sent the batch. Undefined if a broker made it. */
export function clientOf(writer: Writer): ClientWriter | undefined {
  const origin = originOf(writer);
  return "sender" in origin ? origin : undefined;
}

/** A broker's batch has no sender, so it never waits behind the batches of clients. */
export function senderOf(writer: Writer): ProduceSender | undefined {
  return clientOf(writer)?.sender;
}

/**
 * Batches for one partition with the same key are appended in the order of their arrival. The intake
 * decides by all earlier batches of the partition, so its batches share one key.
 */
export function orderKeyOf(writer: Writer): ProduceSender | undefined {
  return writer.kind === "schedule-intake" ? undefined : senderOf(writer);
}

/** The coordinators append to their internal topics directly, without a produce request. */
export function mayWriteTo(writer: Writer, topic: string): boolean {
  if (isInternalTopic(topic)) return writer.kind === "schedule-intake";
  return writer.kind === "dead-letters" || !isDefaultLetterTopic(topic);
}

/** `__scheduled` is compacted, but its records get their keys from the intake. */
export function mustSendKeys(writer: Writer): boolean {
  return writer.kind !== "schedule-intake";
}

/** A dead letter is a job that its own topic accepted, plus headers. A refusal would lose a large job. */
export function obeysMaxMessageBytes(writer: Writer): boolean {
  return originOf(writer).kind !== "dead-letters";
}

/** Dead letters are exempt here too. The intake applies the size limit of each record's target topic. */
export function obeysMaxDecompressedBytes(writer: Writer): boolean {
  return writer.kind !== "dead-letters" && writer.kind !== "schedule-intake";
}

/**
 * The caller, if the records must have the topic's schema and may not ask for deduplication. The intake
 * checks both itself, so a scheduled record was checked on its arrival. A dead letter may be dead
 * because of its schema.
 */
export function checkedCallerOf(writer: Writer): Caller | undefined {
  return "caller" in writer ? writer.caller : undefined;
}

/** Where a producer may start its sequence in a partition that does not know it. */
export type SequenceRule =
  /** At 0. After UNKNOWN_PRODUCER_ID the SDK takes a new id, and keeps its order without duplicates. */
  | "strict"
  /** At 0, or anywhere if the log may have forgotten it. kafkajs never recovers from that error. */
  | "lenient"
  /** Anywhere, because its earlier batches will never arrive. */
  | "any-start";

export function sequenceRuleOf(writer: Writer): SequenceRule {
  switch (originOf(writer).kind) {
    case "grpc-client":
      return "strict";
    case "kafka-client-after-refusal":
      return "any-start";
    case "kafka-client":
    case "scheduled-delivery":
    case "dead-letters":
      return "lenient";
  }
}

/**
 * Whether a batch with a used sequence is compared with the stored one. kafkajs reuses a sequence after
 * an error, and its new records would be acknowledged without being written. The SDK reuses none, and
 * the intake's batches are not stored as they were sent.
 */
export function mayReuseSequences(writer: Writer): boolean {
  return writer.kind !== "grpc-client" && writer.kind !== "schedule-intake";
}

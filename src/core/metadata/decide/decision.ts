/** The input and output of every decision. Throwing an `OttlaError` refuses the whole request. */

import { OttlaError, toOttlaError } from "../../model/errors.ts";
import type { BrokerEpoch, BrokerId, TopicId } from "../../model/ids.ts";
import { MetadataDelta } from "../delta.ts";
import type { BrokerRegistration, MetadataImage } from "../image.ts";
import type { ItemError } from "../item-error.ts";
import type { LogEnds } from "../log-ends.ts";
import type { MetadataRecord } from "../records.ts";
import type { QuorumFacts } from "../voters.ts";

export interface DecideContext {
  /**
   * The active controller's properties: defaults for new topics and for keys without an override.
   */
  readonly properties: ReadonlyMap<string, string>;
  /** The number of voters that the cluster should have. A new cluster expects that many brokers. */
  readonly votersCount: number;
  readonly quorum: () => QuorumFacts;
  /** Whether a voter, and with it another machine, is expected to register soon. */
  readonly awaitsVoter?: boolean;
  /** Whether automatic repair has given up waiting for the broker. Default: false. */
  readonly isGone?: ((image: MetadataImage, id: BrokerId) => boolean) | undefined;
  /** Returns the image in which no broker that is set aside is preferred. */
  readonly forElections?: ((image: MetadataImage) => MetadataImage) | undefined;
  /** What the running replicas of partitions without a leader hold. */
  readonly logEnds?: (() => LogEnds | undefined) | undefined;
  /**
   * Counts created or deleted partitions against the client's `controller_mutation_rate`. It may throw
   * THROTTLING_QUOTA_EXCEEDED, and is called after an item's other checks.
   */
  readonly charge?: ((partitionsCount: number) => void) | undefined;
  /** 32 random bits, for placement. */
  readonly seed: number;
  /** Unused topic ids, at least one for each topic in the request. */
  readonly topicIds: readonly TopicId[];
  /** The maximum number of partitions that change in one part. Default: no limit. */
  readonly limit?: number;
  /** The controller's wall clock. Default 0. */
  readonly wallMs?: number;
  readonly isClockUnconfirmed?: boolean | undefined;
}

/** A stored time that later decides what is deleted or skipped must come from a confirmed clock. */
export function confirmedWallMs(
  context: Pick<DecideContext, "wallMs" | "isClockUnconfirmed">,
): number {
  if (context.isClockUnconfirmed) throw unconfirmedControllerClock();
  return context.wallMs ?? 0;
}

export function unconfirmedControllerClock(): OttlaError {
  return new OttlaError(
    "CLOCK_OUT_OF_STEP",
    "no other node has confirmed the controller's clock; start one, or set broker.clock.offset.max.ms=0",
  );
}

/** The records are ordered so that the image is valid after each one (see `encodeInEntries`). */
export interface Decision<Reply> {
  readonly records: readonly MetadataRecord[];
  readonly reply: Reply;
  /**
   * True if the change did not fit in one part. The caller commits these records and calls the
   * decision again with this reply.
   */
  readonly isPart?: boolean;
}

/** Runs the decision of one item; its refusal becomes the item's error. */
export function itemErrorOf(decide: () => void): ItemError | null {
  try {
    decide();
    return null;
  } catch (thrown) {
    if (!(thrown instanceof OttlaError)) throw thrown;
    const { code, message, field } = toOttlaError(thrown);
    return field === undefined ? { code, message } : { code, message, field };
  }
}

/**
 * Throws BROKER_ID_NOT_REGISTERED, STALE_BROKER_EPOCH if a newer incarnation has registered
 * (KIP-903), or NOT_CONTROLLER for a higher epoch, which only a newer controller can have assigned.
 */
export function checkBrokerEpoch(
  image: MetadataImage,
  id: BrokerId,
  epoch: BrokerEpoch,
): BrokerRegistration {
  const broker = image.brokers.get(id);
  if (broker === undefined) {
    throw new OttlaError("BROKER_ID_NOT_REGISTERED", `broker ${id} is not registered`, {
      field: "brokerId",
    });
  }
  if (broker.epoch !== epoch) {
    throw new OttlaError(
      epoch < broker.epoch ? "STALE_BROKER_EPOCH" : "NOT_CONTROLLER",
      `broker ${id} has epoch ${broker.epoch}; the request names ${epoch}`,
      { field: "brokerEpoch" },
    );
  }
  return broker;
}

export function imageAfter(
  image: MetadataImage,
  records: readonly MetadataRecord[],
): MetadataImage {
  const delta = new MetadataDelta(image);
  delta.replayAll(records);
  return delta.apply(image.index, image.term);
}

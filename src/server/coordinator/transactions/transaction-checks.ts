/** The checks of a transaction request that need no coordinator state. */

import { type MetadataImage, topicByName } from "../../../core/metadata/image.ts";
import { readOnlyError } from "../../../core/metadata/mirrors.ts";
import { NONE } from "../../../core/model/ids.ts";
import { TRANSACTION_STATE_TOPIC } from "../../../core/model/internal-topics.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import type {
  InitTransactions,
  NamedPartition,
  TransactionError,
} from "../../../core/transaction/calls.ts";
import type { TransactionPartition } from "../../../core/transaction/transaction.ts";

export function checkLoaded({ metadataVersion }: MetadataImage): TransactionError | undefined {
  if (metadataVersion > 0) return undefined;
  const message = "the broker has not loaded the cluster's metadata yet";
  return { code: "COORDINATOR_NOT_AVAILABLE", message };
}

export function checkTransactionalId(transactionalId: string): TransactionError | undefined {
  const { length } = transactionalId;
  const field = "transactional.id";
  if (length === 0 || length > LIMITS.transactionalIdCharacters) {
    const message = `the transactional id has ${length} characters; expected 1 to ${LIMITS.transactionalIdCharacters}`;
    return { code: "INVALID_REQUEST", message, field };
  }
  // An unpaired surrogate would not survive the log, which stores UTF-8.
  if (!/\p{Surrogate}/u.test(transactionalId)) return undefined;
  return { code: "INVALID_REQUEST", message: "the transactional id is not valid Unicode", field };
}

export function checkInit(
  { producerEpoch, producerId, transactionTimeoutMs: timeoutMs }: InitTransactions,
  maxTimeoutMs: number,
): TransactionError | undefined {
  if (!Number.isInteger(timeoutMs) || timeoutMs < 1 || timeoutMs > maxTimeoutMs) {
    const message = `the transaction timeout is ${timeoutMs} ms; expected 1 to ${maxTimeoutMs} (transaction.max.timeout.ms)`;
    return { code: "INVALID_TRANSACTION_TIMEOUT", message, field: "transaction.timeout.ms" };
  }
  if (producerId === NONE && producerEpoch === NONE) return undefined;
  const isId = Number.isSafeInteger(producerId) && producerId >= 0;
  if (isId && producerEpoch >= 0 && producerEpoch <= 0x7fff) return undefined;
  const message = `the producer id is ${producerId} and the epoch ${producerEpoch}; expected -1 for both, or the producer's current values`;
  return { code: "INVALID_REQUEST", message };
}

/** Returns the partition with its topic's id, or the reason why no transaction can write to it. */
export function resolvePartition(
  image: MetadataImage,
  { partition, topic }: NamedPartition,
): TransactionPartition | TransactionError {
  const field = "topic";
  if (topic === TRANSACTION_STATE_TOPIC) {
    const message = `only the transaction coordinator writes to ${topic}`;
    return { code: "INVALID_TOPIC_EXCEPTION", message, field };
  }
  const known = topicByName(image, topic);
  const readOnly = known && readOnlyError(image, known.id);
  if (readOnly) return { code: readOnly.code, message: readOnly.message, field };
  if (known?.partitions[partition] !== undefined) return { topic, topicId: known.id, partition };
  const message =
    known === undefined
      ? `topic ${topic} is not known`
      : `topic ${topic} has no partition ${partition}; its partitions are 0 to ${known.partitions.length - 1}`;
  return { code: "UNKNOWN_TOPIC_OR_PARTITION", message, field };
}

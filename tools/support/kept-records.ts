/** Writes kept records as a streams application does, so that a test chooses their reasons and origins. */
import { deadLetterOf } from "../../src/client/consumer/dead-letters.ts";
import { Admin, type ClientOptions, Producer } from "../../src/client/index.ts";
import {
  KEPT_TOPIC,
  KEY_PARTITION_HEADER,
  type KeptReason,
  keptTopicOf,
  PARTLY_PROCESSED_HEADER,
} from "../../src/streams/core/kept-records.ts";

export interface Kept {
  readonly reason?: KeptReason;
  /** "" for a timer's result. */
  readonly topic?: string;
  readonly partition?: number;
  readonly key?: string;
  readonly value: string;
  readonly timestamp?: number;
  readonly isPartlyProcessed?: boolean;
  readonly keyPartition?: number;
}

/** Writes them in one transaction, so a marker follows them. */
export async function keep(
  options: ClientOptions,
  applicationId: string,
  records: readonly Kept[],
): Promise<void> {
  const name = keptTopicOf(applicationId);
  await using admin = new Admin(options);
  await admin.createTopics([{ name, ...KEPT_TOPIC }], { ifNotExists: true });
  await using producer = new Producer({ ...options, transactionalId: `${applicationId}-keeper` });
  const letters = records.map((each, offset) => {
    const {
      key = "a",
      partition = 0,
      reason = "late",
      timestamp = Date.UTC(2025, 11, 31),
      topic = "in",
    } = each;
    const headers = [{ key: "trace", value: Buffer.from("t") }];
    const raw = {
      topic,
      partition,
      offset,
      timestamp,
      key: Buffer.from(key),
      value: Buffer.from(each.value),
      headers,
    };
    const error = { name: reason, message: "its window had closed" };
    const letter = deadLetterOf(name, raw, { group: applicationId, error, attempts: 1 });
    const partly = each.isPartlyProcessed ? [{ key: PARTLY_PROCESSED_HEADER, value: "true" }] : [];
    if (each.keyPartition !== undefined)
      partly.push({ key: KEY_PARTITION_HEADER, value: String(each.keyPartition) });
    return { ...letter, headers: [...(letter.headers as typeof partly), ...partly] };
  });
  await producer.transaction((tx) => tx.sendBatch(name, letters));
}

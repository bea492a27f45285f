/** Tells a restore or a promotion whether the default retention will spare a log for its dead letters. */
import { OttlaError } from "../../../core/model/errors.ts";
import { letterKindIn } from "../../../core/queue/letter-headers.ts";
import { type Batch, isControl } from "../../../core/record/batch.ts";
import { decodeRecords } from "../../../core/record/records.ts";
import { type Codecs, openBatch } from "../../../ports/codecs.ts";

/** A malformed record is no letter. */
export async function startsWithLetter(
  topic: string,
  batches: readonly Batch[],
  codecs: Codecs,
): Promise<boolean> {
  const batch = batches.find(({ header }) => !isControl(header) && header.recordsCount > 0);
  if (batch === undefined) return false;
  try {
    const [record] = decodeRecords(batch.header, await openBatch(batch, codecs));
    return letterKindIn(topic, record?.headers ?? []) !== undefined;
  } catch (thrown) {
    if (thrown instanceof OttlaError) return false;
    throw thrown;
  }
}

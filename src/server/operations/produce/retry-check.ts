/**
 * Tells a retry from a new batch that reuses a sequence, as kafkajs does after an error. Clients encode
 * a retry again, with other timestamps or another compression, so its records are compared.
 */
import { OttlaError } from "../../../core/model/errors.ts";
import type { Offset } from "../../../core/model/ids.ts";
import type { Batch } from "../../../core/record/batch.ts";
import type { PartitionLog } from "../../storage/log-api.ts";
import { type WalkPorts, walkRecords } from "../../storage/open-batch.ts";

/**
 * Whether the batch at `baseOffset` has other records than `sent`. One that was compacted or deleted,
 * or cannot be read, proves nothing.
 */
export async function hasOtherRecords(
  ports: WalkPorts,
  log: Pick<PartitionLog, "read" | "logEndOffset">,
  baseOffset: Offset,
  sent: Batch,
): Promise<boolean> {
  try {
    const [stored] = await log.read(baseOffset, { maxBytes: 1, upTo: log.logEndOffset });
    if (stored?.header.baseOffset !== baseOffset) return false;
    if (stored.header.recordsCount !== sent.header.recordsCount) return false;
    if (stored.header.crc === sent.header.crc) return false;
    return (await checksumOf(ports, stored)) !== (await checksumOf(ports, sent));
  } catch (thrown) {
    if (thrown instanceof OttlaError) return false;
    throw thrown;
  }
}

export function reusedSequence({ header }: Batch): OttlaError {
  const message = `producer ${header.producerId} has used sequence ${header.baseSequence} for other records; replace the producer`;
  return new OttlaError("OUT_OF_ORDER_SEQUENCE_NUMBER", message);
}

/** Of the keys, values and headers. */
async function checksumOf(ports: WalkPorts, batch: Batch): Promise<number> {
  let crc = 0;
  await walkRecords(ports, batch, ({ bytes, end, restAt }) => {
    crc = ports.codecs.crc32c(bytes.subarray(restAt, end), crc);
    return false;
  });
  return crc;
}

/** EndTxn. */
import type { Requests, ResponseInputs } from "../../../../core/kafka-wire/messages.ts";
import type { RequestContext } from "../../handler.ts";
import { numberInVersion } from "../common/transaction-errors.ts";

/** The first version in which the end of a transaction raises the producer's epoch (KIP-890). */
const RAISES_EPOCH = 5;

export async function endTxn(
  { committed: commit, ...producer }: Requests["EndTxn"],
  { broker, version }: RequestContext,
): Promise<ResponseInputs["EndTxn"]> {
  const transactionVersion = version >= RAISES_EPOCH ? 2 : 1;
  const ended = await broker.endTransaction({ ...producer, commit, transactionVersion });
  const { error, producerId, producerEpoch } = ended;
  return { errorCode: numberInVersion("EndTxn", version, error), producerId, producerEpoch };
}

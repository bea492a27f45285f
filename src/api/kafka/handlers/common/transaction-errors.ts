/** The errors of transactions as each request version knows them. */
import type { ItemError } from "../../../../core/metadata/commands.ts";
import type { ErrorCode } from "../../../../core/model/errors.ts";
import { errorNumber } from "../../wire-errors.ts";

/** The first versions that know PRODUCER_FENCED (KIP-588) and TRANSACTION_ABORTABLE (KIP-890). */
const FIRST_VERSIONS = {
  InitProducerId: { fenced: 4, abortable: 5 },
  AddPartitionsToTxn: { fenced: 2, abortable: 5 },
  AddOffsetsToTxn: { fenced: 2, abortable: 4 },
  EndTxn: { fenced: 2, abortable: 4 },
  TxnOffsetCommit: { fenced: Infinity, abortable: 4 },
  Produce: { fenced: Infinity, abortable: 11 },
} as const;

type TransactionalApi = keyof typeof FIRST_VERSIONS;

export function codeInVersion(api: TransactionalApi, version: number, code: ErrorCode): ErrorCode {
  const { abortable, fenced } = FIRST_VERSIONS[api];
  if (code === "PRODUCER_FENCED" && version < fenced) return "INVALID_PRODUCER_EPOCH";
  if (code === "TRANSACTION_ABORTABLE" && version < abortable) return "INVALID_TXN_STATE";
  return code;
}

/** 0 without an error. */
export function numberInVersion(
  api: TransactionalApi,
  version: number,
  error: Pick<ItemError, "code"> | undefined,
): number {
  return error === undefined ? 0 : errorNumber(codeInVersion(api, version, error.code));
}

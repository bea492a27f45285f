/** The size of the calls and answers in a message of the `shares` channel. */
import type { SharePartitionState } from "../../../core/model/share-state.ts";

export const MESSAGE_BYTES: number = 1024 * 1024;
/** An upper bound for the numbers and ids of an item or a range. */
const ITEM_BYTES = 64;
/** UTF-8 takes at most three bytes for one UTF-16 code unit. */
const UTF8_LONGEST = 3;

interface Content {
  readonly groupId?: string;
  readonly state?: SharePartitionState;
  readonly batch?: Uint8Array;
  readonly error?: { readonly message: string } | undefined;
}

export function bytesOf({ batch, error, groupId = "", state }: Content): number {
  const textLength = groupId.length + (error?.message.length ?? 0);
  let bytes = ITEM_BYTES + UTF8_LONGEST * textLength + (batch?.length ?? 0);
  for (const { lock, reason = "" } of state?.ranges ?? []) {
    bytes += ITEM_BYTES + UTF8_LONGEST * (reason.length + (lock?.owner.length ?? 0));
  }
  return bytes + Float64Array.BYTES_PER_ELEMENT * (state?.receipts?.length ?? 0);
}

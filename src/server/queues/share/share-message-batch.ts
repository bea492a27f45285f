/** Collects the items that are added in one turn of the event loop, so that they share a message. */
import type { SharePartitionState } from "../../../core/model/share-state.ts";

/** A message is sent before it would pass this size. A larger item travels alone. */
const MESSAGE_BYTES = 1024 * 1024;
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

export class ShareMessageBatch<Item> {
  readonly #send: (items: readonly Item[]) => void;
  #items: Item[] = [];
  #bytes = 0;

  constructor(send: (items: readonly Item[]) => void) {
    this.#send = send;
  }

  add(item: Item, content: Content): void {
    const bytes = bytesOf(content);
    if (this.#bytes + bytes > MESSAGE_BYTES) this.#flush();
    this.#bytes += bytes;
    if (this.#items.push(item) === 1) void Promise.resolve().then(() => this.#flush());
  }

  #flush(): void {
    const items = this.#items;
    if (items.length === 0) return;
    this.#items = [];
    this.#bytes = 0;
    this.#send(items);
  }
}

function bytesOf({ batch, error, groupId = "", state }: Content): number {
  const textLength = groupId.length + (error?.message.length ?? 0);
  let bytes = ITEM_BYTES + UTF8_LONGEST * textLength + (batch?.length ?? 0);
  for (const { lock, reason = "" } of state?.ranges ?? []) {
    bytes += ITEM_BYTES + UTF8_LONGEST * (reason.length + (lock?.owner.length ?? 0));
  }
  return bytes + Float64Array.BYTES_PER_ELEMENT * (state?.receipts?.length ?? 0);
}

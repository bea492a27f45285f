/** Folds one partition of `__consumer_offsets` into the last committed value of each key. */
import { NONE, type ProducerId } from "../../model/ids.ts";
import { type Batch, isControl, isTransactional } from "../../record/batch.ts";
import { type Marker, readMarker } from "../../record/markers.ts";
import { visitRecords } from "../../record/records.ts";

interface Entry {
  readonly key: Uint8Array;
  readonly value: Uint8Array | null;
  readonly position: number;
}

export class CommittedRecords {
  readonly #latest = new Map<string, Entry>();
  readonly #open = new Map<ProducerId, Entry[]>();
  #position = 0;

  /** `section` has the batch's uncompressed records. */
  addBatch(batch: Batch, section: Uint8Array): void {
    const { header } = batch;
    const marker = readMarker(batch);
    if (marker !== undefined) this.addMarker(marker);
    if (isControl(header)) return;
    const producerId = isTransactional(header) ? header.producerId : undefined;
    visitRecords(header, section, (_offset, _timestamp, key, value) => {
      if (key !== null) this.add(key, value, producerId);
    });
  }

  /** `producerId` is given for a record of a transaction. The bytes are copied. */
  add(key: Uint8Array, value: Uint8Array | null, producerId?: ProducerId): void {
    const position = this.#position++;
    const entry = { key: Uint8Array.from(key), value: value && Uint8Array.from(value), position };
    if (producerId === undefined) this.#apply(entry);
    else if (this.#open.get(producerId)?.push(entry) === undefined) {
      this.#open.set(producerId, [entry]);
    }
  }

  addMarker({ producerId, committed }: Marker): void {
    if (committed) for (const entry of this.#open.get(producerId) ?? []) this.#apply(entry);
    this.#open.delete(producerId);
  }

  /** In the order of the log. It also forgets the tombstones that no open transaction precedes. */
  values(): { readonly key: Uint8Array; readonly value: Uint8Array }[] {
    const openFrom = Math.min(...[...this.#open.values()].map(([first]) => first?.position ?? 0));
    for (const [id, { position, value }] of this.#latest)
      if (value === null && position < openFrom) this.#latest.delete(id);
    return [...this.#latest.values()]
      .sort((left, right) => left.position - right.position)
      .flatMap(({ key, value }) => (value === null ? [] : { key, value }));
  }

  /** As in the coordinator, the later record wins, whichever marker comes last. */
  #apply(entry: Entry): void {
    const id = entry.key.join();
    if (entry.position > (this.#latest.get(id)?.position ?? NONE)) this.#latest.set(id, entry);
  }
}

/** Prints a batch in slices, so that an interrupted group member can commit the printed part. */
import type { PartitionOffset } from "../../client/index.ts";
import { PrintBuffer } from "./print-buffer.ts";
import type { PrintableRecord, RecordFormat } from "./record-format.ts";

/** The capacity of a pipe on Linux. */
const SLICE_BYTES = 65_536;

export class BatchPrinter {
  readonly #format: RecordFormat;
  readonly #write: (bytes: Uint8Array) => Promise<void>;
  readonly #output = new PrintBuffer();
  #partial: PartitionOffset | undefined;

  /** `write` must resolve only when it no longer needs the bytes. */
  constructor(format: RecordFormat, write: (bytes: Uint8Array) => Promise<void>) {
    this.#format = format;
    this.#write = write;
  }

  /** The first record that is not yet written, while a batch is partly written. */
  get partial(): PartitionOffset | undefined {
    return this.#partial;
  }

  /** One call at a time. */
  async print(records: readonly PrintableRecord[]): Promise<void> {
    const output = this.#output;
    // In an async function, `for...of` allocates for each item.
    for (let at = 0; at < records.length; at++) {
      const record = records[at] as PrintableRecord;
      const earlierBytes = output.length;
      this.#format(record, output);
      if (earlierBytes > 0 && output.length > SLICE_BYTES) {
        await this.#flush(earlierBytes);
        this.#partial = { topic: record.topic, partition: record.partition, offset: record.offset };
      }
    }
    if (output.length > 0) await this.#flush(output.length);
    this.#partial = undefined;
  }

  async #flush(count: number): Promise<void> {
    await this.#write(this.#output.head(count));
    this.#output.drop(count);
  }
}

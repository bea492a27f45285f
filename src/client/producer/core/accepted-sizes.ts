/** The largest batches that a leader has accepted. A topic's limit applies before and after recompression. */

interface SentBatch {
  readonly bytes: Uint8Array | undefined;
  readonly builder: { readonly sizeBytes: number };
}

export class AcceptedSizes {
  #sentBytes = 0;
  #uncompressedBytes = 0;

  add({ builder, bytes }: SentBatch): void {
    this.#sentBytes = Math.max(this.#sentBytes, bytes?.length ?? 0);
    this.#uncompressedBytes = Math.max(this.#uncompressedBytes, builder.sizeBytes);
  }

  covers({ builder, bytes }: SentBatch): boolean {
    return (bytes?.length ?? 0) <= this.#sentBytes && builder.sizeBytes <= this.#uncompressedBytes;
  }

  clear(): void {
    this.#sentBytes = 0;
    this.#uncompressedBytes = 0;
  }
}

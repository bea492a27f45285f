/**
 * The journal's next files, which are prepared ahead so that no round waits for that. A new file must
 * be filled with zeros, so one whose batches are all released is used again, and so is its memory.
 *
 * Each use has its own generation, which is durable in the file's name before the first write. Only
 * the process that created a file reuses it, and it counts up, so no file has a generation twice.
 */
import { EMPTY_BYTES, readUint32 } from "../../../core/base/bytes.ts";
import { toOttlaError } from "../../../core/model/errors.ts";
import type { JournalFile } from "../../../ports/files.ts";
import type { Ports } from "../../../ports/ports.ts";
import { fileName } from "./file-names.ts";

const GENERATIONS_COUNT = 2 ** 32 - 1;
/** An image that has waited this long is freed. */
const IMAGE_IDLE_MS = 5_000;

export interface UsedFile {
  readonly path: string;
  readonly image: Uint8Array;
  /** When the oldest bytes in the file were written. */
  readonly oldestMs: number;
}

export interface SpareFile {
  readonly path: string;
  readonly generation: number;
  readonly file: Promise<JournalFile>;
  /** When its stale frames were written. Undefined in a new file. */
  readonly staleMs: number | undefined;
}

export class SpareFiles {
  nextNumber = 0;
  readonly #ports: Ports;
  readonly #directory: string;
  readonly #fileBytes: number;
  /** In the order of their numbers. */
  readonly #spares = new Set<SpareFile>();
  readonly #background = new Set<Promise<void>>();
  /** The newest is taken first, so that those which the load does not need grow old. */
  #images: { readonly image: Uint8Array; readonly sinceMs: number }[] = [];
  #generation = 0;
  #hasGenerations = false;

  constructor(ports: Ports, directory: string, fileBytes: number) {
    this.#ports = ports;
    this.#directory = directory;
    this.#fileBytes = fileBytes;
  }

  get count(): number {
    return this.#spares.size;
  }

  /** Gives the files that are added from now on a generation. Older releases cannot read those. */
  useGenerations(): void {
    this.#hasGenerations = true;
  }

  /** Prepares one more file: `used`, or else a new one. */
  add(used?: UsedFile): SpareFile {
    const { files, clock } = this.#ports;
    const generation = this.#hasGenerations ? this.#nextGeneration() : 0;
    const path = `${this.#directory}/${fileName({ number: this.nextNumber++, generation })}`;
    // The callbacks must not keep the image alive.
    const usedPath = used?.path;
    const create = (): Promise<JournalFile> =>
      files.createJournalFile(path, this.#fileBytes, usedPath);
    const spare: SpareFile = {
      path,
      generation,
      file: used === undefined ? files.makeDirectory(this.#directory).then(create) : create(),
      staleMs: used?.oldestMs,
    };
    this.#spares.add(spare);
    // An image that a burst has enlarged would hold memory that the journal's limit does not count.
    if (used !== undefined && used.image.length <= 2 * this.#fileBytes) {
      this.#images.push({ image: used.image, sinceMs: clock.monotonicMs() });
    }
    spare.file.catch(() => {
      this.#spares.delete(spare);
      if (usedPath !== undefined) this.inBackground(files.remove(usedPath));
    });
    return spare;
  }

  take(): SpareFile {
    const [spare = this.add()] = this.#spares;
    this.#spares.delete(spare);
    return spare;
  }

  takeImage(): Uint8Array {
    return this.#images.pop()?.image ?? EMPTY_BYTES;
  }

  /** Removes the unwanted files, and frees the images that have waited for long. */
  trim(isUnwanted: (spare: SpareFile) => boolean): void {
    const { files, clock } = this.#ports;
    const nowMs = clock.monotonicMs();
    this.#images = this.#images.filter(({ sinceMs }) => nowMs - sinceMs < IMAGE_IDLE_MS);
    for (const spare of this.#spares) {
      if (!isUnwanted(spare)) continue;
      this.#spares.delete(spare);
      const closed = spare.file.then((file) => file.close());
      this.inBackground(closed.then(() => files.remove(spare.path)));
    }
  }

  /** Has `close` wait for the closing or removal of a file, and logs its failure. */
  inBackground(work: Promise<void>): void {
    const handled = work
      .catch((error: unknown) => {
        this.#ports.logger.warn("a journal file could not be closed or removed", {
          directory: this.#directory,
          reason: toOttlaError(error).message,
        });
      })
      .finally(() => this.#background.delete(handled));
    this.#background.add(handled);
  }

  /** Removes the files. Never rejects. */
  async close(): Promise<void> {
    this.trim(() => true);
    while (this.#background.size > 0) await Promise.all(this.#background);
  }

  /** The first is random, so that neither a record's value nor an earlier process's frame has it. */
  #nextGeneration(): number {
    this.#generation ||= readUint32(this.#ports.random.bytes(4), 0);
    this.#generation = (this.#generation % GENERATIONS_COUNT) + 1;
    return this.#generation;
  }
}

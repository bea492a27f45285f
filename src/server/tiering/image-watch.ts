/** Waits until this broker's metadata shows a change that the controller has acknowledged. */
import type { MetadataImage } from "../../core/metadata/image.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { Timers } from "../../ports/clock.ts";

export class ImageWatch {
  readonly image: () => MetadataImage;
  readonly #timers: Timers;
  readonly #timeoutMs: number;
  readonly #waiting = new Set<() => void>();
  #closed = false;

  constructor(timers: Timers, image: () => MetadataImage, timeoutMs: number) {
    this.#timers = timers;
    this.image = image;
    this.#timeoutMs = timeoutMs;
  }

  /** Resolves with the first image that has the change. Rejects with REQUEST_TIMED_OUT or CLOSED. */
  until(hasChange: (image: MetadataImage) => boolean): Promise<MetadataImage> {
    return new Promise((resolve, reject) => {
      const check = (): void => {
        if (hasChange(this.image())) resolve(this.image());
        else if (this.#closed) reject(new OttlaError("CLOSED", "the broker is shutting down"));
        else return;
        timer.cancel();
        this.#waiting.delete(check);
      };
      const timer = this.#timers.after(this.#timeoutMs, () => {
        this.#waiting.delete(check);
        const message = `a committed change did not reach this broker within ${this.#timeoutMs} ms`;
        reject(new OttlaError("REQUEST_TIMED_OUT", message));
      });
      this.#waiting.add(check);
      check();
    });
  }

  onMetadata(): void {
    for (const check of this.#waiting) check();
  }

  close(): void {
    this.#closed = true;
    this.onMetadata();
  }
}

/**
 * Keeps one unused producer id. A producer whose epochs run out needs a new id in the midst of a
 * decision, and fetching one is asynchronous and may need the metadata quorum.
 */
import type { ProducerId } from "../../../core/model/ids.ts";

export interface ProducerIdSource {
  init(): Promise<{ readonly producerId: ProducerId }>;
}

export class SpareProducerId {
  readonly #source: ProducerIdSource;
  #spare: ProducerId | undefined;
  #fetching = false;

  constructor(source: ProducerIdSource) {
    this.#source = source;
  }

  take(): ProducerId | undefined {
    const spare = this.#spare;
    this.#spare = undefined;
    this.refill();
    return spare;
  }

  /** After a failure, the next call tries again. */
  refill(): void {
    if (this.#spare !== undefined || this.#fetching) return;
    this.#fetching = true;
    this.#source.init().then(
      ({ producerId }) => {
        this.#spare = producerId;
        this.#fetching = false;
      },
      () => {
        this.#fetching = false;
      },
    );
  }
}

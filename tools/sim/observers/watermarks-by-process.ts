import type { Offset } from "../../../src/core/model/ids.ts";
import { entryOf, PositionMap } from "./position-map.ts";
import type { HighWatermarkExposed } from "./run-context.ts";

/** One high watermark for each process, partition and leader epoch. */
export class WatermarksByProcess {
  readonly #nodes = new Map<string, PositionMap<Offset>>();

  get({ key, leaderEpoch, boot, node }: HighWatermarkExposed): Offset | undefined {
    return this.#nodes.get(node)?.get(key, boot, leaderEpoch);
  }

  set({ highWatermark, key, leaderEpoch, boot, node }: HighWatermarkExposed): void {
    entryOf(this.#nodes, node, () => new PositionMap()).set(key, boot, leaderEpoch, highWatermark);
  }
}

/**
 * The gauges of one scrape. Up to a hundred thousand samples wait here until they are printed, so a
 * sample is two array elements, and all gauges share the text of equal labels.
 */
import type { GaugeName } from "../../core/model/metrics.ts";
import type { Labels, SetGauge } from "../../ports/meter.ts";
import { labelsText, type Sample } from "./exposition.ts";

interface Column {
  /** Indexes into the texts of labels. */
  readonly labelIds: number[];
  readonly values: number[];
}

export class GaugeSamples {
  readonly #columns = new Map<GaugeName, Column>();
  readonly #texts: string[] = [];
  readonly #idsByText = new Map<string, number>();
  /** Collectors set several gauges in a row with one object of labels. */
  #lastLabels: Labels | undefined;
  #lastId = 0;

  readonly set: SetGauge = (name, labels, value) => {
    let column = this.#columns.get(name);
    if (column === undefined) {
      column = { labelIds: [], values: [] };
      this.#columns.set(name, column);
    }
    column.labelIds.push(this.#idOf(labels));
    column.values.push(value);
  };

  /** Prometheus refuses a repeated series, so one that was set twice comes once, with its last value. */
  *of(name: GaugeName): Iterable<Sample> {
    const column = this.#columns.get(name);
    if (column === undefined) return;
    const { labelIds, values } = column;
    // By label id, the position after its last value. It is 0 once the series has been yielded.
    const ends = new Uint32Array(this.#texts.length);
    labelIds.forEach((id, at) => {
      ends[id] = at + 1;
    });
    for (const id of labelIds) {
      const end = ends[id] as number;
      ends[id] = 0;
      if (end > 0) yield { labels: this.#texts[id] as string, value: values[end - 1] as number };
    }
  }

  #idOf(labels: Labels): number {
    if (labels === this.#lastLabels) return this.#lastId;
    const text = labelsText(labels);
    let id = this.#idsByText.get(text);
    if (id === undefined) {
      id = this.#texts.push(text) - 1;
      this.#idsByText.set(text, id);
    }
    this.#lastLabels = labels;
    this.#lastId = id;
    return id;
  }
}

/** Combines the health and the metrics of a machine's brokers. */
import type { BrokerId } from "../../../core/model/ids.ts";

export interface Health {
  readonly live: boolean;
  readonly ready: boolean;
  readonly reason: string;
}

export function combineHealth(brokers: readonly (Health & { readonly id: BrokerId })[]): Health {
  const failing = brokers.filter(({ ready }) => !ready);
  return {
    live: brokers.every(({ live }) => live),
    ready: failing.length === 0,
    reason: failing.map(({ id, reason }) => `broker ${id}: ${reason}`).join("; "),
  };
}

export interface Scrape {
  readonly instance: string;
  /** Undefined if the broker did not respond. */
  readonly text: string | undefined;
}

/**
 * Gives Prometheus the series that it would store if each broker were a target. The first broker is
 * the target, so Prometheus adds its `instance` and its `up`.
 */
export function combineMetrics(first: string, further: readonly Scrape[]): string {
  // The format allows one HELP line for each metric, with all of its samples below.
  const families = new Map<string, string[]>();
  const add = (text: string, label?: string): void => {
    let lines: string[] = [];
    let isNew = false;
    for (const line of text.split("\n")) {
      if (line.startsWith("# HELP ")) {
        const name = line.split(" ")[2] as string;
        isNew = !families.has(name);
        lines = families.get(name) ?? [];
        families.set(name, lines);
      }
      if (line.startsWith("#")) {
        if (isNew) lines.push(line);
      } else if (line !== "") lines.push(label === undefined ? line : withLabel(line, label));
    }
  };
  add(first);
  for (const { instance, text } of further) {
    const up = `# HELP up Whether the broker responded.\n# TYPE up gauge\nup ${text === undefined ? 0 : 1}`;
    add(`${text ?? ""}\n${up}`, `instance=${JSON.stringify(instance)}`);
  }
  return `${[...families.values()].map((lines) => lines.join("\n")).join("\n\n")}\n`;
}

function withLabel(sample: string, label: string): string {
  return sample.replace(/[{ ]/, (after) => (after === "{" ? `{${label},` : `{${label}} `));
}

/**
 * Prints counters and gauges in Prometheus's text format, exactly as prom-client does. The library
 * validates, hashes and formats the labels of every series at every scrape, which would be most of a
 * scrape's CPU with thousands of partitions.
 */
import type { Labels } from "../../ports/meter.ts";

export interface Sample {
  /** From `labelsText`. */
  readonly labels: string;
  value: number;
}

const ESCAPES: Readonly<Record<string, string>> = { "\\": "\\\\", "\n": "\\n", '"': '\\"' };
const IN_HELP = /[\\\n]/g;
const IN_VALUE = /[\\\n"]/g;

export function headText(name: string, help: string, type: "counter" | "gauge"): string {
  return `# HELP ${name} ${escaped(help, IN_HELP)}\n# TYPE ${name} ${type}`;
}

/** Such as `{topic="orders",partition="0"}`, and empty without labels. It also identifies the series. */
export function labelsText(labels: Labels, names: readonly string[] = Object.keys(labels)): string {
  let text = "";
  for (const name of names) {
    const value = labels[name];
    const printed = typeof value === "string" ? escaped(value, IN_VALUE) : value;
    text += `${text === "" ? "{" : ","}${name}="${printed}"`;
  }
  return text === "" ? "" : `${text}}`;
}

/** Includes the line break before the sample. */
export function sampleText(name: string, { labels, value }: Sample): string {
  if (Number.isFinite(value)) return `\n${name}${labels} ${value}`;
  return `\n${name}${labels} ${Number.isNaN(value) ? "Nan" : value < 0 ? "-Inf" : "+Inf"}`;
}

function escaped(text: string, special: RegExp): string {
  return text.search(special) < 0 ? text : text.replace(special, (one) => ESCAPES[one] as string);
}

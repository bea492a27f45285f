/** The comparison plot: one bar per figure with Ottla's advantage, on a logarithmic axis. */
import { numberText } from "../report.ts";
import { againstText, FIGURES, type Row } from "./comparison.ts";
import { element, line, picture, textAt } from "./svg.ts";

const WIDTH = 860;
const LABELS = 24;
const PLOT = { left: 300, right: 585 } as const;
const VALUES = 605;
const TOP = 96;
const ROW = 38;
const BAR = 14;
const FOOT = 16;

/** `caption` says what was compared, where and how often. */
export function barsOf(rows: readonly Row[], caption: string): string {
  const drawn = rows.filter(
    ({ ratio, comparison }) => ratio !== undefined && comparison.theirs !== "ottla",
  );
  const height = TOP + drawn.length * ROW + FOOT;
  const bottom = TOP + drawn.length * ROW;
  const { toX, ticks } = axisOf(drawn);
  const parts = [
    textAt("Ottla relative to its peers (higher is better)", {
      x: LABELS,
      y: 30,
      kind: "title",
      bold: true,
    }),
    textAt(caption, { x: LABELS, y: 50, kind: "small" }),
    textAt("thick: median; thin: range of the rounds", {
      x: LABELS,
      y: 68,
      kind: "small",
    }),
    ...ticks.flatMap((tick) => [
      line(tick === 1 ? "axis" : "grid", [toX(tick), TOP - 6], [toX(tick), bottom]),
      textAt(`${tick}x`, { x: toX(tick), y: TOP - 10, kind: "small", anchor: "middle" }),
    ]),
    ...drawn.flatMap((row, index) => rowAt(row, TOP + index * ROW, toX)),
  ];
  return picture([WIDTH, height], "Ottla relative to its peers", parts);
}

function rowAt(row: Row, top: number, toX: (advantage: number) => number): readonly string[] {
  const { comparison, ours, theirs, ratio } = row;
  if (ratio === undefined || theirs === undefined) return [];
  const { title, unit, more } = FIGURES[comparison.figure];
  const good = (times: number) => (more ? times : 1 / times);
  const at = toX(good(ratio.ofMedians));
  const one = toX(1);
  const middle = top + ROW / 2;
  const bar = { x: Math.min(one, at), y: middle - BAR / 2, height: BAR, rx: 2 };
  const width = Math.max(1, Math.abs(at - one));
  const sides = `against ${againstText(comparison)}`;
  const medians = `${numberText(ours.median)} against ${numberText(theirs.median)} ${unit}`;
  return [
    textAt(title, { x: LABELS, y: middle - 2, kind: "label" }),
    textAt(sides, { x: LABELS, y: middle + 12, kind: "small" }),
    element("rect", { class: "bar", ...bar, width }),
    line("spread", [toX(good(ratio.min)), middle], [toX(good(ratio.max)), middle]),
    textAt(`${numberText(good(ratio.ofMedians))}x`, {
      x: VALUES,
      y: middle - 2,
      kind: "label",
      bold: true,
    }),
    textAt(medians, { x: VALUES, y: middle + 12, kind: "small" }),
  ];
}

/** Powers of two around everything that is drawn, with 1 among them. */
function axisOf(rows: readonly Row[]): {
  readonly toX: (advantage: number) => number;
  readonly ticks: readonly number[];
} {
  const drawn = rows.flatMap((row) => {
    const { ratio, comparison } = row;
    if (ratio === undefined) return [];
    const all = [ratio.ofMedians, ratio.min, ratio.max];
    return all.map((times) => (FIGURES[comparison.figure].more ? times : 1 / times));
  });
  const finite = drawn.filter((value) => value > 0 && Number.isFinite(value));
  const low = Math.floor(Math.log2(Math.min(0.5, ...finite)));
  const high = Math.ceil(Math.log2(Math.max(2, ...finite)));
  const toX = (advantage: number): number => {
    const share = (Math.log2(advantage) - low) / (high - low);
    return PLOT.left + Math.min(1, Math.max(0, share)) * (PLOT.right - PLOT.left);
  };
  // A label at each power of two needs some 32 px.
  const step = Math.ceil(((high - low) * 32) / (PLOT.right - PLOT.left));
  const ticks: number[] = [];
  for (let power = low; power <= high; power++) if (power % step === 0) ticks.push(2 ** power);
  return { toX, ticks };
}

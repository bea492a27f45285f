/** Reads the runnable steps of a Markdown page: `js` blocks, and commands after a `$` prompt. */
export interface Step {
  readonly kind: "shell" | "program";
  readonly source: string;
  /** The output shown on the page. Undefined if the page shows none for a program. */
  readonly output: string | undefined;
}

const PROGRAM = /^```js\n(?<program>.*?)^```\n/;
const PRINTS = /(?:\nIt prints(?::\n\n```text\n(?<block>.*?)^```| `(?<line>[^`]+)`))?/;
const SESSION = /^```console\n(?<fenced>.*?)^```|^(?= {4}\$ )(?<indented>(?: {4}[^\n]*\n)+)/;
const BLOCK = new RegExp(`${PROGRAM.source}${PRINTS.source}|${SESSION.source}`, "gms");

/**
 * A program's output follows it after the words "It prints", as a `text` block or as inline code.
 * Otherwise it is in the comments behind the program's `console.log` calls.
 */
export function stepsOf(page: string): readonly Step[] {
  return [...page.matchAll(BLOCK)].flatMap(({ groups = {} }): readonly Step[] => {
    const { program, block, line, fenced, indented = "" } = groups;
    if (program !== undefined) {
      const comments = program.match(/(?<=console\.log\(.*; \/\/ ).*/g)?.join("\n");
      return [{ kind: "program", source: program, output: block ?? line ?? comments }];
    }
    return (fenced ?? indented)
      .split(/^ *\$ /m)
      .slice(1)
      .map((part) => {
        const [source = "", ...lines] = part.split("\n");
        return { kind: "shell", source, output: lines.join("\n") };
      });
  });
}

/** The steps of the page's introduction or, if that has none, of its first section. */
export function openingOf(page: string): readonly Step[] {
  const sections = page.split(/^## /m, 2).map(stepsOf);
  return sections.find((steps) => steps.length > 0) ?? [];
}

/** For each command, the parts of its output that vary between runs. */
const VARYING: readonly (readonly [command: string, part: RegExp])[] = [
  ["produce", /(?<="seconds":)[\d.]+/g],
  ["topic describe", /(?<=TopicId: )\S+/g],
  // The brokers of a partition, and then its last size column.
  ["topic describe", /(?<=^\S+ \d+ )(?:[\d,-]+ ){5}/g],
  ["topic describe", /[\d.]+\w*B$/g],
  ["backup create", /(?<=point )\S+ \d+ topics?, \d+ partitions?, \S+B/g],
  ["cluster restore", /(?<=(?:point|cluster|made|in) )\S+|\d+B$/g],
  ["mirror", /(?<=(?:source cluster|the cut of) )\S+|\b\d+B\b/g],
  ["ls .ottla/dev/object-store", /^[\w-]{22}$/g],
  ["schema register", /(?<=with id )\d+/g],
  ["monitor", /\d+ \d+ [\d.]+ ms$/g],
  ["curl", /(?<="(?:id|cursor|timestamp)":)[^,}]+/g],
];

/** The lines of a step's output, without varying parts, column widths and the order of partitions. */
export function comparable(step: Step, output: string): readonly string[] {
  const varying = VARYING.filter(([command]) => step.source.includes(command));
  const lines = output
    .split("\n")
    .map((line) => line.replace(/\s+/g, " ").trim())
    .filter((line) => line !== "")
    .map((line) => varying.reduce((rest, [, part]) => rest.replace(part, "*"), line));
  return step.kind === "shell" ? lines.sort() : lines;
}

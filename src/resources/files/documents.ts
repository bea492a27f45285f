/** Parses YAML, of which JSON is a subset, and finds the line of each value. */
import {
  type Document,
  isAlias,
  isMap,
  isNode,
  isScalar,
  isSeq,
  LineCounter,
  parseAllDocuments,
  visit,
} from "yaml";
import { FIELD } from "./fields.ts";
import { type Content, DOCUMENT } from "./format.ts";
import type { Source } from "./sources.ts";

type Path = readonly PropertyKey[];

export interface ParsedDocument {
  readonly content: Content;
  /** `FILE:LINE` of the value, or of its nearest parent that the document has. */
  readonly at: (path: Path) => string;
}

/** The library's default of 100 would refuse a file in which 101 topics share their settings. */
const ALIASES_COUNT = 100_000;

/** Pasted text often has these, and the parser's message would not name them. */
const HIDDEN_CAUSES: readonly (readonly [RegExp, string])[] = [
  [/(?:^ *|[:-])\u00a0/m, "this line has a no-break space; replace it with a space"],
  [/^`{3}/m, "this line is a Markdown fence; remove it"],
  [/(?:^|(?<=[{[,]\n)[ \t]*)\/\//, "// does not start a comment here; use #"],
];

/** Returns the valid documents, and adds to `mistakes` for the others. */
export function parseDocuments(
  { hasLines = true, name, text }: Source,
  mistakes: string[],
): ParsedDocument[] {
  const lineCounter = new LineCounter();
  const place = (offset: number): string =>
    hasLines ? `${name}:${lineCounter.linePos(offset).line}` : name;
  const options = { lineCounter, merge: true, prettyErrors: false, logLevel: "error" } as const;
  const earlierCount = mistakes.length;
  const documents = [...parseAllDocuments(text, options)].flatMap((document) => {
    // Later errors mostly follow from the first. A warning is an unknown tag, which would be ignored.
    const [error] = [...document.errors, ...document.warnings];
    if (error !== undefined) {
      const advice = error.code === "BAD_ALIAS" ? '; write a wildcard in quotes, as "*"' : "";
      mistakes.push(`${place(error.pos[0])}: invalid YAML or JSON: ${error.message}${advice}`);
      return [];
    }
    const value = plainValue(document, (offset, message) =>
      mistakes.push(`${place(offset)}: ${message}`),
    );
    if (value === null) return [];
    const at = (path: Path): string => place(offsetOf(document, path));
    const { data, error: invalid } = DOCUMENT.safeParse(value);
    for (const issue of invalid?.issues ?? []) {
      const { message, path } = issue;
      if (issue.code === "unrecognized_keys") {
        const lines = message.split("\n");
        for (const [index, key] of issue.keys.entries())
          mistakes.push(`${at([...path, key])}: ${lines[index]}`);
      } else mistakes.push(`${at(path)}: ${message.replace(FIELD, fieldOf(path))}`);
    }
    return data === undefined ? [] : [{ content: data, at }];
  });
  for (const [pattern, advice] of mistakes.length > earlierCount ? HIDDEN_CAUSES : []) {
    const offset = text.search(pattern);
    if (offset >= 0) mistakes.splice(earlierCount, 0, `${place(offset)}: ${advice}`);
  }
  return documents;
}

function fieldOf(path: Path): string {
  const field = path.findLast((key) => typeof key === "string") ?? "the document";
  return typeof path.at(-1) === "number" && field !== "operation" ? `an item of ${field}` : field;
}

/** Null if the document is empty or has been refused. */
function plainValue(
  document: Document.Parsed,
  refuse: (offset: number, message: string) => void,
): unknown {
  const anchors = new Set<string>();
  let unresolvedAt: number | undefined;
  visit(document, {
    Node(_, node) {
      if (node.anchor !== undefined) anchors.add(node.anchor);
      if (isAlias(node) && !anchors.has(node.source)) unresolvedAt ??= node.range?.[0];
      // As numbers, the name 007 would lose its zeros, and a 64-bit setting its last digits.
      if (isScalar(node) && ["number", "boolean"].includes(typeof node.value))
        node.value = node.source;
    },
  });
  try {
    const value = document.toJS({ maxAliasCount: ALIASES_COUNT });
    if (!isMap(document.contents)) return value;
    // As in Compose files, these keys hold anchors.
    return Object.fromEntries(Object.entries(value).filter(([key]) => !key.startsWith("x-")));
  } catch (thrown) {
    refuse(unresolvedAt ?? document.range[0], `invalid YAML: ${(thrown as Error).message}`);
    return null;
  }
}

function offsetOf(document: Document.Parsed, path: Path): number {
  let node: unknown = document.contents;
  let offset = document.contents?.range[0] ?? 0;
  for (const key of path) {
    if (isAlias(node)) node = node.resolve(document);
    const pair = isMap(node)
      ? node.items.find((one) => isScalar(one.key) && one.key.value === key)
      : undefined;
    const start: unknown = isSeq(node) ? node.items[key as number] : pair?.key;
    if (!isNode(start)) break;
    offset = start.range?.[0] ?? offset;
    node = pair === undefined ? start : pair.value;
  }
  return offset;
}

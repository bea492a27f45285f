/** Validates the documents of a file, and finds the line of each value. */
import {
  type Document,
  isCollection,
  isMap,
  isNode,
  isPair,
  isScalar,
  isSeq,
  LineCounter,
} from "yaml";
import type { z } from "zod";
import { SHOWN_COUNT } from "../core/mistakes.ts";
import { Budget } from "./budget.ts";
import { FIELD } from "./fields.ts";
import type { Source } from "./sources.ts";
import { documentsOf, normalize } from "./yaml.ts";

type Path = readonly PropertyKey[];

export interface ParsedDocument<Content> {
  readonly content: Content;
  /** `FILE:LINE` of the value, or of its nearest parent that the document has. */
  readonly at: (path: Path) => string;
}

/** Parsing costs about 100 times a file's size, so this much of a larger file is checked first. */
export const HEAD_CHARACTERS = 65_536;
/** A mistake this near to the end of the head may come from the cut. YAML's keys have up to 1,024 characters. */
const CUT_CHARACTERS = 2_048;

/** Pasted text often has these, and the parser's message would not name them. */
const HIDDEN_CAUSES: readonly (readonly [RegExp, string])[] = [
  [/(?:^ *|[:-])\u00a0/m, "this line has a no-break space; replace it with a space"],
  [/^`{3}/m, "this line is a Markdown fence; remove it"],
  [/(?:^|(?<=[{[,]\n)[ \t]*)\/\//, "// does not start a comment here; use #"],
];

/** Yields the valid documents, and adds to `mistakes` for the others. Throws `Mistakes` beyond a limit. */
export function* parseDocuments<Content>(
  source: Source,
  format: z.ZodType<Content>,
  budget: Budget,
  mistakes: string[],
): Generator<ParsedDocument<Content>> {
  const earlierCount = mistakes.length;
  if (source.text.length > HEAD_CHARACTERS) {
    const head = { ...source, text: source.text.slice(0, HEAD_CHARACTERS), isCut: true };
    Array.from(validDocuments(head, format, new Budget(), mistakes));
  }
  if (mistakes.length === earlierCount) yield* validDocuments(source, format, budget, mistakes);
}

function* validDocuments<Content>(
  { hasLines = true, isCut = false, name, text }: Source & { readonly isCut?: boolean },
  format: z.ZodType<Content>,
  budget: Budget,
  mistakes: string[],
): Generator<ParsedDocument<Content>> {
  const lineCounter = new LineCounter();
  const place = (offset: number): string =>
    hasLines ? `${name}:${lineCounter.linePos(offset).line}` : name;
  const earlierCount = mistakes.length;
  let refusedCount = 0;
  const refuse = (offset: number, message: string): void => {
    if (isCut && offset > text.length - CUT_CHARACTERS) return;
    if (refusedCount++ <= SHOWN_COUNT) mistakes.push(`${place(offset)}: ${message}`);
  };
  for (const document of documentsOf(text, place, lineCounter.addNewLine)) {
    const countBefore = refusedCount;
    // Later errors mostly follow from the first. A warning is an unknown tag, which would be ignored.
    const error = document.errors[0] ?? document.warnings[0];
    if (error !== undefined) {
      const advice = error.code === "BAD_ALIAS" ? '; write a wildcard in quotes, as "*"' : "";
      refuse(error.pos[0], `invalid YAML or JSON: ${error.message}${advice}`);
    }
    if (refusedCount === countBefore)
      normalize(document, { budget, place }, (at, message) =>
        refuse(at, `invalid YAML: ${message}`),
      );
    const content =
      refusedCount === countBefore ? contentOf(document, format, isCut, refuse) : undefined;
    const { contents } = document;
    if (content !== undefined)
      yield { content, at: (path) => place(locate(contents, path).offset) };
    if (refusedCount > SHOWN_COUNT) break;
  }
  for (const [pattern, advice] of refusedCount > 0 ? HIDDEN_CAUSES : []) {
    const offset = text.search(pattern);
    if (offset >= 0) mistakes.splice(earlierCount, 0, `${place(offset)}: ${advice}`);
  }
}

/** Undefined if the document is empty or has been refused. */
function contentOf<Content>(
  document: Document.Parsed,
  format: z.ZodType<Content>,
  isCut: boolean,
  refuse: (offset: number, message: string) => void,
): Content | undefined {
  const { contents } = document;
  let value: unknown;
  try {
    value = document.toJS();
  } catch (thrown) {
    if (!isCut) refuse(document.range[0], `invalid YAML: ${(thrown as Error).message}`);
    return undefined;
  }
  if (value === null) return undefined;
  // As in Compose files, these keys hold anchors.
  if (isMap(contents))
    value = Object.fromEntries(
      Object.entries(value as object).filter(([key]) => !key.startsWith("x-")),
    );
  const { data, error } = format.safeParse(value);
  const unfinished = isCut ? lastNodes(contents) : [];
  for (const issue of error?.issues ?? []) {
    const { message, path } = issue;
    if (issue.code === "unrecognized_keys") {
      const lines = message.split("\n");
      for (const [index, key] of issue.keys.slice(0, SHOWN_COUNT + 1).entries()) {
        const { exists, offset } = locate(contents, [...path, key]);
        // At a cut, the parser may make up a key that the text does not have.
        if (exists || !isCut) refuse(offset, lines[index]!);
      }
      continue;
    }
    const { exists, node, offset } = locate(contents, path);
    // The rest of the file may complete a value, but cannot change its kind.
    const hasBegun = exists && !(isScalar(node) && node.value === null);
    if (!unfinished.includes(node) || (hasBegun && issue.code === "invalid_type"))
      refuse(offset, message.replace(FIELD, fieldOf(path)));
  }
  return data;
}

function fieldOf(path: Path): string {
  const field = path.findLast((key) => typeof key === "string") ?? "the document";
  return typeof path.at(-1) === "number" && field !== "operation" ? `an item of ${field}` : field;
}

/** The node, its last value, that one's last value, and so on. They may go on after a cut. */
function lastNodes(node: unknown): unknown[] {
  if (!isCollection(node)) return [node];
  const last = node.items.at(-1);
  return [node, ...lastNodes(isPair(last) ? last.value : last)];
}

/** The value at the path, or its nearest parent that exists. */
function locate(root: unknown, path: Path): { exists: boolean; node: unknown; offset: number } {
  let node = root;
  let offset = isNode(root) ? (root.range?.[0] ?? 0) : 0;
  for (const key of path) {
    const pair = isMap(node)
      ? node.items.find((one) => isScalar(one.key) && one.key.value === key)
      : undefined;
    const start: unknown = isSeq(node) ? node.items[key as number] : pair?.key;
    if (!isNode(start)) return { exists: false, node, offset };
    offset = start.range?.[0] ?? offset;
    node = pair === undefined ? start : pair.value;
  }
  return { exists: true, node, offset };
}

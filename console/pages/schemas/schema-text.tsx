/** A schema's text, and the difference between two. */
import type { VNode } from "preact";
import { useLayoutEffect, useMemo, useRef } from "preact/hooks";
import { count, printable } from "../../lib/format.ts";
import { indentedJson, isJson, type Token } from "../../lib/json-text.ts";
import { type DiffLine, diffLines } from "../../lib/line-diff.ts";
import { Code, Tokens } from "../../ui/code.tsx";

/** A longer text gets no colours, which would take an element per token. */
const COLOURED_LENGTH = 50_000;
const PROTO_TOKEN =
  /(\/\/.*)|("[^"\n]*")|\b(\d+)\b|\b(syntax|package|import|option|message|enum|oneof|map|repeated|optional|required|reserved)\b|\w+|[^\w"/]+|./gs;
const PROTO_KINDS = ["comment", "string", "number", "word"] as const;
/** How much of the text stays visible above the first change, in pixels. */
const CONTEXT_HEIGHT = 80;
const SIGNS = { same: " ", removed: "-", added: "+" };
const ELEMENTS = { same: "span", removed: "del", added: "ins" } as const;

export function SchemaText({ text }: { text: string }): VNode {
  return useMemo(
    () => (
      <Code text={text} label="schema">
        {text.length > COLOURED_LENGTH ? printable(text) : <Tokens tokens={tokensOf(text)} />}
      </Code>
    ),
    [text],
  );
}

function tokensOf(text: string): Token[] {
  if (isJson(text)) return indentedJson(text);
  return text.split(/(?<=\n)/).flatMap((line) =>
    [...line.matchAll(PROTO_TOKEN)].map(([token, ...groups]): Token => {
      return { kind: PROTO_KINDS[groups.findIndex(Boolean)] ?? "plain", text: token };
    }),
  );
}

export function SchemaDiff({ before, after }: { before: string; after: string }): VNode {
  const frame = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const text = frame.current?.querySelector("pre");
    const change = text?.querySelector<HTMLElement>("ins, del");
    text?.scrollTo(0, change ? change.offsetTop - CONTEXT_HEIGHT : 0);
  }, [before, after]);
  return useMemo(() => {
    const lines = diffLines(before, after);
    const runs: { kind: DiffLine["kind"]; text: string }[] = [];
    for (const { kind, text } of lines) {
      const last = runs.at(-1);
      const line = `${SIGNS[kind]} ${text}\n`;
      if (last?.kind === kind) last.text += line;
      else runs.push({ kind, text: line });
    }
    const total = (wanted: string): number => lines.filter(({ kind }) => kind === wanted).length;
    return (
      <div ref={frame} class="field diff">
        <p class="soft small">
          {count(total("added"), "line")} added, {total("removed")} removed
        </p>
        <Code text={runs.map(({ text }) => text).join("")} label="difference">
          {runs.map(({ kind, text }, index) => {
            const Element = ELEMENTS[kind];
            return <Element key={index}>{printable(text)}</Element>;
          })}
        </Code>
      </div>
    );
  }, [before, after]);
}

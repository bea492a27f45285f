/** What commands print: results on standard output, everything else on standard error. */

import { printable } from "../api/services/inspect/wording.ts";
import { count } from "../core/base/text.ts";
import { toOttlaError } from "../core/model/errors.ts";
import { isUnfinished, type Result } from "../core/model/outcome.ts";
import { EXIT, type ExitCode, exitCodeOf } from "../main/exit-codes.ts";
import { Mistakes } from "../resources/core/mistakes.ts";
import { paint, type Style } from "./colour.ts";
import { adaptAdvice } from "./suggestions.ts";
import { textWidth } from "./text-width.ts";

export type OutputFormat = "table" | "json";

/**
 * Settles once the operating system has the data, however slow the reader is. Data still buffered in
 * this process would be lost at exit, and a group commits the offsets of printed records. A write error
 * ends the process (`main.ts`), unless it `isIgnored`.
 */
export function write(text: string | Uint8Array): Promise<void> {
  return new Promise((resolve) => {
    process.stdout.write(text, (error) => {
      if (!error || isIgnored(error)) resolve();
    });
  });
}

let needsReader = true;

/** For a command that must finish, and give its own exit code, even if its reader closes the pipe. */
export function outliveReader(): void {
  needsReader = false;
}

export function isIgnored({ code }: NodeJS.ErrnoException): boolean {
  return !needsReader && (code === "EPIPE" || code === "ERR_STREAM_DESTROYED");
}

let leave: (() => Promise<void>) | undefined;

/** Cleanup that a command must still run when its output can no longer be written. */
export function beforeReaderless(end: () => Promise<void>): void {
  leave = end;
}

/** The process may end once this settles. */
export async function endReaderless(): Promise<void> {
  await leave?.().catch(() => undefined);
}

export function writeLine(text: string): Promise<void> {
  return write(`${text}\n`);
}

/** One JSON object per line, so that `jq` and `while read` can stream it. */
export function writeJson(value: unknown): Promise<void> {
  return writeLine(printable(JSON.stringify(value)));
}

/**
 * A line for people: progress, warnings, what to do next. A message may quote a name that a client
 * chose, so control characters other than line feeds are escaped.
 */
export function note(text: string): void {
  const label = (word: string) =>
    paint(word === "error:" ? "bad" : "warning", word, process.stderr);
  const lines = adaptAdvice(text)
    .split("\n")
    .map((line) => printable(line).replace(/^(?:error|warning):/, label));
  process.stderr.write(`${lines.join("\n")}\n`);
}

/** Prints a success as a result, and anything else as a note. What is left undone makes the command fail. */
export async function report({ outcome, message }: Result): Promise<void> {
  if (outcome === "done") return await writeLine(printable(message));
  if (isUnfinished(outcome)) process.exitCode = EXIT.REFUSED;
  note(isUnfinished(outcome) ? `error: ${message}` : message);
}

export { count, printable };

export type Cell = string | number | { readonly text: string | number; readonly style: Style };

/** A cell that has `style` if `condition` holds. */
export function styledIf(condition: boolean, style: Style, text: string | number): Cell {
  return condition ? { text, style } : text;
}

/**
 * A borderless table, as `kubectl` and Kafka's tools print. It may have a row for every partition of a
 * cluster, and cli-table3 needs a minute for 10,000 rows.
 */
export function formatTable(head: readonly string[], rows: readonly (readonly Cell[])[]): string {
  const shown = (cell: Cell): string =>
    typeof cell === "object"
      ? paint(cell.style, printable(String(cell.text)))
      : printable(String(cell));
  const heading = head.map((text): Cell => ({ text, style: "heading" }));
  const lines = [heading, ...rows].map((row) => row.map(shown));
  const widths: number[] = head.map(() => 0);
  for (const line of lines) {
    for (const [column, cell] of line.entries()) {
      widths[column] = Math.max(widths[column] ?? 0, textWidth(cell));
    }
  }
  const padded = (cell: string, column: number): string =>
    cell + " ".repeat((widths[column] ?? 0) - textWidth(cell));
  return lines.map((line) => line.map(padded).join("  ").trimEnd()).join("\n");
}

/** An invalid command line. Commander's own errors are treated the same way. */
export class UsageError extends Error {
  override readonly name = "UsageError";
}

/** Returns the error message, the advice and the matching exit code. */
export function formatError(thrown: unknown): { readonly text: string; readonly exit: ExitCode } {
  if (thrown instanceof UsageError) return { text: `error: ${thrown.message}`, exit: EXIT.USAGE };
  const error = toOttlaError(thrown);
  const exit = exitCodeOf(error.code);
  if (thrown instanceof Mistakes) {
    return { text: `${error.message.replace(/^/gm, "error: ")}\nNothing was changed.`, exit };
  }
  // Further lines, such as SQL, stay fit to be copied.
  const message = error.message.replace(/(?=\n {4}\S)|$/, ` (${error.code})`);
  const lines = [`error: ${message}`, `  ${error.action}`];
  if (exit === EXIT.BROKEN && thrown instanceof Error && thrown.stack !== undefined) {
    lines.push(thrown.stack);
  }
  return { text: lines.join("\n"), exit };
}

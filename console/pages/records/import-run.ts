/**
 * One import: the broker checks every line, and then writes the parts in order. Nothing outlasts it,
 * because no note of earlier progress could tell whether the topic still has those records.
 */
import { confirmationRequired, path, type RequestError, request } from "../../lib/api.ts";
import type { CheckedImportPart, ImportPart } from "../../lib/contract.ts";
import { count, number } from "../../lib/format.ts";
import { done, nothingToDo, partlyDone, type Result, refused } from "../../lib/results.ts";
import { queryString } from "../../lib/router.ts";
import { partEnd } from "./import-file.ts";

export interface ImportRun {
  readonly topic: string;
  readonly fileName: string;
  /** All lines of the file, and the index of the first one to import. */
  readonly lines: readonly string[];
  readonly start: number;
  /** Undefined until the user has chosen. */
  readonly keepPartitions: "true" | "false" | undefined;
  /** Whether the user has seen these doubts of the broker, and wants the import anyway. */
  readonly accepts: (doubts: string) => boolean;
  readonly closed: AbortSignal;
  readonly onStatus: (status: { readonly text: string; readonly isWaiting?: boolean }) => void;
  /** Gets the index of the first line that is not known to be written. */
  readonly onStopped: (next: number) => void;
}

const TIMEOUT_MS = 45_000;
const RETRY_MS = 1000;
/** Outlasts a broker's restart, and is far shorter than the time for which leaders recognize a repeat. */
const PATIENCE_MS = 120_000;

/** Rejects with CONFIRMATION_REQUIRED, which names the doubts about the whole file. */
export async function runImport(run: ImportRun): Promise<Result> {
  const { closed, fileName, lines, start } = run;
  const doubts = new Set<string>();
  let [total, cursor] = [0, ""];
  for (let from = start; from < lines.length; from = partEnd(lines, from)) {
    run.onStatus({ text: `${number(from)} of ${count(lines.length, "line")} checked` });
    try {
      const part = await post<CheckedImportPart>(run, from);
      [total, cursor] = [total + part.records, part.cursor];
      for (const doubt of part.doubts) doubts.add(sentence(doubt));
    } catch (error) {
      return refused(`Nothing was imported. ${reasonOf(error)}`);
    }
    if (closed.aborted) return refused("The import was stopped before it wrote a record.");
  }
  const range = start === 0 ? "" : ` from line ${number(start + 1)} on`;
  if (total === 0) return nothingToDo(`${fileName} has no records${range}.`);
  const question = [...doubts].join(" ");
  if (question !== "" && !run.accepts(question)) throw confirmationRequired(question);
  return (await write(run, cursor)) ?? done(`Imported ${count(total, "record")}${range}.`);
}

/** Resolves with undefined once every line is written. */
async function write(run: ImportRun, firstCursor: string): Promise<Result | undefined> {
  const { closed, lines, start } = run;
  // The lines before `from` are written, and those from there to `unsureEnd` may be.
  let [from, unsureEnd, cursor, answeredMs] = [start, start, firstCursor, Date.now()];
  const progress = (): string =>
    (from > start ? `It has written ${span(start, from)}.` : "No line is known to be written.") +
    (unsureEnd > from ? ` It may have written ${span(from, unsureEnd)}.` : "");
  const stopped = (reason: string): Result => {
    if (unsureEnd === start) return refused(`Nothing was imported. ${reason}`);
    run.onStopped(from);
    const risk = unsureEnd > from ? `, which can write ${span(from, unsureEnd)} twice` : "";
    return partlyDone(
      `${reason} The import of ${run.fileName} into ${run.topic} has stopped. ${progress()} For the rest, import the file with ${from + 1} as its first line${risk}.`,
    );
  };
  run.onStatus({ text: "Writing" });
  let reason = "";
  while (from < lines.length) {
    if (closed.aborted) return stopped(reason || "The dialog was closed.");
    // The wall clock also counts the time for which the computer was asleep.
    if (reason !== "" && Date.now() - answeredMs > PATIENCE_MS) return stopped(reason);
    try {
      ({ cursor } = await post<ImportPart>(run, from, cursor));
      from = unsureEnd = partEnd(lines, from);
      [reason, answeredMs] = ["", Date.now()];
      run.onStatus({ text: `${number(from)} of ${count(lines.length, "line")} written` });
    } catch (error) {
      const { status } = error as RequestError;
      // Even a refusal may answer only the browser's own repeat of a request that was written.
      [reason, unsureEnd] = [reasonOf(error), partEnd(lines, from)];
      if (status >= 400 && status < 500 && status !== 429) return stopped(reason);
      const text = `${reason} The import keeps trying for two minutes, without writing a line twice. ${progress()}`;
      run.onStatus({ text, isWaiting: true });
      await new Promise((wake) => setTimeout(wake, RETRY_MS));
    }
  }
  return undefined;
}

/** Sends the part that starts at `from`. Without a cursor, the broker only checks it. */
async function post<Part>(run: ImportRun, from: number, cursor?: string): Promise<Part> {
  const { keepPartitions, lines, topic } = run;
  const target = path`/topics/${topic}/import` + (cursor === undefined ? "/check" : "");
  const query = queryString({ keepPartitions, firstLine: from + 1, cursor });
  const response = await request(target + query, {
    method: "POST",
    headers: { "content-type": "application/x-ndjson" },
    body: `${lines.slice(from, partEnd(lines, from)).join("\n")}\n`,
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
  return await response.json();
}

const span = (from: number, end: number): string =>
  end === from + 1 ? `line ${number(end)}` : `lines ${number(from + 1)} to ${number(end)}`;

const sentence = (text: string): string =>
  `${text.charAt(0).toUpperCase()}${text.slice(1).replace(/\.$/, "")}.`;

function reasonOf(error: unknown): string {
  const { message, status } = error as RequestError;
  if (status === 401) return "Your session has ended.";
  return status ? sentence(message) : "The broker did not answer.";
}

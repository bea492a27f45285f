/** One attempt of an import: the broker checks every line, and then writes the parts in order. */
import { path, type RequestError, request } from "../../lib/api.ts";
import type { ImportPart, Topic } from "../../lib/contract.ts";
import { count, number } from "../../lib/format.ts";
import { done, nothingToDo, partlyDone, type Result, refused } from "../../lib/results.ts";
import { queryString } from "../../lib/router.ts";
import { hashOf, type ImportOptions, partEnd } from "./import-file.ts";
import { type Progress, progressOf, setProgress } from "./import-progress.ts";

export interface ImportRun extends ImportOptions {
  readonly topic: Pick<Topic, "id" | "name">;
  readonly fileName: string;
  readonly lines: readonly string[];
  /** The earlier attempt that this one continues. */
  readonly earlier: Progress | undefined;
  /** The topic's progress as the dialog showed it, also if this is a new import. */
  readonly shown: Progress | undefined;
  /** The user has agreed to write records without their topic's schema. */
  readonly isConfirmed: boolean;
  readonly closed: AbortSignal;
  readonly onStatus: (text: string) => void;
}

const TIMEOUT_MS = 45_000;
const THROTTLED_MS = 1000;
/** Longer than a browser takes to show one tab's storage to the others. */
const CLAIM_MS = 250;
const TAKEN_OVER = "Another import into this topic has run meanwhile.";

const sleep = (ms: number): Promise<void> => new Promise((wake) => setTimeout(wake, ms));

export async function runImport(run: ImportRun): Promise<Result> {
  const { closed, earlier, fileName, input, keepPartitions, lines } = run;
  const sentCount = earlier?.unanswered?.end ?? earlier?.linesCount ?? 0;
  const hash = hashOf(lines.slice(0, sentCount));
  if (earlier !== undefined && hash !== earlier.hash) {
    return refused(
      `Nothing was imported, because the first ${count(sentCount, "line")} of this file differ from those of the import that stopped. Choose that file, or start a new import.`,
    );
  }
  const start = earlier ?? {
    fileName,
    input,
    keepPartitions,
    linesCount: 0,
    recordsCount: 0,
    hash,
  };
  let [total, cursor] = [start.recordsCount, ""];
  for (let from = start.linesCount; from < lines.length;) {
    run.onStatus(`${number(from)} of ${count(lines.length, "line")} checked`);
    const end = partEnd(lines, from);
    try {
      const part = await post(run, from, end);
      [from, total, cursor] = [end, total + part.records, part.cursor];
    } catch (error) {
      if ((error as RequestError).code === "CONFIRMATION_REQUIRED") throw error;
      const what = earlier === undefined ? "Nothing" : "Nothing more";
      return refused(`${what} was imported. ${reasonOf(error)}`);
    }
    if (closed.aborted) return refused("The import was stopped before it wrote a record.");
  }
  if (total === 0) return nothingToDo(`${fileName} has no records.`);
  // An import marks the progress as its own, and stops when it finds another's mark.
  if (JSON.stringify(progressOf(run.topic.id)) !== JSON.stringify(run.shown)) {
    return refused(`${TAKEN_OVER} Nothing was written now.`);
  }
  const claimed = { ...start, owner: Math.random() };
  setProgress(run.topic.id, claimed);
  await sleep(CLAIM_MS);
  return await write(run, claimed, cursor, total);
}

async function write(
  run: ImportRun,
  start: Progress,
  firstCursor: string,
  total: number,
): Promise<Result> {
  const { closed, lines, topic } = run;
  let [progress, nextCursor] = [start, firstCursor];
  const isOwner = (): boolean => progressOf(topic.id)?.owner === start.owner;
  const store = (): void => {
    const isOpen = hasWritten(progress) && progress.linesCount < lines.length;
    if (isOwner()) setProgress(topic.id, isOpen ? progress : undefined);
  };
  const overtaken = (): Result => {
    const message = `${TAKEN_OVER} This one has stopped after ${count(progress.recordsCount, "record")}. Check that one before you import again.`;
    return progress === start ? refused(message) : partlyDone(message);
  };
  const stopped = (reason: string): Result => {
    if (!isOwner()) return overtaken();
    store();
    if (!hasWritten(progress)) return refused(`Nothing was imported. ${reason}`);
    const written = `${number(progress.recordsCount)} of ${count(total, "record")}`;
    const more = progress.unanswered ? ", and some more may be written" : "";
    return partlyDone(
      `The import into ${topic.name} stopped after ${written}${more}. ${reason} Import the file again, and it continues from there.`,
    );
  };
  while (progress.linesCount < lines.length) {
    if (!isOwner()) return overtaken();
    if (closed.aborted) return stopped("Its dialog was closed.");
    run.onStatus(`${number(progress.recordsCount)} of ${count(total, "record")} written`);
    const from = progress.linesCount;
    const { cursor, end } = progress.unanswered ?? {
      cursor: nextCursor,
      end: partEnd(lines, from),
    };
    const hash = progress.unanswered
      ? progress.hash
      : hashOf(lines.slice(from, end), progress.hash);
    const sentMs = (progress.unanswered && progress.sentMs) ?? Date.now();
    const sending = { ...progress, hash, sentMs, unanswered: { cursor, end } };
    setProgress(topic.id, sending);
    let failure: RequestError | undefined;
    try {
      const part = await post(run, from, end, cursor);
      const recordsCount = progress.recordsCount + part.records;
      progress = { ...sending, linesCount: end, recordsCount, unanswered: undefined };
      nextCursor = part.cursor;
    } catch (error) {
      failure = error as RequestError;
      // Only a status of 400 to 499 promises that this request wrote nothing.
      if (!(failure.status >= 400 && failure.status < 500)) progress = sending;
    }
    if (failure?.status === 429) await sleep(THROTTLED_MS);
    else if (failure !== undefined) return stopped(reasonOf(failure));
  }
  store();
  return done(`Imported ${count(progress.recordsCount, "record")}.`);
}

const hasWritten = ({ recordsCount, unanswered }: Progress): boolean =>
  recordsCount > 0 || unanswered !== undefined;

/** Without a cursor, the broker only checks the lines. */
async function post(
  run: ImportRun,
  from: number,
  end: number,
  cursor?: string,
): Promise<ImportPart> {
  const { keepPartitions, lines, topic } = run;
  const target = path`/topics/${topic.name}/import` + (cursor === undefined ? "/check" : "");
  const careful = cursor === undefined && !run.isConfirmed;
  const query = queryString({ keepPartitions, firstLine: from + 1, cursor, careful });
  const response = await request(target + query, {
    method: "POST",
    headers: { "content-type": "application/x-ndjson" },
    body: `${lines.slice(from, end).join("\n")}\n`,
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
  return await response.json();
}

function reasonOf(error: unknown): string {
  const { message, status } = error as RequestError;
  if (!status) return "The broker did not answer.";
  return `${message.charAt(0).toUpperCase()}${message.slice(1).replace(/\.$/, "")}.`;
}

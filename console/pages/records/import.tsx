/** Import from a file. Closing the dialog stops it, and the next import continues it. */
import type { VNode } from "preact";
import { useId, useRef, useState } from "preact/hooks";
import { ottla } from "../../lib/cluster.ts";
import type { Topic } from "../../lib/contract.ts";
import { count, number, printable, size } from "../../lib/format.ts";
import { type Result, refused } from "../../lib/results.ts";
import { ActionDialog } from "../../ui/dialog.tsx";
import { Checkbox, Field, Select } from "../../ui/fields.tsx";
import { Notice } from "../../ui/status.tsx";
import { dumpLinesOf, type ImportOptions } from "./import-file.ts";
import { progressOf } from "./import-progress.ts";
import { runImport } from "./import-run.ts";
import { MAX_FILE_BYTES, useClosed } from "./transfer.ts";

/** The default of `producer.id.expiration.ms`. */
const KNOWN_MS = 86_400_000;
/** A line of an export starts with its topic. */
const HEAD_BYTES = 1024;
const INPUTS = [
  ["json", "A record, as exported"],
  ["lines", "The value of a record"],
] as const;

export function Import({ topic, onWritten }: { topic: Topic; onWritten: () => void }): VNode {
  const id = useId();
  const [file, setFile] = useState<File>();
  const [chosen, setChosen] = useState<ImportOptions>({ input: "json", keepPartitions: false });
  const [stopped, setStopped] = useState(() => progressOf(topic.id));
  const [startsAnew, setStartsAnew] = useState(false);
  const [status, setStatus] = useState("");
  const closed = useClosed();
  const continues = stopped !== undefined && !startsAnew;
  const { input, keepPartitions } = continues ? stopped : chosen;
  const json = input === "json";
  // Records that return to their own topic must follow their keys, however those were hashed.
  async function choose(picked: File | undefined): Promise<void> {
    const start = await picked
      ?.slice(0, HEAD_BYTES)
      .text()
      .catch(() => "");
    const isOwn = /"topic"\s*:\s*"([^"]*)"/.exec(start ?? "")?.[1] === topic.name;
    if (isOwn) setChosen((old) => ({ ...old, keepPartitions: true }));
    setFile(picked);
  }
  const asked = useRef<File>(undefined);
  async function run(confirm: boolean): Promise<Result> {
    // A confirmation covers only the file that the broker has asked about.
    const isConfirmed = confirm && asked.current === file;
    asked.current = file;
    const { name: fileName, size: sizeBytes } = file as File;
    if (sizeBytes > MAX_FILE_BYTES) {
      return refused(
        `The file has ${size(sizeBytes)}, and the limit is ${size(MAX_FILE_BYTES)}. Use the command instead.`,
      );
    }
    const before = JSON.stringify(progressOf(topic.id));
    try {
      // A browser refuses to read a file that was saved after it was chosen.
      const bytes = await (file as File).arrayBuffer().catch(() => undefined);
      if (bytes === undefined) return refused(`${fileName} cannot be read. Choose it again.`);
      return await runImport({
        topic,
        fileName,
        lines: dumpLinesOf(bytes, input),
        input,
        keepPartitions: json && keepPartitions,
        earlier: continues ? stopped : undefined,
        shown: stopped,
        isConfirmed,
        closed,
        onStatus: setStatus,
      });
    } finally {
      setStopped(progressOf(topic.id));
      if (JSON.stringify(progressOf(topic.id)) !== before) setStartsAnew(false);
      setStatus("");
      onWritten();
    }
  }
  const command = ottla("produce", [topic.name, file?.name ?? "FILE"], {
    input: json && "json",
    "keep-partitions": json && keepPartitions,
  });
  return (
    <ActionDialog
      title="Import records"
      action={continues ? "Continue" : "Import"}
      disabled={file === undefined}
      // The command would start at the first line.
      command={continues ? undefined : command}
      run={run}
    >
      <Field id={id} label="File" hint={status || `UTF-8, up to ${size(MAX_FILE_BYTES)}.`}>
        <input
          id={id}
          class="file"
          type="file"
          onChange={(event) => void choose(event.currentTarget.files?.[0])}
        />
      </Field>
      {stopped && (
        <>
          <p>
            The import of <strong>{printable(stopped.fileName)}</strong> is unfinished, with{" "}
            {stopped.unanswered && "at least "}
            {count(stopped.recordsCount, "record")} written.{" "}
            {continues ? "It continues from there." : "A new import of it writes them again."}
          </p>
          {continues && stopped.unanswered && Date.now() - (stopped.sentMs ?? 0) > KNOWN_MS && (
            <Notice tone="warn">
              Its last request got no answer, and the brokers may have forgotten it by now. Lines{" "}
              {number(stopped.linesCount + 1)} to {number(stopped.unanswered.end)} may be written
              twice.
            </Notice>
          )}
          <Checkbox
            label="Start a new import instead"
            value={startsAnew}
            onChange={setStartsAnew}
          />
        </>
      )}
      {!continues && (
        <Select
          label="Each line is"
          options={INPUTS}
          value={input}
          onChange={(value) => setChosen({ ...chosen, input: value })}
          hint={json ? "Records keep their keys, headers and timestamps." : undefined}
        />
      )}
      {!continues && json && (
        <Checkbox
          label="Keep each record's partition"
          value={keepPartitions}
          onChange={(value) => setChosen({ ...chosen, keepPartitions: value })}
        />
      )}
    </ActionDialog>
  );
}

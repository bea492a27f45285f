/** Import from a file. Closing the dialog stops it. */
import type { VNode } from "preact";
import { useId, useRef, useState } from "preact/hooks";
import { ottla } from "../../lib/cluster.ts";
import type { Topic } from "../../lib/contract.ts";
import { number, printable, size } from "../../lib/format.ts";
import { type Result, refused } from "../../lib/results.ts";
import { ActionDialog } from "../../ui/dialog.tsx";
import { Field, Select, TextField } from "../../ui/fields.tsx";
import { Notice } from "../../ui/status.tsx";
import { dumpLinesOf, type Input } from "./import-file.ts";
import { runImport } from "./import-run.ts";
import { MAX_FILE_BYTES, useClosed } from "./transfer.ts";

const INPUTS = [
  ["json", "A record, as exported"],
  ["lines", "The value of a record"],
] as const;
const PLACEMENTS = [
  ["", "Ask if the file and the keys disagree"],
  ["true", "Keep the file's partitions"],
  ["false", "Place by key"],
] as const;

export function Import({ topic, onWritten }: { topic: Topic; onWritten: () => void }): VNode {
  const id = useId();
  const [file, setFile] = useState<File>();
  const [input, setInput] = useState<Input>("json");
  const [keep, setKeep] = useState<(typeof PLACEMENTS)[number][0]>("");
  const [firstLine, setFirstLine] = useState("1");
  const [status, setStatus] = useState<{ text: string; isWaiting?: boolean }>();
  const closed = useClosed();
  const json = input === "json";
  const start = Math.max(0, Number(firstLine) - 1);
  function choose(picked: File | undefined): void {
    if (file !== undefined && picked?.name !== file.name) setFirstLine("1");
    setFile(picked);
  }
  const asked = useRef<{ file: File | undefined; doubts: string }>(undefined);
  async function run(confirm: boolean): Promise<Result> {
    const { name: fileName, size: sizeBytes } = file as File;
    if (sizeBytes > MAX_FILE_BYTES) {
      return refused(
        `The file has ${size(sizeBytes)}, and the limit is ${size(MAX_FILE_BYTES)}. Use the command instead.`,
      );
    }
    // A confirmation covers only the file and the doubts that were shown.
    function accepts(doubts: string): boolean {
      const shown = asked.current;
      asked.current = { file, doubts };
      return confirm && shown?.doubts === doubts && shown.file === file;
    }
    // Only this page knows how far the import has come, so the browser asks before it leaves.
    const stay = (event: Event): void => event.preventDefault();
    addEventListener("beforeunload", stay);
    try {
      // A browser refuses to read a file that was saved after it was chosen.
      const bytes = await (file as File).arrayBuffer().catch(() => undefined);
      if (bytes === undefined) return refused(`${fileName} cannot be read. Choose it again.`);
      return await runImport({
        topic: topic.name,
        fileName,
        lines: dumpLinesOf(bytes, input),
        start,
        keepPartitions: (json && keep) || undefined,
        accepts,
        closed,
        onStatus: setStatus,
        onStopped: (next) => setFirstLine(String(next + 1)),
      });
    } finally {
      removeEventListener("beforeunload", stay);
      setStatus(undefined);
      onWritten();
    }
  }
  const command = ottla("produce", [topic.name, file?.name ?? "FILE"], {
    input: json && "json",
    "keep-partitions": json && keep === "true",
    "no-keep-partitions": json && keep === "false",
  });
  const progress = status?.isWaiting ? undefined : status?.text;
  return (
    <ActionDialog
      title="Import records"
      action={start === 0 ? "Import" : `Import from line ${number(start + 1)}`}
      disabled={file === undefined}
      // The command would start at the first line.
      command={start === 0 ? command : undefined}
      run={run}
    >
      <Field id={id} label="File" hint={progress ?? `UTF-8, up to ${size(MAX_FILE_BYTES)}.`}>
        <input
          id={id}
          class="file"
          type="file"
          onChange={(event) => choose(event.currentTarget.files?.[0])}
        />
      </Field>
      <Select
        label="Each line is"
        options={INPUTS}
        value={input}
        onChange={setInput}
        hint={json ? "Records keep their keys, headers and timestamps." : undefined}
      />
      {json && <Select label="Partitions" options={PLACEMENTS} value={keep} onChange={setKeep} />}
      <TextField
        label="First line"
        required
        min={1}
        value={firstLine}
        onChange={setFirstLine}
        hint="Every line from here on is added, also if an earlier import has written it."
      />
      {status?.isWaiting && (
        <Notice tone="warn" alert>
          {printable(status.text)}
        </Notice>
      )}
    </ActionDialog>
  );
}

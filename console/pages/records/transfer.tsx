/** Export to an NDJSON file, and import from one. Closing the dialog stops either. */
import type { VNode } from "preact";
import { useEffect, useId, useState } from "preact/hooks";
import { get, path, send } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import { quote } from "../../lib/command-line.ts";
import type { ProduceResponse, RecordPage, Topic } from "../../lib/contract.ts";
import { count, number, size } from "../../lib/format.ts";
import type { Query } from "../../lib/router.ts";
import { ActionDialog } from "../../ui/dialog.tsx";
import { Checkbox, Field, Select, TextField } from "../../ui/fields.tsx";
import { dumpLine, type ImportedLine, type ImportOptions, parseDump } from "./dump.ts";
import { consumeOptions, type Selection, scopeOf, startOf } from "./selection.ts";

/** The browser holds the whole file in memory. */
const MAX_FILE_BYTES = 128 * 1024 * 1024;
const BATCH_COUNT = 1000;
const BATCH_LENGTH = 512 * 1024;
const INPUTS = [
  ["json", "A record, as exported"],
  ["lines", "The value of a record"],
] as const;

function useClosed(): AbortSignal {
  const [controller] = useState(() => new AbortController());
  useEffect(() => () => controller.abort(), [controller]);
  return controller.signal;
}

export function Export({
  topic: { name },
  selection,
}: {
  topic: Topic;
  selection: Selection;
}): VNode {
  const [limit, setLimit] = useState("100000");
  const [progress, setProgress] = useState("");
  const closed = useClosed();
  // A file is in log order, so that importing it keeps the order of each key.
  const forward: Selection = {
    ...selection,
    live: false,
    from: selection.from === "newest" ? "oldest" : selection.from,
  };
  const fileName = `${name}.ndjson`;
  async function run(): Promise<string> {
    const parts: Blob[] = [];
    let [exported, scanned, bytes] = [0, 0, 0];
    let page: RecordPage | undefined;
    while (!page?.done && exported < Number(limit) && bytes < MAX_FILE_BYTES) {
      const position: Query = page ? { cursor: page.cursor } : startOf(forward);
      const query: Query = {
        ...scopeOf(forward),
        ...position,
        // The file holds the stored bytes, so only a filter needs the decoded ones.
        decode: String(forward.filter !== undefined),
        allowGaps: "true",
        limit: Math.min(5000, Number(limit) - exported),
      };
      page = await get<RecordPage>(path`/topics/${name}/records`, query, closed);
      const [missing] = page.unavailablePartitions;
      if (missing !== undefined)
        throw new Error(`Partition ${missing} has no leader, so the file would be incomplete.`);
      // Offsets that are gone before the first page leave no hole in the file.
      const [gap] = "cursor" in position ? page.gaps : [];
      if (gap !== undefined) {
        throw new Error(
          `Records of partition ${gap.partition} were deleted during the export, so the file would be incomplete.`,
        );
      }
      const part = new Blob(page.records.map((record) => `${dumpLine(name, record)}\n`));
      parts.push(part);
      exported += page.records.length;
      scanned += page.scanned;
      bytes += part.size;
      setProgress(`${count(exported, "record")} of ${number(scanned)} scanned, ${size(bytes)}`);
    }
    download(new Blob(parts, { type: "application/x-ndjson" }), fileName);
    return `Exported ${count(exported, "record")}.${page?.done ? "" : " The export stopped at its limit."}`;
  }
  const options = {
    ...consumeOptions(forward),
    "max-messages": limit || undefined,
    output: "json",
  };
  const command =
    selection.filter === undefined
      ? `${ottla("consume", [name], options)} > ${quote(fileName)}`
      : undefined;
  return (
    <ActionDialog title="Export records" action="Download" command={command} run={run}>
      <p class="soft">
        Downloads the records of{" "}
        {selection.partition === undefined ? "all partitions" : `partition ${selection.partition}`}
        {selection.filter !== undefined && " that match the filter"}, oldest first
        {forward.at !== undefined && ` from ${forward.at}`}, as one JSON object per line.
      </p>
      <TextField
        label="Most records"
        required
        min={1}
        value={limit}
        onChange={setLimit}
        hint={
          progress || `The file ends at ${size(MAX_FILE_BYTES)}. The command has no such limit.`
        }
      />
    </ActionDialog>
  );
}

function download(content: Blob, fileName: string): void {
  const link = Object.assign(document.createElement("a"), {
    href: URL.createObjectURL(content),
    download: fileName,
  });
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

export function Import({
  topic: { name },
  onWritten,
}: {
  topic: Topic;
  onWritten: () => void;
}): VNode {
  const id = useId();
  const [file, setFile] = useState<File>();
  const [input, setInput] = useState<ImportOptions["input"]>("json");
  const [keepPartitions, setKeepPartitions] = useState(false);
  const [progress, setProgress] = useState("");
  const closed = useClosed();
  async function run(): Promise<string> {
    const lines = parseDump(await textOf(file as File), { input, keepPartitions });
    let written = 0;
    try {
      for (const batch of batchesOf(lines)) {
        if (closed.aborted) break;
        const records = batch.map(({ record }) => record);
        const { results, failed } = await send<ProduceResponse>(
          "POST",
          path`/topics/${name}/records`,
          records,
        ).catch((error: Error) => {
          throw new Error(
            `The request that starts at line ${batch[0]?.line} failed: ${error.message}`,
          );
        });
        written += batch.length - failed;
        for (const [index, result] of results.entries()) {
          if ("error" in result)
            throw new Error(
              `${count(failed, "line")} up to line ${batch.at(-1)?.line} failed. The first is line ${batch[index]?.line}: ${result.error.message}`,
            );
        }
        setProgress(`${number(written)} of ${count(lines.length, "record")} written`);
      }
    } catch (error) {
      throw new Error(
        `The import stopped after ${count(written, "record")}. ${(error as Error).message}`,
      );
    } finally {
      onWritten();
    }
    return `Imported ${count(written, "record")}.`;
  }
  const json = input === "json";
  const command = ottla("produce", [name, file?.name ?? "FILE"], {
    input: json && "json",
    "keep-partitions": json && keepPartitions,
  });
  return (
    <ActionDialog
      title="Import records"
      action="Import"
      disabled={file === undefined}
      command={command}
      run={run}
    >
      <Field id={id} label="File" hint={progress || `UTF-8, up to ${size(MAX_FILE_BYTES)}.`}>
        <input
          id={id}
          class="file"
          type="file"
          onChange={(event) => setFile(event.currentTarget.files?.[0])}
        />
      </Field>
      <Select
        label="Each line is"
        options={INPUTS}
        value={input}
        onChange={setInput}
        hint={
          json ? "Records keep their timestamps, so retention soon deletes old ones." : undefined
        }
      />
      {json && (
        <Checkbox
          label="Keep each record's partition"
          value={keepPartitions}
          onChange={setKeepPartitions}
        />
      )}
    </ActionDialog>
  );
}

async function textOf(file: File): Promise<string> {
  if (file.size > MAX_FILE_BYTES) {
    throw new Error(
      `The file has ${size(file.size)}, and the limit is ${size(MAX_FILE_BYTES)}. Use the command instead.`,
    );
  }
  const bytes = await file.arrayBuffer();
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(bytes);
  } catch {
    throw new Error("The file is not UTF-8. Use the command instead.");
  }
}

function* batchesOf(lines: readonly ImportedLine[]): Generator<readonly ImportedLine[]> {
  let batch: ImportedLine[] = [];
  let length = 0;
  for (const line of lines) {
    batch.push(line);
    length += JSON.stringify(line.record).length;
    if (batch.length < BATCH_COUNT && length < BATCH_LENGTH) continue;
    yield batch;
    [batch, length] = [[], 0];
  }
  if (batch.length > 0) yield batch;
}

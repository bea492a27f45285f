/** Import from a file. Closing the dialog stops it. */
import type { VNode } from "preact";
import { useId, useState } from "preact/hooks";
import { path, send } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import type { ProduceResponse, Topic } from "../../lib/contract.ts";
import { count, number, size } from "../../lib/format.ts";
import { ActionDialog } from "../../ui/dialog.tsx";
import { Checkbox, Field, Select } from "../../ui/fields.tsx";
import { type ImportedLine, type ImportOptions, parseDump } from "./dump.ts";

import { MAX_FILE_BYTES, useClosed } from "./transfer.ts";

const BATCH_COUNT = 1000;
const BATCH_LENGTH = 512 * 1024;
const INPUTS = [
  ["json", "A record, as exported"],
  ["lines", "The value of a record"],
] as const;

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

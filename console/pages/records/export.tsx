/** Export to an NDJSON file. Closing the dialog stops it. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import {
  addUnchecked,
  describeHeldBack,
  describeUnchecked,
  type Unchecked,
} from "../../../src/core/record/search-notes.ts";
import { get, path } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import { quote } from "../../lib/command-line.ts";
import type { RecordPage, Topic } from "../../lib/contract.ts";
import { count, number, printable, size } from "../../lib/format.ts";
import { done, nothingToDo, partlyDone, type Result } from "../../lib/results.ts";
import type { Query } from "../../lib/router.ts";
import { ActionDialog } from "../../ui/dialog.tsx";
import { TextField } from "../../ui/fields.tsx";
import { dumpLine } from "./dump.ts";
import { consumeOptions, readsContent, type Selection, scopeOf, startOf } from "./selection.ts";
import { MAX_FILE_BYTES, useClosed } from "./transfer.ts";

const PAGE_COUNT = 5000;

export function Export({
  topic: { name },
  selection,
}: {
  topic: Topic;
  selection: Selection;
}): VNode {
  const [limit, setLimit] = useState("");
  const [progress, setProgress] = useState("");
  const closed = useClosed();
  // A file is in log order, so that importing it keeps the order of each key.
  const forward: Selection = {
    ...selection,
    live: false,
    from: selection.from === "newest" ? "oldest" : selection.from,
  };
  const fileName = `${name}.ndjson`;
  async function run(): Promise<Result> {
    try {
      return await save();
    } catch (error) {
      if (closed.aborted) return nothingToDo("The export was cancelled, and saved no file.");
      throw error;
    }
  }
  async function save(): Promise<Result> {
    const mostCount = Number(limit) || Infinity;
    const file = new DumpFile();
    let scanned = 0;
    let unchecked: Unchecked | null = null;
    let page: RecordPage | undefined;
    while (!page?.done && file.count < mostCount && !file.isFull) {
      const position: Query = page ? { cursor: page.cursor } : startOf(forward);
      const query: Query = {
        ...scopeOf(forward),
        ...position,
        // The file holds the stored bytes, so only a search needs the decoded ones.
        decode: String(readsContent(forward)),
        allowGaps: "true",
        limit: Math.min(PAGE_COUNT, mostCount - file.count),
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
      file.add(page.records.map((record) => dumpLine(name, record)));
      scanned += page.scanned;
      unchecked = addUnchecked(unchecked, page.unchecked ?? null);
      setProgress(
        `${count(file.count, "record")} of ${number(scanned)} scanned, ${size(file.bytes)}`,
      );
    }
    const { heldBack = [], remaining = 0 } = page ?? {};
    const omissions = [
      file.isFull &&
        `The rest does not fit into a file of ${size(MAX_FILE_BYTES)}. The command exports all records.`,
      !file.isFull &&
        !page?.done &&
        `The export stopped at its limit, with up to ${count(remaining, "record")} left.`,
      heldBack.length > 0 && describeHeldBack(heldBack),
      unchecked !== null && describeUnchecked(unchecked),
    ].filter((text) => text !== false);
    const saved =
      file.count === 0
        ? "Found no records, and saved no file."
        : `Exported ${count(file.count, "record")}.`;
    if (file.count > 0) download(file.blob(), fileName);
    if (omissions.length > 0) return partlyDone([saved, ...omissions].join(" "));
    return file.count === 0 ? nothingToDo(saved) : done(saved);
  }
  const options = {
    ...consumeOptions(forward),
    "max-messages": limit || undefined,
    output: "json",
  };
  const command = `${ottla("consume", [name], options)} > ${quote(fileName)}`;
  return (
    <ActionDialog title="Export records" action="Download" command={command} run={run}>
      <p class="soft">
        Downloads the records of{" "}
        {selection.partition === undefined ? "all partitions" : `partition ${selection.partition}`}
        {selection.key !== undefined && ` with the key ${printable(selection.key)}`}
        {selection.filter !== undefined && " that match the filter"}, oldest first
        {forward.at !== undefined && ` from ${forward.at}`}
        {forward.until !== undefined && ` until ${forward.until}`}, as one JSON object per line.
      </p>
      <TextField
        label="Most records"
        placeholder="All"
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

/** Takes whole lines for as long as Import would accept the file. */
class DumpFile {
  readonly #parts: Blob[] = [];
  count = 0;
  bytes = 0;
  /** Whether a line was left out. */
  isFull = false;

  add(lines: readonly string[]): void {
    const encoder = new TextEncoder();
    const taken: BlobPart[] = [];
    for (const line of lines) {
      const encoded = encoder.encode(`${line}\n`);
      this.isFull ||= this.bytes + encoded.length > MAX_FILE_BYTES;
      if (this.isFull) break;
      taken.push(encoded);
      this.bytes += encoded.length;
    }
    this.count += taken.length;
    this.#parts.push(new Blob(taken));
  }

  blob(): Blob {
    return new Blob(this.#parts, { type: "application/x-ndjson" });
  }
}

function download(content: Blob, fileName: string): void {
  const link = Object.assign(document.createElement("a"), {
    href: URL.createObjectURL(content),
    download: fileName,
  });
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

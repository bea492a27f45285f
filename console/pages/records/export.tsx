/** Export to an NDJSON file. Closing the dialog stops it. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { get, path } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import { quote } from "../../lib/command-line.ts";
import type { RecordPage, Topic } from "../../lib/contract.ts";
import { count, number, size } from "../../lib/format.ts";
import type { Query } from "../../lib/router.ts";
import { ActionDialog } from "../../ui/dialog.tsx";
import { TextField } from "../../ui/fields.tsx";
import { dumpLine } from "./dump.ts";
import { consumeOptions, type Selection, scopeOf, startOf } from "./selection.ts";

import { MAX_FILE_BYTES, useClosed } from "./transfer.ts";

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

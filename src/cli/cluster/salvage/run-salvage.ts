/** Runs `ottla cluster salvage` and prints its result. */
import { openObjectStore } from "../../../adapters/object-store/open-object-store.ts";
import { ClusterClient } from "../../../client/cluster/cluster-client.ts";
import { EXIT } from "../../../main/exit-codes.ts";
import { type ClusterOptions, type OutputOptions, withAdmin } from "../../common.ts";
import { SavedRecords } from "../../mirror/removed-records.ts";
import { formatTable, note, writeJson, writeLine } from "../../output.ts";
import { type SalvagedTopic, salvage } from "./unserved-records.ts";

export interface SalvageOptions extends ClusterOptions, OutputOptions {
  readonly topic?: string;
  readonly saveTo: string;
}

export async function runSalvage(url: string, options: SalvageOptions): Promise<void> {
  const store = await openObjectStore(url, { field: "the URL" });
  const cluster = new ClusterClient({
    bootstrapServers: options.bootstrapServer,
    ...options.security,
    requestTimeoutMs: options.timeoutMs,
  });
  const saved = new SavedRecords(cluster, options.saveTo);
  const topics = await withAdmin(options, (admin) =>
    salvage({ admin, cluster, store, write: saved.write.bind(saved) }, options.topic),
  ).finally(() => cluster.close());
  await saved.sync();
  saved.tell();
  if (options.output === "json") await writeJson({ topics, savedTo: saved.directory });
  else if (topics.length === 0) note("The store has no notes, so it keeps no such records.");
  else await writeLine(formatTopics(topics));
  for (const { damage, name, notes, savedAs } of topics) {
    if (name !== savedAs)
      note(
        `warning: the cluster shows no topic with the id ${savedAs}, so all its records are saved`,
      );
    if (notes.some(({ mayBeOfClone }) => mayBeOfClone))
      note(`warning: a clone may have written the records of ${savedAs}`);
    for (const message of damage) note(`error: ${message}`);
    if (damage.length > 0) process.exitCode = EXIT.RECORDS_FAILED;
  }
}

function formatTopics(topics: readonly SalvagedTopic[]): string {
  const counts = topics.map(({ committedCount, name, savedAs, undecidedCount }) => [
    name ?? "-",
    committedCount,
    undecidedCount,
    committedCount + undecidedCount > 0 ? `${savedAs}.jsonl` : "-",
  ]);
  const notes = topics.flatMap(({ name, notes }) =>
    notes.map(({ key, reason }) => [name ?? "-", key, reason]),
  );
  return [
    formatTable(["TOPIC", "COMMITTED", "UNDECIDED", "FILE"], counts),
    formatTable(["TOPIC", "NOTE", "REASON"], notes),
  ].join("\n\n");
}

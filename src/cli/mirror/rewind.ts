/** Runs `ottla mirror rewind`. */

import { EXIT } from "../../main/exit-codes.ts";
import { SHARED_TOPICS } from "../../mirror/core/options.ts";
import { rewind } from "../../mirror/cuts/rewind.ts";
import { count, formatTable, note, styledIf, writeJson, writeLine } from "../output.ts";
import { withClusters } from "./connect.ts";
import { ownGroups } from "./groups.ts";
import { copyOptionsOf, type MirrorOptions } from "./options.ts";
import { SavedRecords } from "./removed-records.ts";

export async function runRewind(given: MirrorOptions): Promise<void> {
  const { output, saveTo, timeoutMs } = given;
  const { savedTo, topics } = await withClusters(given, async (context, cluster) => {
    const removed = new SavedRecords(cluster, saveTo);
    try {
      const topics = await rewind({
        ...context,
        ownGroups: () => ownGroups(cluster),
        options: copyOptionsOf(given),
        removed,
        timeoutMs,
      });
      return { topics, savedTo: removed.directory };
    } finally {
      removed.tell();
    }
  });
  const left = topics.filter(({ result }) => result !== "rewound");
  if (output === "json") await writeJson({ topics, savedTo });
  else {
    const rows = topics.map(({ name, result, savedCount }) => [
      name,
      savedCount,
      styledIf(result !== "rewound", "bad", result),
    ]);
    if (rows.length > 0) await writeLine(formatTable(["TOPIC", "SAVED RECORDS", "RESULT"], rows));
    await writeLine(
      `rewound ${count(topics.length - left.length, "topic")}; start the copier with \`ottla mirror run\``,
    );
  }
  if (left.length === 0) return;
  for (const { name, reason } of left) note(`error: topic ${name}: ${reason}`);
  const names = left.filter(({ result }) => result === "needs-copy").map(({ name }) => name);
  if (names.length > 0)
    note(
      `The records that the source lacks are saved. For a new copy, run this on the old primary: \`ottla topic delete ${names.join(" ")}${names.some((name) => SHARED_TOPICS.has(name)) ? " --internal" : ""}\``,
    );
  process.exitCode = EXIT.RECORDS_FAILED;
}

/** `ottla mirror verify`: prints the progress and the results. */
import type { ClusterClient } from "../../client/cluster/cluster-client.ts";
import type { DescribedMirror } from "../../core/metadata/mirrors.ts";
import { EXIT } from "../../main/exit-codes.ts";
import type { MirrorContext } from "../../mirror/context.ts";
import { isSelected, requireNamed } from "../../mirror/core/options.ts";
import { type TopicVerdict, verifyTopic } from "../../mirror/verify/verify.ts";
import {
  type Cell,
  count,
  formatTable,
  note,
  type OutputFormat,
  printable,
  styledIf,
  writeJson,
  writeLine,
} from "../output.ts";
import { withClusters } from "./connect.ts";
import { type MirrorOptions, selectionOf } from "./options.ts";
import { targetSide } from "./verify-target.ts";

const PROGRESS_MS = 2_000;
/** For each topic. Under load, every partition has some lag. */
const OMISSIONS_COUNT = 5;

export async function runVerify(options: MirrorOptions): Promise<void> {
  const selection = selectionOf(options);
  const isEqual = await withClusters(options, async (context, cluster) => {
    const { mirrors } = await context.target.ask("describe-mirrors", {});
    const selected = mirrors.filter(({ name, source }) => source && isSelected(selection, name));
    requireNamed(options.topics === undefined ? [] : selection.names, selected, "mirror");
    return await printVerification(context, cluster, selected, options);
  });
  if (!isEqual) process.exitCode = EXIT.RECORDS_FAILED;
}

/** Resolves true if every topic could be compared, and none differs. `rateLimit` is in bytes a second. */
export async function printVerification(
  context: MirrorContext,
  cluster: ClusterClient,
  mirrors: readonly DescribedMirror[],
  { output, rateLimit }: { readonly output: OutputFormat; readonly rateLimit?: number | undefined },
): Promise<boolean> {
  const verdicts: TopicVerdict[] = [];
  let shownMs = cluster.nowMs();
  for (const [at, mirror] of mirrors.entries()) {
    const onProgress = (done: number, total: number): void => {
      if (cluster.nowMs() < shownMs + PROGRESS_MS) return;
      shownMs = cluster.nowMs();
      note(
        `comparing ${mirror.name} (topic ${at + 1} of ${mirrors.length}): ${done} of ${count(total, "offset")}`,
      );
    };
    const verdict = await verifyTopic(context, mirror, targetSide(cluster, mirror), {
      rateLimit,
      onProgress,
    });
    verdicts.push(verdict);
    if (output === "json") await writeJson(verdict);
  }
  if (output !== "json") {
    await writeLine(
      formatTable(["TOPIC", "PARTITIONS", "EQUAL RECORDS", "RESULT"], verdicts.map(rowOf)),
    );
    const details = [...verdicts.flatMap(omissionsOf), ...verdicts.flatMap(faultsOf)];
    if (details.length > 0)
      await writeLine(`\n${details.map((line) => printable(line)).join("\n")}`);
  }
  return verdicts.every(({ result }) => result === "equal");
}

function rowOf({ partitions, result, topic }: TopicVerdict): Cell[] {
  const records = partitions.reduce((sum, { equalRecords }) => sum + equalRecords, 0);
  const isPartial =
    result === "equal" && partitions.some(({ notCompared }) => notCompared.length > 0);
  return [
    topic,
    partitions.length,
    records,
    styledIf(result !== "equal", "bad", isPartial ? "equal where compared" : result),
  ];
}

function omissionsOf({ partitions, topic }: TopicVerdict): string[] {
  const lines = partitions
    .filter(({ notCompared }) => notCompared.length > 0)
    .map(
      ({ notCompared, partition }) =>
        `${topic}-${partition}: not compared: ${notCompared.join(", ")}`,
    );
  const more = lines.splice(OMISSIONS_COUNT).length;
  if (more > 0)
    lines.push(
      `${topic}: not compared: parts of ${count(more, "more partition")}, which --output json lists`,
    );
  return lines;
}

function faultsOf({ error, partitions, topic }: TopicVerdict): string[] {
  if (error !== null) return [`${topic} could not be compared: ${error}`];
  return partitions.flatMap(({ difference, partition }) =>
    difference === null
      ? []
      : [`${topic}-${partition} differs at offset ${difference.offset}: ${difference.reason}`],
  );
}

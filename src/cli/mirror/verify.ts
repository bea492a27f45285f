/** `ottla mirror verify`: prints the progress and the results. */

import type { ClusterClient } from "../../client/cluster/cluster-client.ts";
import type { DescribedMirror } from "../../core/metadata/mirrors.ts";
import { listUncopied, type Uncopied } from "../../core/model/uncopied.ts";
import { EXIT } from "../../main/exit-codes.ts";
import type { MirrorContext } from "../../mirror/context.ts";
import { isSelected, needsMirror, requireNamed } from "../../mirror/core/options.ts";
import { leftOnSource } from "../../mirror/growth.ts";
import { type TopicVerdict, verifyTopic } from "../../mirror/verify/verify.ts";
import {
  type Cell,
  count,
  formatTable,
  note,
  printable,
  styledIf,
  writeJson,
  writeLine,
} from "../output.ts";
import { withClusters } from "./connect.ts";
import { type MirrorOptions, selectionOf } from "./options.ts";
import { formatUncopied, selectedUncopied, topicOf } from "./uncopied.ts";
import { targetSide } from "./verify-target.ts";

const PROGRESS_MS = 2_000;
/** For each topic. Under load, every partition has some lag. */
const OMISSIONS_COUNT = 5;

/** Something that is not being copied. `topic` is empty for other kinds. */
interface Failure {
  readonly topic: string;
  readonly error: string;
  readonly uncopied?: Uncopied;
}

export async function runVerify(options: MirrorOptions): Promise<void> {
  const selection = selectionOf(options);
  const isEqual = await withClusters(options, async (context, cluster) => {
    const here = await context.target.ask("describe-mirrors", {});
    const { clusterId, topics } = await context.source.describe();
    const selected = here.mirrors.filter(
      ({ name, source }) => source && isSelected(selection, name),
    );
    const uncopied = selectedUncopied(listUncopied(here), selection).filter(
      ({ sourceClusterId }) => sourceClusterId === clusterId,
    );
    const known = new Set([...selected.map(({ name }) => name), ...uncopied.map(topicOf)]);
    // Without --topics, only the copiers know which topics are wanted.
    const unreported =
      options.topics === undefined
        ? []
        : topics.filter((one) => needsMirror(selection, one) && !known.has(one.name));
    requireNamed(
      options.topics === undefined ? [] : selection.names,
      [...selected, ...uncopied.filter(topicOf)],
      "mirror",
    );
    const sources = new Map(topics.map((one) => [one.topicId, one]));
    const pairs = selected.map((mirror) => ({
      mirror,
      name: mirror.name,
      source: sources.get(mirror.source!.topicId),
    }));
    // A topic that has moved may be gone from its source.
    const gone = pairs
      .filter(
        ({ mirror, source }) =>
          mirror.state === "promoted" && mirror.source?.clusterId === clusterId && !source,
      )
      .map(({ name }) => name);
    if (gone.length > 0)
      note(
        `not compared, because the source no longer shows these promoted topics: ${gone.join(", ")}`,
      );
    const listed = new Set(uncopied.map(topicOf));
    const left = await leftOnSource(
      context.source,
      pairs.filter(({ name }) => !listed.has(name)),
    );
    const failures = [
      ...left.map(({ name, reason }) => ({ topic: name, error: `topic ${name}: ${reason}` })),
      ...uncopied.map((one) => ({
        topic: topicOf(one) ?? "",
        error: formatUncopied(one),
        uncopied: one,
      })),
      ...unreported.map(({ name }) => ({
        topic: name,
        error: `topic ${name}: never copied: no copier reports on it; mirror it with \`ottla mirror run\`, or leave it out with --exclude`,
      })),
    ];
    return await printVerification(
      context,
      cluster,
      selected.filter(({ name }) => !gone.includes(name)),
      { ...options, failures },
    );
  });
  if (!isEqual) process.exitCode = EXIT.RECORDS_FAILED;
}

/** Resolves true if everything is being copied, could be compared, and is equal. */
async function printVerification(
  context: MirrorContext,
  cluster: ClusterClient,
  mirrors: readonly DescribedMirror[],
  { failures, output, rateLimit }: MirrorOptions & { readonly failures: readonly Failure[] },
): Promise<boolean> {
  const verdicts: TopicVerdict[] = [];
  const byTopic = new Map(failures.map((one) => [one.topic, one]));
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
    if (output === "json")
      await writeJson({ ...verdict, uncopied: byTopic.get(mirror.name)?.uncopied });
  }
  const compared = new Set(mirrors.map(({ name }) => name));
  const others = failures
    .filter(({ topic }) => !compared.has(topic))
    .map((one): TopicVerdict => ({ result: "failed", partitions: [], ...one }));
  if (output === "json") for (const other of others) await writeJson(other);
  else {
    const rows = [...verdicts, ...others.filter(({ topic }) => topic !== "")].map((one) =>
      rowOf(one, byTopic.has(one.topic)),
    );
    await writeLine(formatTable(["TOPIC", "PARTITIONS", "EQUAL RECORDS", "RESULT"], rows));
    const details = [
      ...verdicts.flatMap(omissionsOf),
      ...verdicts.flatMap(faultsOf),
      ...failures.map(({ error }) => error),
    ];
    if (details.length > 0)
      await writeLine(`\n${details.map((line) => printable(line)).join("\n")}`);
  }
  return failures.length === 0 && verdicts.every(({ result }) => result === "equal");
}

function rowOf({ partitions, result, topic }: TopicVerdict, isUncopied: boolean): Cell[] {
  const records = partitions.reduce((sum, { equalRecords }) => sum + equalRecords, 0);
  const isPartial =
    result === "equal" && partitions.some(({ notCompared }) => notCompared.length > 0);
  const text = isPartial ? "equal where compared" : result;
  return [
    topic,
    partitions.length,
    records,
    styledIf(
      isUncopied || result !== "equal",
      "bad",
      isUncopied ? `${text}, not being copied` : text,
    ),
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

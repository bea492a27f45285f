/** `ottla mirror promote --dry-run`: the checks of a promotion, while the applications still run. */
import { toOttlaError } from "../core/model/errors.ts";
import { checkReadable } from "./checks.ts";
import type { MirrorContext } from "./context.ts";
import { explainStop, followRequest } from "./core/plan.ts";
import { lagLimitMs } from "./core/settings.ts";
import { isFirstCopy } from "./core/topic-copy.ts";
import { remainingAfter } from "./failover.ts";
import { type PromoteOptions, planPromotion, watchWriters } from "./promote.ts";
import { mirrorLogs, partitionsOf, sourceOffsets } from "./requests.ts";
import { nameOf } from "./source/core/responses.ts";
import { faultsOf, follow, type PlannedTopic, survey } from "./survey.ts";

export interface Rehearsal {
  /** The topics that would be promoted, and the offsets that are left to copy. */
  readonly topics: { readonly name: string; readonly lag: number }[];
  readonly counts: Map<string, number>;
  /** What would refuse the promotion even after the applications have stopped. */
  readonly faults: string[];
  /** What ends when the applications stop. */
  readonly running: string[];
  readonly warnings: string[];
  readonly remaining: readonly string[];
}

/** Changes nothing, and goes on after a fault, so that one run shows them all. */
export async function rehearse(context: MirrorContext, given: PromoteOptions): Promise<Rehearsal> {
  const { ports, source, target } = context;
  const { faults, here, open, options, warnings } = await planPromotion(context, given);
  const remaining = remainingAfter(open, here.mirrors);
  const found: Rehearsal = {
    topics: [],
    counts: new Map(),
    faults,
    running: [],
    warnings,
    remaining,
  };
  const attempt = (subject: string, check: () => Promise<unknown>) =>
    check().catch((thrown) => faults.push(`${subject}: ${toOttlaError(thrown).message}`));
  const names = open.map(({ name }) => name);
  const watch = () => ports.timers.sleep(options.quietMs);
  await Promise.all([
    attempt("the source", () => source.confirmBrokers()),
    // This proves the right to write.
    attempt("this cluster", () => target.ask("follow-topics", { topics: [], validateOnly: true })),
    attempt("the mirrors", () => checkRest(context, options, open, here.nowMs, found)),
    attempt("the producers", async () => {
      const { stillGrowing, transactions } = await watchWriters(source, open);
      await watch();
      found.running.push(...(await stillGrowing()), ...transactions);
    }),
    ...options.companions.map((companion) =>
      attempt(`${companion.noun}s`, async () => {
        // This keeps the counts in the companions' order.
        found.counts.set(companion.noun, 0);
        const inputs = [...((await companion.begin?.(names))?.keys() ?? [])];
        if (inputs.length > 0) {
          const { topics } = await survey(
            context,
            { ...options, names: inputs, matches: (name) => inputs.includes(name) },
            here,
          );
          faults.push(...faultsOf(topics));
          const copied = topics.filter(({ step }) => step.action === "continue");
          await checkRest(context, options, copied, here.nowMs, { ...found, topics: [] });
        }
        await watch();
        const result = await companion.check(names);
        found.counts.set(companion.noun, result.count);
        warnings.push(...result.warnings.filter((text) => !result.obstacles?.includes(text)));
        (options.force ? warnings : faults).push(...(result.obstacles ?? []));
        found.running.push(...((await companion.obstacles?.(names)) ?? []));
      }),
    ),
  ]);
  return found;
}

/** Finds what would stop the copy of the remaining records, which no copier may have tried yet. */
async function checkRest(
  context: MirrorContext,
  options: PromoteOptions,
  topics: readonly PlannedTopic[],
  nowMs: number,
  found: Rehearsal,
): Promise<void> {
  const { source } = context;
  const sources = topics.map((topic) => topic.source!);
  const partitions = partitionsOf(sources);
  // In this order, a copy that advances meanwhile stays within the source's range.
  const listed = await source.listOffsets(partitions, "start");
  const logs = await mirrorLogs(
    context,
    topics.map(({ mirror }) => mirror!),
    options.timeoutMs,
  );
  const ends = await sourceOffsets(source, sources, "end");
  const starts = new Map(
    listed.map((one, at) => [nameOf(partitions[at]!), "offset" in one ? one.offset : 0]),
  );
  const requests = topics.flatMap((topic) => followRequest(topic, options, false) ?? []);
  const refusals = await follow(context, requests, { validateOnly: true });
  const startAt = new Map<string, number>();
  const overlapping: { topic: string; partition: number; epoch: number; endOffset: number }[] = [];
  const refuseTruncated = (topic: string, partition: number, offset: number): void => {
    const reason = `the source truncated partition ${partition} at offset ${offset}`;
    refusals.set(topic, explainStop({ cause: "truncated", reason }));
  };
  for (const mirror of topics.map((topic) => topic.mirror!)) {
    const { caughtUpMs, name, problem, settings, sinceMs } = mirror;
    const warn = (text: string) => found.warnings.push(`topic ${name}: ${text}`);
    if (!logs.has(name)) {
      refusals.set(name, "one of its partitions has no working leader here");
      continue;
    }
    let lag = 0;
    for (const [partition, sourceEnd] of ends.get(name)!.entries()) {
      const {
        endOffset = 0,
        lastEpoch: epoch = -1,
        startOffset = 0,
      } = logs.get(name)![partition] ?? {};
      const sourceStart = starts.get(nameOf({ topic: name, partition }))!;
      lag += Math.max(0, sourceEnd - Math.max(endOffset, sourceStart));
      if (endOffset > sourceEnd) refuseTruncated(name, partition, sourceEnd);
      else startAt.set(`${name}:${partition}`, endOffset);
      if (endOffset > Math.max(sourceStart, startOffset))
        overlapping.push({ topic: name, partition, epoch, endOffset });
      if (sourceStart <= endOffset || (endOffset === 0 && caughtUpMs === null)) continue;
      const reason = `the source deleted offsets ${endOffset} to ${sourceStart - 1} of partition ${partition} before they were copied`;
      if (isFirstCopy(mirror) || options.skipsDeleted(name))
        warn(`${reason}, and the copy skips them`);
      else refusals.set(name, explainStop({ cause: "records-deleted", reason }));
    }
    found.topics.push({ name, lag });
    if (problem !== null) warn(`the copier last reported: ${problem}`);
    if (lag === 0) continue;
    if (caughtUpMs === null)
      warn("its first copy has not ended; wait for that, and repeat the dry run");
    if (nowMs - (caughtUpMs ?? sinceMs) > lagLimitMs(name, settings))
      warn(
        "it is more than delete.retention.ms behind, and stops if the source has compacted the rest; let the copier catch up first",
      );
  }
  for (const [at, end] of (await source.epochEnds(overlapping)).entries()) {
    const { endOffset, partition, topic } = overlapping[at]!;
    if ("error" in end) refusals.set(topic, end.error.message);
    else if (end.endOffset >= 0 && end.endOffset < endOffset)
      refuseTruncated(topic, partition, end.endOffset);
  }
  const unreadable = await checkReadable(source, sources, { ...options, startAt });
  for (const [name, reason] of [...refusals, ...unreadable])
    found.faults.push(`topic ${name}: ${reason}`);
}

/** Compares mirrors with their sources: decides which offsets both sides have, and reports the rest. */
import { count } from "../../core/base/text.ts";
import type { DescribedMirror } from "../../core/metadata/mirrors.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { Offset, PartitionIndex } from "../../core/model/ids.ts";
import { Semaphore } from "../../server/concurrency/semaphore.ts";
import type { MirrorContext } from "../context.ts";
import type { SourceTopic } from "../source/source.ts";
import { Comparison, type ComparisonOptions, type Difference } from "./comparison.ts";
import type { Bounds, Side } from "./side.ts";
import { sourceSide } from "./source-side.ts";

export interface PartitionVerdict {
  readonly partition: PartitionIndex;
  readonly fromOffset: Offset;
  /** Exclusive. */
  readonly toOffset: Offset;
  readonly equalRecords: number;
  /** The first one. */
  readonly difference: Difference | null;
  readonly notCompared: readonly string[];
}

export interface TopicVerdict {
  readonly topic: string;
  readonly result: "equal" | "different" | "failed";
  readonly error: string | null;
  readonly partitions: readonly PartitionVerdict[];
}

export interface VerifyOptions {
  /** Bytes a second, from each side. */
  readonly rateLimit?: number | undefined;
  /** Called after each read, with numbers of offsets. */
  readonly onProgress: (done: number, total: number) => void;
}

type Context = Pick<MirrorContext, "ports" | "source">;

const PARALLEL_COUNT = 4;
const SUSPECTS_COUNT = 500_000;
const NO_RECORDS: Bounds = { start: 0, stable: 0, end: 0 };

export async function verifyTopic(
  context: Context,
  mark: DescribedMirror,
  mirror: Side,
  options: VerifyOptions,
): Promise<TopicVerdict> {
  const { name: topic } = mark;
  try {
    const partitions = await comparePartitions(context, mark, mirror, options);
    const result = partitions.some(({ difference }) => difference) ? "different" : "equal";
    return { topic, result, error: null, partitions };
  } catch (thrown) {
    if (!(thrown instanceof OttlaError) || thrown.code === "NO_BROKER_REACHABLE") throw thrown;
    return { topic, result: "failed", error: thrown.message, partitions: [] };
  }
}

async function comparePartitions(
  context: Context,
  mark: DescribedMirror,
  mirror: Side,
  { onProgress, rateLimit = Infinity }: VerifyOptions,
): Promise<PartitionVerdict[]> {
  const { clock, codecs, timers } = context.ports;
  const original = await findOriginal(context, mark);
  const isCompacted = await isEitherCompacted(context, mark);
  const source = sourceSide(context, original, isCompacted);
  // The mirror is asked first, so that it cannot be ahead of an intact source.
  const copies = await mirror.bounds([...Array(mark.partitionsCount).keys()]);
  const originals = await source.bounds([...original.partitions.keys()]);
  const plans = Array.from({ length: Math.max(copies.length, originals.length) }, (_, at) =>
    planOf(
      originals[at] ?? NO_RECORDS,
      copies[at] ?? NO_RECORDS,
      mark.endOffsets && (mark.endOffsets[at] ?? 0),
    ),
  );
  const total = plans.reduce((sum, { range }) => sum + range[1] - range[0], 0);
  const running = new Map<Comparison, Offset>();
  let done = 0;
  let failure: unknown;
  const metered = (side: Side): Side => {
    let paidUntilMs = 0;
    const read: Side["read"] = async (partition, offset) => {
      if (failure !== undefined) throw failure;
      const startedMs = clock.monotonicMs();
      const page = await side.read(partition, offset);
      const sizeBytes = page.batches.reduce((sum, { bytes }) => sum + bytes.length, 0);
      paidUntilMs = Math.max(paidUntilMs, startedMs) + (1_000 * sizeBytes) / rateLimit;
      const waitMs = paidUntilMs - clock.monotonicMs();
      if (waitMs > 0) await timers.sleep(Math.ceil(waitMs));
      onProgress(
        [...running].reduce((sum, [each, from]) => sum + each.offset - from, done),
        total,
      );
      return page;
    };
    return { ...side, read };
  };
  const hasForked = mark.state === "promoted" || mark.state === "demoted";
  const shared = {
    codecs,
    source: metered(source),
    mirror: metered(mirror),
    isCompacted,
    hasForked,
    suspectsCountMax: SUSPECTS_COUNT,
  };
  const compare = async (plan: Plan, partition: PartitionIndex): Promise<PartitionVerdict> => {
    const { range } = plan;
    const comparison = new Comparison({ ...shared, partition, range });
    running.set(comparison, range[0]);
    const difference = await comparison.run().catch((thrown: unknown) => {
      failure ??= thrown;
      throw failure;
    });
    running.delete(comparison);
    done += range[1] - range[0];
    return {
      partition,
      fromOffset: range[0],
      toOffset: comparison.offset,
      equalRecords: comparison.recordsCount,
      difference: difference ?? plan.surplus,
      notCompared: [...plan.notCompared, ...omissionsOf(comparison)],
    };
  };
  const turns = new Semaphore(PARALLEL_COUNT);
  return await Promise.all(plans.map((plan, at) => turns.run(() => compare(plan, at))));
}

async function findOriginal({ source }: Context, mark: DescribedMirror): Promise<SourceTopic> {
  const { clusterId, errors, topics } = await source.describe([mark.name]);
  const refusal = (message: string): OttlaError => new OttlaError("INVALID_REQUEST", message);
  const [found] = topics;
  if (mark.source !== null && mark.source.clusterId !== clusterId) {
    throw refusal(
      `the topic mirrors cluster ${mark.source.clusterId}, but --source is cluster ${clusterId}`,
    );
  }
  if (found === undefined)
    throw refusal(errors.get(mark.name)?.message ?? "the source has no such topic");
  if (found.topicId === mark.topicId) throw refusal("--source is the same cluster as the target");
  if (mark.source !== null && mark.source.topicId !== found.topicId) {
    throw refusal("the source's topic was deleted and created again");
  }
  if (mark.state === "promoted" && mark.endOffsets === null) {
    throw refusal(
      "the end of the copied records is not recorded; run the promote or failover command again",
    );
  }
  return found;
}

async function isEitherCompacted({ source }: Context, mark: DescribedMirror): Promise<boolean> {
  const key = "cleanup.policy";
  if (mark.settings[key]?.includes("compact") || mark.overridden.includes(key)) return true;
  const [found] = await source.describeSettings([mark.name]);
  if (found !== undefined && "error" in found)
    throw new OttlaError(found.error.code, found.error.message);
  return found?.settings.get(key)?.value.includes("compact") === true;
}

interface Plan extends Pick<ComparisonOptions, "range">, Pick<PartitionVerdict, "notCompared"> {
  readonly surplus: Difference | null;
}

function planOf(source: Bounds, mirror: Bounds, promotedAt: Offset | null): Plan {
  const copiedEnd = promotedAt ?? mirror.end;
  const sharedEnd = Math.min(source.end, copiedEnd);
  const from = Math.min(Math.max(source.start, mirror.start), sharedEnd);
  const to = Math.max(from, Math.min(source.stable, mirror.stable, sharedEnd));
  const omitted: readonly (readonly [Offset, Offset, string])[] = [
    [source.start, from, "below the mirror's log start"],
    [mirror.start, from, "below the source's log start"],
    [to, sharedEnd, "behind an open transaction"],
    [copiedEnd, source.end, promotedAt === null ? "not copied yet" : "of the source, never copied"],
    [copiedEnd, mirror.end, "written after the promotion"],
  ];
  const reason = `the source ends here, but the copied records end at ${copiedEnd}`;
  return {
    range: [from, to],
    notCompared: omitted.flatMap(([first, end, why]) =>
      first < end ? [`offsets ${first} to ${end - 1} (${why})`] : [],
    ),
    surplus: copiedEnd > source.end ? { offset: source.end, reason } : null,
  };
}

function* omissionsOf({ deletedTo, undecidedCount }: Comparison): Generator<string> {
  if (deletedTo > 0) yield `some offsets below ${deletedTo} (deleted during the comparison)`;
  if (undecidedCount > 0)
    yield `${count(undecidedCount, "key")} (on one side only, perhaps deleted after the promotion)`;
}

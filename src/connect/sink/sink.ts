/**
 * What both sinks do. The group only divides the partitions among the copies and shows the lag. After
 * each change of its partitions, a copy starts again from the positions in its target.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { Consumer, type TopicPartition } from "../../client/index.ts";
import { connectorId, connectorTopic } from "../../core/model/connectors.ts";
import { advice, type Context, type Finding, stopped } from "../connector.ts";
import { inAttempt } from "../runner.ts";
import { checkRights, originOf, type Right } from "../topics.ts";
import { ChunkReader } from "./chunk-reader.ts";
import { DeadLetters } from "./dead-letters.ts";
import { Deletions } from "./deletions.ts";
import type { SinkSettings } from "./format.ts";
import type { Lane, Target } from "./target.ts";

const CLOSE_TIMEOUT_MS = 5_000;
const COMMIT_INTERVAL_MS = 500;
/** How often a copy looks for topics that are new. */
const METADATA_MS = 1_000;
/** A source in the same file creates its topics sooner than this. */
const MISSING_TOPIC_MS = 10_000;

export type OpenTarget = (context: Context, topics: readonly string[]) => Promise<Target>;

export async function checkSink(
  context: Context,
  { name, topics }: SinkSettings,
): Promise<Finding[]> {
  const rights = await checkRights(context, name, [
    ["write", "topic", connectorTopic(name, "dead-letters")],
    ...topics.flatMap((topic): Right[] => [
      ["read", "topic", topic],
      ["describe-configs", "topic", topic],
    ]),
  ]);
  if (rights.length > 0) return rights;
  return (await missingTopics(context, topics)).map((text) => advice(text));
}

async function missingTopics({ admin }: Context, topics: readonly string[]): Promise<string[]> {
  const found = new Set((await admin.listTopics({ topics })).map(({ name }) => name));
  const missing = topics.filter((topic) => !found.has(topic));
  return missing.map((topic) => `the topic ${topic} does not exist, so the sink waits for it`);
}

export async function runSink(
  context: Context,
  settings: SinkSettings,
  open: OpenTarget,
): Promise<void> {
  const { name, topics } = settings;
  const member = new Consumer({
    ...context.client,
    groupId: connectorId(name),
    enableAutoCommit: false,
    partitionAssignmentStrategy: ["cooperative-sticky"],
    metadataMaxAgeMs: METADATA_MS,
  });
  await using stack = new AsyncDisposableStack();
  stack.defer(() => member.close({ timeoutMs: CLOSE_TIMEOUT_MS }).catch(() => undefined));
  const warn = (warnings: string[]) => Object.assign(context.progress, { warnings });
  const watch = () => missingTopics(context, topics).then(warn, () => undefined);
  stack.use(setInterval(watch, MISSING_TOPIC_MS));

  const owned = new Map<string, TopicPartition>();
  let changed = new AbortController();
  const failed = new AbortController();
  const onChange = (isOwned: boolean) => (partitions: readonly TopicPartition[]) => {
    if (isOwned) member.pause(partitions);
    for (const each of partitions) {
      if (isOwned) owned.set(`${each.topic} ${each.partition}`, each);
      else owned.delete(`${each.topic} ${each.partition}`);
    }
    if (partitions.length > 0) changed.abort();
  };
  // Its errors also end `run`.
  void member.subscribe({ topics, onAssigned: onChange(true), onRevoked: onChange(false) });
  member.run({ eachBatch: () => undefined }).catch((thrown: unknown) => failed.abort(thrown));

  while (!context.signal.aborted) {
    failed.signal.throwIfAborted();
    changed = new AbortController();
    const signal = AbortSignal.any([context.signal, changed.signal, failed.signal]);
    try {
      if (owned.size > 0) {
        if (context.progress.warnings.length > 0) void watch();
        const work = { settings, open, member, partitions: [...owned.values()] };
        await inAttempt({ ...context, signal }, (attempt) => copy(attempt, work));
      }
      await sleep(METADATA_MS, undefined, { signal });
      if (member.groupMetadata() !== undefined)
        Object.assign(context.progress, { state: "standby", error: null, lagRecords: null });
    } catch (thrown) {
      if (!signal.aborted) throw thrown;
    }
  }
}

interface Work {
  readonly settings: SinkSettings;
  readonly open: OpenTarget;
  readonly member: Consumer;
  readonly partitions: readonly TopicPartition[];
}

async function copy(context: Context, work: Work): Promise<never> {
  const { admin, progress } = context;
  const topics = [...new Set(work.partitions.map(({ topic }) => topic))];
  const readOrigins = async () =>
    new Map((await admin.describeTopics(topics)).map((each) => [each.name, originOf(each)]));
  const origins = await readOrigins();
  const target = await work.open(context, topics);
  const lanes = await loadLanes(context, target, work.partitions, origins);
  const deletions = new Deletions(context, target, lanes, connectorId(work.settings.name));
  await deletions.start();
  await using _commits = commitToGroup(work.member, () =>
    lanes.filter((lane) => deletions.mayCommit(lane)),
  );
  await using letters = new DeadLetters(context, work.settings);
  await using reader = new ChunkReader(context, target, lanes);
  for (;;) {
    const chunk = await reader.next();
    // Checked after the reading, so that the chunk has no record of another origin.
    for (const [topic, origin] of await readOrigins())
      if (origin !== origins.get(topic)) throw new Error(`the topic ${topic} was replaced`);
    await deletions.check(reader.compactedEnds);
    let refusedCount = 0;
    await target.write(await deletions.renew(chunk), async () => {
      refusedCount = await letters.send(chunk);
    });
    for (const { entries } of chunk.values()) progress.recordsCount += entries.length;
    progress.recordsCount -= refusedCount;
    progress.refusedCount += refusedCount;
    if (chunk.size > 0 || progress.error === null || progress.lagRecords === 0)
      Object.assign(progress, { state: "running", error: null });
  }
}

/** Stops unless each partition still continues at its stored position. */
async function loadLanes(
  { admin }: Context,
  target: Target,
  partitions: readonly TopicPartition[],
  origins: ReadonlyMap<string, string>,
): Promise<Lane[]> {
  const list = (offset: "beginning" | "end") =>
    admin.listOffsets(
      partitions.map(({ partition, topic }) => ({ topic, partition, offset })),
      { isolationLevel: "read_uncommitted" },
    );
  const starts = (await list("beginning")).map(
    ({ offset, partition, topic }): Lane => ({
      topic,
      partition,
      offset,
      origin: origins.get(topic)!,
      currentMs: Date.now(),
    }),
  );
  const positions = await target.load(starts);
  const ends = await list("end");
  return starts.map((start, index) => {
    const { currentMs, offset, origin } = positions[index]!;
    const at = `${start.topic}-${start.partition}`;
    if (origin !== start.origin || offset > ends[index]!.offset)
      throw stopped(
        `${at} is not the log that was stored up to offset ${offset}: the topic was created again, rewound or restored, or has had an unclean election. To store all that it has now, ${target.howToForget(start, "topic")}`,
      );
    if (offset < start.offset)
      throw stopped(
        `offsets ${offset} to ${start.offset - 1} of ${at} were removed before they were stored. To go on without them, ${target.howToForget(start, "partition")}`,
      );
    // A first copy starts now, whenever its position was stored.
    return offset === 0 ? start : Object.assign(start, { offset, currentMs });
  });
}

/** A commit that fails costs nothing, because the next one replaces it and no sink continues from it. */
function commitToGroup(member: Consumer, lanes: () => readonly Lane[]): AsyncDisposable {
  let committed = "";
  const commit = async (): Promise<void> => {
    const offsets = lanes().map(({ offset, partition, topic }) => ({ topic, partition, offset }));
    const text = offsets.map(({ offset }) => offset).join();
    if (text === committed) return;
    committed = text;
    await member.commit(offsets).catch(() => {
      committed = "";
    });
  };
  const timer = setInterval(commit, COMMIT_INTERVAL_MS);
  return {
    async [Symbol.asyncDispose]() {
      clearInterval(timer);
      await Promise.race([commit(), sleep(COMMIT_INTERVAL_MS, undefined, { ref: false })]);
    },
  };
}

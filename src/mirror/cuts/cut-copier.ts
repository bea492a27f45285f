/** Has the source take cuts, and stores each once the mirrors have it whole. */
import { assert } from "../../core/base/assert.ts";
import type { SourceCut, TopicCut } from "../../core/metadata/mirror-cuts.ts";
import type { DescribedMirror } from "../../core/metadata/mirrors.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { TopicId } from "../../core/model/ids.ts";
import { OFFSETS_TOPIC } from "../../core/model/internal-topics.ts";
import { checkReadable } from "../checks.ts";
import type { CopiedTopic, MirrorContext } from "../context.ts";
import { DEFAULT_COPY_OPTIONS, needsMirror, type Selection } from "../core/options.ts";
import { mirrorLogs } from "../requests.ts";
import { takeSourceCut } from "../source/ottla-source.ts";
import { encodePositions } from "./core/positions.ts";
import { flawOf } from "./core/whole.ts";
import { SourcePositions } from "./source-positions.ts";

const INTERVAL_MS = 2_000;
/** The source delays commits during a cut, so the next one waits this many times as long. */
const PAUSE_FACTOR = 12;
/** What cuts may add to the target's metadata log. */
const CHARACTERS_PER_MS = 100;
const POLL_MS = 50;
const LOGS_MS = 2_000;
/** A cut is given up if its copy makes no progress for this long. A topic may have stopped meanwhile. */
const STALL_MS = 10_000;
/** Cuts wait this long for a new topic's mirror, and then go on without the topic. */
const NEW_TOPIC_MS = 30_000;

type Topics = () => readonly CopiedTopic[];

export class CutCopier {
  /** The stored cut has all that the source had at this monotonic time. Undefined during the first copy. */
  wholeAtMs: number | undefined = -Infinity;
  /** The last failure since a cut was stored. */
  failure: OttlaError | undefined;
  readonly #context: MirrorContext;
  readonly #selection: Selection;
  readonly #matchesGroup: (groupId: string) => boolean;
  readonly #positions: SourcePositions;
  /** When each selected topic was first seen without a copy. */
  #uncopiedSinceMs = new Map<TopicId, number>();
  #nextMs = -Infinity;
  #attempt = 1;

  constructor(
    context: MirrorContext,
    selection: Selection,
    matchesGroup: (groupId: string) => boolean,
  ) {
    this.#context = context;
    this.#selection = selection;
    this.#matchesGroup = matchesGroup;
    this.#positions = new SourcePositions(context);
  }

  /** Rejects if either cluster cannot keep cuts, or a right is missing. */
  async check(): Promise<void> {
    const { source, target } = this.#context;
    await takeSourceCut(source, { attempt: 1, excluded: [] }).catch((thrown) => {
      if (!toOttlaError(thrown).retriable) throw thrown;
    });
    await target.ask("change-cuts", { action: "begin" });
    const offsets = await this.#positions.topic();
    const options = { ...DEFAULT_COPY_OPTIONS, ...this.#selection };
    const [refusal] = (await checkReadable(source, offsets ? [offsets] : [], options)).values();
    if (refusal !== undefined) throw new OttlaError("MIRROR_REFUSED", refusal);
  }

  /** Makes one attempt, if it is due. */
  async follow(topics: Topics): Promise<void> {
    if (this.#nowMs < this.#nextMs) return;
    this.failure = await this.#attemptCut(topics).then(() => undefined, toOttlaError);
  }

  get #nowMs(): number {
    return this.#context.ports.clock.monotonicMs();
  }

  async #attemptCut(topics: Topics): Promise<void> {
    const { target } = this.#context;
    const startMs = this.#nowMs;
    const { mirrors: all, nowMs: atMs } = await target.ask("describe-mirrors", {});
    const mirrors = copiedAmong(all, topics());
    // A cut holds back compaction and tiering, which a long first copy needs.
    const isFirstCopy =
      mirrors.some(({ caughtUpMs }) => caughtUpMs === null) &&
      !mirrors.some(({ followsCuts }) => followsCuts);
    this.wholeAtMs = isFirstCopy ? undefined : (this.wholeAtMs ?? -Infinity);
    if (isFirstCopy) return;
    const topicIds = mirrors
      .filter(({ followsCuts }) => !followsCuts)
      .map(({ topicId }) => topicId);
    if (topicIds.length > 0) await target.ask("change-cuts", { action: "begin", topicIds });
    const excluded = await this.#excluded(all, topics());
    await this.#positions.catchUp();
    const before = await mirrorLogs(this.#context, mirrors, LOGS_MS);
    const whole = await this.#take(excluded);
    const records = await this.#positions.at(whole.find(isOffsets)?.endOffsets ?? []);
    if (records === undefined)
      throw notWhole(`the source compacts ${OFFSETS_TOPIC} faster than it is read`);
    const cut = whole.filter(
      (one) =>
        !isOffsets(one) &&
        needsMirror(this.#selection, { name: one.name, isInternal: false }) &&
        !excluded.includes(one.topicId),
    );
    await this.#copied(cut, topics);
    const latest = copiedAmong((await target.ask("describe-mirrors", {})).mirrors, topics());
    const bySource = new Map(latest.map((mirror) => [mirror.source?.topicId, mirror]));
    const after = await mirrorLogs(this.#context, latest, LOGS_MS);
    const positions = encodePositions(records, cut, this.#matchesGroup);
    const cuts = cut.map(({ name, topicId, ...offsets }): TopicCut => {
      const mirror = bySource.get(topicId);
      if (mirror === undefined) throw notWhole(`topic ${name} is no longer mirroring`);
      const isCompacted = mirror.settings["cleanup.policy"]?.includes("compact") ?? true;
      const flaw = flawOf({
        ...offsets,
        isCompacted,
        before: before.get(name) ?? [],
        after: after.get(name) ?? [],
      });
      if (flaw !== undefined) throw notWhole(`topic ${name}: ${flaw}`);
      return { topicId: mirror.topicId, positions: positions.get(topicId) ?? "", ...offsets };
    });
    const intervalMs = Math.max(INTERVAL_MS, JSON.stringify(cuts).length / CHARACTERS_PER_MS);
    this.#nextMs = Math.max(this.#nextMs, startMs + intervalMs);
    await target.ask("change-cuts", { action: "store", atMs: Math.floor(atMs), cuts });
    assert(startMs >= (this.wholeAtMs ?? startMs), "cuts are stored in their order");
    this.wholeAtMs = startMs;
  }

  async #take(excluded: readonly TopicId[]): Promise<readonly SourceCut[]> {
    const startMs = this.#nowMs;
    try {
      const cut = await takeSourceCut(this.#context.source, { excluded, attempt: this.#attempt++ });
      this.#attempt = 1;
      return cut;
    } finally {
      this.#nextMs = this.#nowMs + Math.min(STALL_MS, PAUSE_FACTOR * (this.#nowMs - startMs));
    }
  }

  /** The source's topics that the cut does not wait for. */
  async #excluded(
    mirrors: readonly DescribedMirror[],
    copies: readonly CopiedTopic[],
  ): Promise<TopicId[]> {
    const { topics } = await this.#context.source.describe();
    const copied = new Set(copies.map(({ sourceId }) => sourceId));
    const ended = new Set(
      mirrors
        .filter(({ state }) => state === "stopped" || state === "promoted")
        .map(({ name }) => name),
    );
    const ids = new Set(topics.map(({ topicId }) => topicId));
    this.#uncopiedSinceMs = new Map(
      [...this.#uncopiedSinceMs].filter(([id]) => ids.has(id) && !copied.has(id)),
    );
    const overdue = [...this.#uncopiedSinceMs].filter(
      ([, sinceMs]) => this.#nowMs - sinceMs >= NEW_TOPIC_MS,
    );
    return [
      ...topics
        .filter(
          (one) => !isOffsets(one) && (ended.has(one.name) || !needsMirror(this.#selection, one)),
        )
        .map(({ topicId }) => topicId),
      ...overdue.map(([id]) => id),
    ];
  }

  /** Waits until the mirrors have reached the cut's ends. */
  async #copied(cut: readonly SourceCut[], topics: Topics): Promise<void> {
    let progress = { missingCount: Infinity, atMs: this.#nowMs };
    for (; ; await this.#context.ports.timers.sleep(POLL_MS)) {
      const copies = new Map(topics().map(({ endOffsets, sourceId }) => [sourceId, endOffsets]));
      let missingCount = 0;
      let behind: string | undefined;
      for (const { endOffsets, name, topicId } of cut) {
        const ends = copies.get(topicId);
        if (ends === undefined && !this.#uncopiedSinceMs.has(topicId))
          this.#uncopiedSinceMs.set(topicId, this.#nowMs);
        const count = endOffsets.reduce(
          (sum, end, at) => sum + Math.max(0, end - (ends?.[at] ?? -1)),
          0,
        );
        missingCount += count;
        if (count > 0) behind = name;
      }
      if (behind === undefined) return;
      if (missingCount < progress.missingCount) progress = { missingCount, atMs: this.#nowMs };
      if (this.#nowMs - progress.atMs >= STALL_MS)
        throw notWhole(`the copy of topic ${behind} makes no progress`);
    }
  }
}

function copiedAmong(
  mirrors: readonly DescribedMirror[],
  copies: readonly CopiedTopic[],
): DescribedMirror[] {
  const ids = new Set(copies.map(({ topicId }) => topicId));
  return mirrors.filter(({ state, topicId }) => state === "mirroring" && ids.has(topicId));
}

function isOffsets({ name }: { readonly name: string }): boolean {
  return name === OFFSETS_TOPIC;
}

function notWhole(reason: string): OttlaError {
  return new OttlaError("OFFSET_NOT_AVAILABLE", reason);
}

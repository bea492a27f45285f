/**
 * Keeps the mirrors in line with the source, and reports their progress to the target's controller.
 * It learns all its state from the two clusters, so it can be killed, and two can run at once.
 */

import type { DescribedMirror, MirrorReport, MirrorRequests } from "../core/metadata/mirrors.ts";
import { toOttlaError } from "../core/model/errors.ts";
import type { TopicId } from "../core/model/ids.ts";
import { slices } from "../server/backup/restore/core/plan.ts";
import type { CopiedTopic, MirrorContext } from "./context.ts";
import type { CopierView } from "./core/health.ts";
import type { CopyOptions } from "./core/options.ts";
import { followRequest } from "./core/plan.ts";
import { TopicCopy } from "./core/topic-copy.ts";
import { KnownTopics } from "./known-topics.ts";
import { demoteUnused } from "./shared-topics.ts";
import type { SourceSettings } from "./source/source.ts";
import { checkTopics, follow, type PlannedTopic, refuse, type Survey, survey } from "./survey.ts";
import { Transfer } from "./transfer.ts";

/** One broker of the source may have old metadata, and each survey asks another. */
const SIGHTINGS_COUNT = 3;
/** Settings are large, so those of many topics are read less often. */
const SETTINGS_PER_TOPIC_MS = 20;
const REPORTS_AT_ONCE_COUNT = 500;

export class Copier {
  readonly #context: MirrorContext;
  readonly #options: CopyOptions;
  readonly #known: KnownTopics;
  readonly #transfer: Transfer;
  readonly #settings = new Map<TopicId, SourceSettings>();
  #settingsAtMs = -Infinity;
  #sightingsCounts = new Map<TopicId, number>();
  #marks = new Map<TopicId, DescribedMirror>();
  #refusals = new Map<string, string>();
  #failure: string | undefined;
  /** The source had no other partitions or leaders at this time. */
  #surveyedAtMs = -Infinity;
  /** The controller's clock minus this one. The reply's delay makes it too small, never too large. */
  #clockOffsetMs = 0;
  #isClosed = false;
  #here: CopierView["here"] | undefined;
  #sourceClusterId: string | undefined;

  constructor(context: MirrorContext, options: CopyOptions) {
    this.#context = context;
    this.#options = options;
    this.#known = new KnownTopics(context, options);
    this.#transfer = new Transfer(context, options.rateLimit, this.#known);
  }

  get topics(): readonly TopicCopy[] {
    return this.#transfer.topics;
  }

  /** None counts as caught up beyond the last survey, because the source may have new topics since. */
  get surveyedTopics(): readonly CopiedTopic[] {
    return this.topics.map(({ caughtUpAtMs, endOffsets, name, purgedAtMs, sourceId, topicId }) => ({
      name,
      sourceId,
      topicId,
      endOffsets,
      purgedAtMs,
      caughtUpAtMs: Math.min(caughtUpAtMs, this.#known.completeAtMs),
    }));
  }

  /** Undefined until both clusters have answered. */
  get view(): CopierView | undefined {
    const [here, sourceClusterId] = [this.#here, this.#sourceClusterId];
    if (here === undefined || sourceClusterId === undefined) return undefined;
    return { here, sourceClusterId, clockOffsetMs: this.#clockOffsetMs };
  }

  get copiedBytes(): number {
    return this.#transfer.copiedBytes;
  }

  /** Follows new topics, partitions and settings. The records are copied in the background. */
  async update(): Promise<Survey> {
    try {
      // The reachable brokers are still copied, but the mirrors do not count as caught up.
      const startMs = this.#nowMs;
      const doubt = await this.#context.source.confirmBrokers().then(
        () => undefined,
        (thrown) => toOttlaError(thrown).message,
      );
      const found = await this.#update();
      if (doubt === undefined) {
        this.#surveyedAtMs = startMs;
        for (const topic of this.topics) topic.confirmedAtMs = startMs;
        const sources = found.topics.flatMap(({ source }) => source ?? []);
        this.#known.onSurveyed(sources, startMs);
      }
      this.#failure = doubt;
      this.#sourceClusterId = found.sourceClusterId;
      return found;
    } catch (thrown) {
      this.#failure = toOttlaError(thrown).message;
      throw thrown;
    }
  }

  async report(): Promise<void> {
    const nowMs = this.#nowMs;
    await this.#send(
      this.topics.map((topic): MirrorReport => {
        const { caughtUpAtMs, lag, name, stop, topicId } = topic;
        const atMs = Math.floor(Math.min(caughtUpAtMs, this.#surveyedAtMs) + this.#clockOffsetMs);
        const problem = this.#refusals.get(name) ?? topic.problem(nowMs) ?? this.#failure ?? null;
        const isUnknown = atMs === -Infinity;
        const progress = {
          caughtUpMs: isUnknown ? null : atMs,
          lag: isUnknown && lag === 0 ? (this.#marks.get(topicId)?.lag ?? 0) : lag,
          problem,
        };
        return { topicId, progress, stop };
      }),
    );
  }

  close(): void {
    this.#isClosed = true;
    this.#transfer.close();
  }

  get #nowMs(): number {
    return this.#context.ports.clock.monotonicMs();
  }

  async #update(): Promise<Survey> {
    const [context, options, startMs] = [this.#context, this.#options, this.#nowMs];
    if (startMs - this.#settingsAtMs >= this.#settings.size * SETTINGS_PER_TOPIC_MS) {
      this.#settings.clear();
      this.#settingsAtMs = startMs;
    }
    const found = await survey(context, options, await this.#describe(), this.#settings);
    const { topics } = found;
    await checkTopics(context, options, topics);
    await demoteUnused(
      context,
      topics.map(({ step }) => step),
    );
    const caughtUp = new Set(
      this.topics.filter((one) => one.caughtUpAtMs > this.#surveyedAtMs).map(({ name }) => name),
    );
    const followed = topics.filter(({ step }) =>
      ["create", "attach", "resume", "continue"].includes(step.action),
    );
    const requests = followed.flatMap(
      (one) => followRequest(one, options, caughtUp.has(one.name)) ?? [],
    );
    refuse(topics, await follow(context, requests, { validateOnly: false }));
    const stops = this.#confirmedStops(topics);
    await this.#send(stops);
    if (requests.length + stops.length > 0) await this.#describe();
    this.#refusals = new Map(
      topics.flatMap(({ name, step }) => ("reason" in step ? [[name, step.reason]] : [])),
    );
    await this.#copy(followed, caughtUp);
    return found;
  }

  /** Also ends the copies of topics that were promoted, stopped or deleted. */
  async #describe(): Promise<MirrorRequests["describe-mirrors"]["reply"]> {
    const here = await this.#context.target.ask("describe-mirrors", {});
    this.#here = here;
    this.#clockOffsetMs = here.nowMs - this.#nowMs;
    const mirroring = here.mirrors.filter(({ state }) => state === "mirroring");
    this.#marks = new Map(mirroring.map((mirror) => [mirror.topicId, mirror]));
    const isKept = ({ sourceId, topicId }: TopicCopy): boolean =>
      this.#marks.get(topicId)?.source?.topicId === sourceId;
    for (const topic of this.topics) if (!isKept(topic)) this.#known.onDropped(topic.caughtUpAtMs);
    this.#transfer.setTopics(this.topics.filter(isKept));
    return here;
  }

  async #copy(followed: readonly PlannedTopic[], caughtUp: ReadonlySet<string>): Promise<void> {
    const { ports, target } = this.#context;
    const marks = new Map([...this.#marks.values()].map((mark) => [mark.name, mark]));
    const copies = new Map(this.topics.map((copy) => [copy.name, copy]));
    const added: string[] = [];
    for (const { mirror, name, settings, source } of followed) {
      const mark = marks.get(name);
      if (mark?.source?.topicId !== source!.topicId) continue;
      if (!copies.has(name)) {
        added.push(name);
        // The earlier settings say whether the topic was compacted while no copier ran.
        const earlier = { ...mark, settings: (mirror ?? mark).settings };
        copies.set(name, new TopicCopy(earlier, this.#options, ports.codecs.crc32c));
      }
      const copy = copies.get(name)!;
      copy.setMark(mark, this.#clockOffsetMs);
      copy.setSettings(settings!, caughtUp.has(name));
      copy.setLeaders(source!);
    }
    if (added.length > 0) await target.refreshLeaders(added).catch(() => undefined);
    if (!this.#isClosed) this.#transfer.setTopics([...copies.values()]);
  }

  #confirmedStops(topics: readonly PlannedTopic[]): MirrorReport[] {
    const earlier = this.#sightingsCounts;
    this.#sightingsCounts = new Map();
    return topics.flatMap(({ mirror, step }) => {
      if (step.action !== "stop") return [];
      const { topicId } = mirror!;
      const sightingsCount = (earlier.get(topicId) ?? 0) + 1;
      this.#sightingsCounts.set(topicId, sightingsCount);
      const stop = { cause: step.cause, reason: step.reason };
      return sightingsCount >= SIGHTINGS_COUNT ? [{ topicId, stop }] : [];
    });
  }

  async #send(all: readonly MirrorReport[]): Promise<void> {
    for (const reports of slices(all, REPORTS_AT_ONCE_COUNT))
      await this.#context.target.ask("report-mirrors", { reports });
  }
}

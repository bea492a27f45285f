/**
 * The groups' part of one promotion. Positions in the promoted topics are copied exactly, or the
 * promotion is refused. So are all positions of the groups that move by name. Any other group gets its
 * positions in the remaining mirrors if they stand still, and is named in a warning otherwise.
 */
import { compareText } from "../../core/base/text.ts";
import { retentionHoldOf } from "../../core/config/group-config.ts";
import type { MirroredGroup } from "../../core/group/mirrored.ts";
import { type DescribedMirror, isMirror, isRetentionKey } from "../../core/metadata/mirrors.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { Offset } from "../../core/model/ids.ts";
import type { CompanionResult, CopiedTopic, MirrorContext } from "../context.ts";
import type { Selection } from "../core/options.ts";
import type { Ends } from "../growth.ts";
import type { PromotionCompanion } from "../promote.ts";
import { mirrorLogs, sourceOffsets } from "../requests.ts";
import { nameOf } from "../source/core/responses.ts";
import type { SourceTopic } from "../source/source.ts";
import { changedTopics, moveObstacles, topicsOf } from "./core/moves.ts";
import { type GroupOffset, named, onMirror, stateTopicsOf } from "./core/positions.ts";
import { GroupChecks, type GroupChoices, type StoredGroups } from "./group-checks.ts";
import { GroupCopier } from "./group-copier.ts";
import {
  checkRetention,
  ownReader,
  type ReadingGroup,
  type TargetLogs,
  unchecked,
} from "./retention-check.ts";
import { retrying } from "./retrying.ts";
import { readGroups, readSettings, type SourceGroup } from "./source-groups.ts";
import { type SendGroups, TargetGroups } from "./target-groups.ts";

const LOGS_MS = 10_000;

export interface MoveTarget extends StoredGroups {
  readonly send: SendGroups;
  readonly logs: TargetLogs;
  /** Each group's type, by its id. */
  types(): Promise<ReadonlyMap<string, string>>;
  queueStarts(groupId: string): Promise<readonly GroupOffset[]>;
}

export interface MoveChoices extends GroupChoices {
  /** From `--move-groups`. */
  readonly moving?: Selection | undefined;
  readonly force?: boolean;
  /** Accepts that retention deletes records after the promotion. */
  readonly confirm?: boolean;
}

type Step = "rehearse" | "finish";

interface Reading {
  /** On the controller's wall clock. */
  readonly readAtMs: number;
  /** With their positions in all topics of the source. */
  readonly groups: readonly SourceGroup[];
  readonly sources: readonly SourceTopic[];
  /** The marks of the topics that came from `sources`, by name. */
  readonly marks: ReadonlyMap<string, DescribedMirror>;
}

export class GroupMove implements PromotionCompanion {
  readonly noun = "group";
  readonly needsNoTopic: boolean;
  readonly #context: MirrorContext;
  readonly #target: MoveTarget;
  readonly #choices: MoveChoices;
  readonly #matches: (groupId: string) => boolean;
  readonly #moves: (groupId: string) => boolean;
  /** All selected groups, in the promoted topics. */
  readonly #inPromoted: GroupCopier;
  /** The groups that move by name, in the other topics. */
  readonly #inOthers: GroupCopier;
  #promoted: ReadonlySet<string> = new Set();
  /** The positions on the source when the promotion began. */
  #before: ReadonlyMap<string, readonly GroupOffset[]> = new Map();

  constructor(
    context: MirrorContext,
    target: MoveTarget,
    matches: (groupId: string) => boolean,
    choices: MoveChoices,
  ) {
    this.#context = context;
    this.#target = target;
    this.#choices = choices;
    this.needsNoTopic = choices.moving !== undefined;
    this.#moves = (id) => choices.moving?.matches(id) === true && !choices.hasMoved?.(id);
    this.#matches = (id) => matches(id) || this.#moves(id);
    const copier = (selects: typeof matches, given: GroupChoices): GroupCopier =>
      new GroupCopier(
        context,
        target.send,
        selects,
        new GroupChecks(context, target, selects, given),
      );
    this.#inPromoted = copier(this.#matches, choices);
    this.#inOthers = copier(this.#moves, {});
  }

  async begin(topics: readonly string[]): Promise<Ends> {
    this.#promoted = new Set(topics);
    const reading = await this.#read();
    this.#before = new Map(reading.groups.map(({ groupId, positions }) => [groupId, positions]));
    const moving = reading.groups.filter(({ groupId }) => this.#moves(groupId));
    const inputs = await this.#inputsOf(moving, reading);
    const sources = reading.sources.filter(({ name }) => inputs.has(name));
    const ends = await sourceOffsets(this.#context.source, sources, "end");
    const needed = new Map<string, Offset[]>();
    for (const { offset, partition, topic } of moving.flatMap(({ positions }) => positions)) {
      const goal = Math.min(offset, ends.get(topic)?.[partition] ?? -1);
      if (goal <= (inputs.get(topic)?.endOffsets[partition] ?? -1)) continue;
      const goals = needed.get(topic) ?? ends.get(topic)!.map(() => 0);
      goals[partition] = Math.max(goals[partition]!, goal);
      needed.set(topic, goals);
    }
    return needed;
  }

  async obstacles(topics: readonly string[]): Promise<readonly string[]> {
    const { groups, sources } = await this.#read();
    const others = sources.map(({ name }) => name).filter((name) => !this.#promoted.has(name));
    const found = [
      ...(topics.length > 0 ? await this.#inPromoted.obstacles(topics) : []),
      ...(this.#choices.moving ? await this.#inOthers.obstacles(others) : []),
    ];
    // A queue cannot commit without members.
    for (const group of groups.filter(({ type }) => type !== "share")) {
      const { groupId } = group;
      const changed = this.#changed(group).filter(
        (topic) => this.#promoted.has(topic) || this.#moves(groupId),
      );
      if (changed.length > 0)
        found.push(
          `group ${groupId} still commits offsets of ${named(changed)} on the source; stop its consumers first`,
        );
    }
    return found;
  }

  async check(topics: readonly string[]): Promise<CompanionResult> {
    const reading = await this.#read();
    const copied = await this.#copied(topics, reading);
    const result = await this.#move([...copied.values()], "rehearse");
    // The copier of groups warns if this cluster's groups cannot be listed.
    const types = await this.#target.types().catch(() => new Map<string, string>());
    const taken = reading.groups
      .filter((group) => this.#moves(group.groupId) || this.#readsPromoted(group))
      .filter(
        ({ groupId, type }) => ((types.get(groupId) ?? type) === "share") !== (type === "share"),
      )
      .map(
        ({ groupId }) =>
          `group ${groupId} cannot be copied, because this cluster has a ${types.get(groupId)} group with that id; delete that group, or leave it out with --groups`,
      );
    return { ...result, obstacles: [...(result.obstacles ?? []), ...taken] };
  }

  finish(topics: readonly CopiedTopic[]): Promise<CompanionResult> {
    return this.#move(topics, "finish");
  }

  async #move(topics: readonly CopiedTopic[], step: Step): Promise<CompanionResult> {
    const results = topics.length > 0 ? [await this.#inPromoted[step](topics)] : [];
    const reading = await this.#read();
    if (this.#choices.moving) results.push(await this.#moveNamed(reading, step));
    const warnings = results.flatMap((result) => result.warnings);
    if (topics.length > 0) warnings.push(...(await this.#moveOthers(reading, step)));
    const inputs = topicsOf(
      reading.groups.flatMap(({ groupId, positions }) => (this.#moves(groupId) ? positions : [])),
    );
    const retained = new Set([
      ...this.#promoted,
      ...inputs.filter((name) => reading.marks.get(name)?.overridden.some(isRetentionKey)),
    ]);
    if (retained.size > 0) {
      const readers = () => this.#readers(reading);
      const check = checkRetention(this.#context, this.#target.logs, retained, readers);
      const { expiring, gone } = await check.catch((thrown) =>
        unchecked(toOttlaError(thrown).message),
      );
      warnings.push(...gone, ...(this.#choices.confirm ? expiring : []));
      const obstacles = expiring.map((text) => `${text}. To go on anyway, add --confirm`);
      if (!this.#choices.confirm) results.push({ count: 0, warnings: [], obstacles });
    }
    return {
      count: results.reduce((sum, { count }) => sum + count, 0),
      warnings: [...new Set(warnings)],
      obstacles: [...new Set(results.flatMap(({ obstacles = [] }) => obstacles))],
    };
  }

  async #moveNamed(reading: Reading, step: Step): Promise<CompanionResult> {
    const moving = reading.groups.filter(({ groupId }) => this.#moves(groupId));
    const inputs = [...(await this.#inputsOf(moving, reading)).values()];
    const found = [
      ...inputs.flatMap(unanswered),
      ...(await this.#belowStarts(moving, inputs)),
      ...(await this.#namedObstacles(moving, reading)),
    ];
    // A refused move must not put a position ahead of the application's mirrored state.
    const isRefused = found.length > 0 && !this.#choices.force;
    const { obstacles = [], warnings } =
      await this.#inOthers[isRefused ? "rehearse" : step](inputs);
    return {
      count: moving.filter((one) => one.positions.length > 0 && !this.#readsPromoted(one)).length,
      warnings,
      obstacles: [...found, ...obstacles],
    };
  }

  /** A mirror with its own retention, or one from `--start-at`, may lack records that the source has. */
  async #belowStarts(
    moving: readonly SourceGroup[],
    inputs: readonly CopiedTopic[],
  ): Promise<string[]> {
    const counts = new Map(inputs.map(({ endOffsets, name }) => [name, endOffsets.length]));
    const places = moving
      .flatMap(({ groupId, positions }) => positions.map((one) => ({ groupId, ...one })))
      .filter(({ partition, topic }) => partition < (counts.get(topic) ?? 0));
    const asked = [
      ...new Map(
        places.map(({ partition, topic }) => [`${topic}-${partition}`, { topic, partition }]),
      ).values(),
    ];
    if (asked.length === 0) return [];
    const here = await this.#target.logs.offsets(
      asked.map((one) => ({ ...one, offset: "beginning" })),
    );
    const there = await this.#context.source.listOffsets(asked, "start");
    const starts = new Map(
      there.flatMap((one, at) =>
        "offset" in one && one.offset >= here[at]! ? [] : [[nameOf(asked[at]!), here[at]!]],
      ),
    );
    return places
      .filter((one) => one.offset < (starts.get(nameOf(one)) ?? -1))
      .map(
        (one) =>
          `group ${one.groupId} is at offset ${one.offset} of ${nameOf(one)}, whose mirror starts at ${starts.get(nameOf(one))}; let it catch up on the source first`,
      );
  }

  async #namedObstacles(moving: readonly SourceGroup[], reading: Reading): Promise<string[]> {
    const placed = moving.filter(({ positions }) => positions.length > 0);
    const found = (this.#choices.moving?.names ?? [])
      .filter((name) => !placed.some(({ groupId }) => groupId === name))
      .map(
        (name) => `--move-groups names ${name}, but the source shows no position of such a group`,
      );
    if (found.length + placed.length === 0)
      return ["--move-groups matches no group that has a position on the source"];
    for (const { groupId, positions, type } of placed) {
      const isQueue = type === "share";
      const group = {
        groupId,
        isQueue,
        positions: positions.filter(({ topic }) => !this.#promoted.has(topic)),
        // A position that cannot be read counts as missing.
        stored: await (isQueue
          ? this.#target.queueStarts(groupId)
          : this.#target.offsets(groupId)
        ).catch(() => []),
        stateTopics: stateTopicsOf(groupId, this.#remaining(reading), reading.groups),
      };
      found.push(...moveObstacles(group, (topic) => reading.marks.get(topic)?.state));
    }
    return found;
  }

  /** Nothing tells which group wrote to the promoted topics, so each of them may start here next. */
  async #moveOthers(earlier: Reading, step: Step): Promise<string[]> {
    const remaining = this.#remaining(earlier);
    if (remaining.length === 0) return [];
    const stays = new Set(remaining);
    const reading = await this.#read({ requireStable: true });
    const groups = reading.groups.filter(
      ({ groupId, type }) =>
        type !== "share" && !this.#moves(groupId) && !this.#choices.hasMoved?.(groupId),
    );
    const inputs = await this.#inputsOf(groups, reading);
    const left = new Set<string>();
    const stopped: MirroredGroup[] = [];
    for (const group of groups) {
      const { error, groupId } = group;
      const read = group.positions.filter(({ topic }) => stays.has(topic));
      if (read.length === 0 && error?.code !== "UNSTABLE_OFFSET_COMMIT") continue;
      const positions = read.flatMap((one) => onMirror(one, inputs.get(one.topic)) ?? []);
      const isExact =
        positions.length === read.length && !positions.some(({ isCapped }) => isCapped);
      const isRunning = error !== undefined || this.#changed(group).length > 0;
      // A position must not get ahead of the application's mirrored state.
      if (!isExact || isRunning || stateTopicsOf(groupId, remaining, groups).length > 0)
        left.add(groupId);
      else
        stopped.push({
          groupId,
          isShare: false,
          readAtMs: reading.readAtMs,
          positions,
          settings: null,
        });
    }
    const warnings: string[] = [];
    const target = new TargetGroups(this.#context.ports, this.#target.send);
    for (const [{ groupId }, result] of await target.store(step === "finish" ? stopped : [])) {
      if (result.error !== undefined || result.isOutdated) left.add(groupId);
      warnings.push(...result.warnings.map((text) => `group ${groupId} ${text}`));
    }
    if (left.size === 0) return warnings;
    return [
      ...warnings,
      `these groups may have old positions in the topics that stay mirrors: ${[...left].sort(compareText).join(", ")}. Before one of them starts here, stop it on the source, and repeat this command with --move-groups and its name`,
    ];
  }

  /** The source's groups, and those that read on this cluster. */
  async #readers({ groups }: Reading): Promise<ReadingGroup[]> {
    const copied = groups.filter(
      (one) =>
        (this.#readsPromoted(one) || this.#moves(one.groupId)) &&
        !this.#choices.hasMoved?.(one.groupId),
    );
    const queues = copied.filter(({ type }) => type === "share").map(({ groupId }) => groupId);
    const settings = await readSettings(this.#context.source, queues);
    const readers = copied.map(({ groupId, positions, type }): ReadingGroup => {
      const own = settings.get(groupId);
      const group = new Map(Object.entries(own instanceof OttlaError ? {} : (own ?? {})));
      if (type !== "share") return { name: `group ${groupId}`, groupId, positions, holdMs: 0 };
      const holdMs = retentionHoldOf({ group, properties: new Map() });
      return { name: `queue ${groupId}`, groupId, positions, holdMs, isQueue: true };
    });
    const known = new Set(copied.map(({ groupId }) => groupId));
    // The copier of groups warns of the offsets that cannot be read here.
    const target = this.#target;
    for (const [groupId, type] of await target.types().catch(() => [])) {
      if (known.has(groupId)) continue;
      const isQueue = type === "share";
      const positions = isQueue ? target.queueStarts(groupId) : target.offsets(groupId);
      readers.push(
        await ownReader(target.logs, { groupId, isQueue }, await positions.catch(() => [])),
      );
    }
    return readers;
  }

  /** With `requireStable`, a group inside a transaction has an error instead of being waited for. */
  #read({ requireStable } = { requireStable: false }): Promise<Reading> {
    const { source, target } = this.#context;
    return retrying(this.#context, async () => {
      const { brokers, clusterId, topics: sources } = await source.describe();
      const { mirrors, nowMs } = await target.ask("describe-mirrors", {});
      const topics = new Map(sources.map(({ name, topicId }) => [topicId, name]));
      const { errors, groups } = await readGroups(source, {
        brokers,
        matches: this.#matches,
        topics,
        requireStable,
      });
      const failure = [...errors, ...groups.map(({ error }) => error)].find(
        (error) => error?.retriable && error.code !== "UNSTABLE_OFFSET_COMMIT",
      );
      if (failure !== undefined) throw failure;
      const own = mirrors.filter(
        ({ source: origin }) => origin?.clusterId === clusterId && topics.has(origin.topicId),
      );
      return {
        readAtMs: Math.floor(nowMs),
        groups,
        sources,
        marks: new Map(own.map((one) => [one.name, one])),
      };
    });
  }

  #changed({ groupId, positions }: SourceGroup): string[] {
    return changedTopics(this.#before.get(groupId) ?? [], positions);
  }

  #readsPromoted({ positions }: SourceGroup): boolean {
    return positions.some(({ topic }) => this.#promoted.has(topic));
  }

  #remaining({ marks }: Reading): string[] {
    return [...marks.keys()].filter(
      (name) => isMirror(marks.get(name)) && !this.#promoted.has(name),
    );
  }

  /** The topics that these groups read, and that go on mirroring. */
  #inputsOf(groups: readonly SourceGroup[], reading: Reading): Promise<Map<string, CopiedTopic>> {
    const names = topicsOf(groups.flatMap(({ positions }) => positions)).filter(
      (name) => reading.marks.get(name)?.state === "mirroring" && !this.#promoted.has(name),
    );
    return this.#copied(names, reading);
  }

  /** A mirror that does not answer has no `endOffsets`. */
  async #copied(names: readonly string[], { marks }: Reading): Promise<Map<string, CopiedTopic>> {
    const mirrors = names.flatMap((name) => marks.get(name) ?? []);
    const logs = await mirrorLogs(this.#context, mirrors, LOGS_MS);
    return new Map(
      mirrors.map(({ name, source, topicId }) => {
        const endOffsets = logs.get(name)?.map(({ endOffset }) => endOffset) ?? [];
        return [
          name,
          { name, topicId, sourceId: source!.topicId, endOffsets, caughtUpAtMs: -Infinity },
        ];
      }),
    );
  }
}

function unanswered({ endOffsets, name }: CopiedTopic): string[] {
  if (endOffsets.length > 0) return [];
  return [
    `topic ${name}: one of its partitions has no working leader here, so no group can move in it`,
  ];
}

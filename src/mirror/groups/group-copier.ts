/**
 * Copies the groups' positions and settings. A reading is stored only once the topics have what the
 * source had at its time, so that a failover repeats work instead of losing its results.
 */
import { count } from "../../core/base/text.ts";
import type { GroupError } from "../../core/group/calls.ts";
import { type MirroredGroup, PROBE_READ_AT_MS } from "../../core/group/mirrored.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { NONE, type TopicId } from "../../core/model/ids.ts";
import { OFFSETS_TOPIC } from "../../core/model/internal-topics.ts";
import type { Companion, CompanionResult, CopiedTopic, MirrorContext } from "../context.ts";
import type { SourceCluster } from "../source/source.ts";
import {
  type GroupOffset,
  holdsStateOf,
  named,
  onMirror,
  PATIENCE_MS,
  repeatsWarning,
  TopicGate,
} from "./core/positions.ts";
import type { GroupChecks } from "./group-checks.ts";
import { retrying } from "./retrying.ts";
import {
  configuredGroups,
  consumedTopics,
  type GroupSettings,
  readGroups,
  readSettings,
  type SourceGroup,
  seesAllGroups,
} from "./source-groups.ts";
import { isRetriable, type SendGroups, TargetGroups } from "./target-groups.ts";

interface Reading {
  /** When it began, on the controller's wall clock. */
  readonly readAtMs: number;
  /** These two are on the monotonic clock. */
  readonly startMs: number;
  readonly doneMs: number;
  readonly isComplete: boolean;
  readonly groups: readonly SourceGroup[];
  readonly warnings: readonly string[];
  /** Those of the warnings that are about missing positions. */
  readonly losses: readonly string[];
  /** Those that are about missing positions or settings. */
  readonly uncopied: readonly string[];
}

interface Stored {
  readonly warnings: string[];
  /** Why the target has refused a group's positions, by its id. */
  readonly refusals: ReadonlyMap<string, string>;
  /** Some groups need another attempt. */
  readonly failure: OttlaError | undefined;
}

const ROUND_MS = 5_000;
/** Unchanged groups are sent again this often, because their positions on the target may have changed. */
const REFRESH_MS = 60_000;

export class GroupCopier implements Companion {
  readonly noun = "group";
  copiedAtMs = -Infinity;
  readonly #context: MirrorContext;
  readonly #matches: (groupId: string) => boolean;
  readonly #target: TargetGroups;
  readonly #checks: GroupChecks;
  #gate = new TopicGate();
  /** These two only save requests, and are cleared at each refresh. */
  readonly #stored = new Map<string, { readonly content: string; readonly warnings: string[] }>();
  readonly #settings = new Map<string, GroupSettings | OttlaError | undefined>();
  #waiting: Reading | undefined;
  #nextReadMs = -Infinity;
  #nextRefreshMs = -Infinity;
  #result: CompanionResult = { count: 0, warnings: [] };

  constructor(
    context: MirrorContext,
    send: SendGroups,
    matches: (groupId: string) => boolean,
    checks: GroupChecks,
  ) {
    this.#checks = checks;
    this.#context = context;
    this.#matches = matches;
    this.#target = new TargetGroups(context.ports, send);
  }

  async check(topics: readonly string[]): Promise<CompanionResult> {
    const ids = await this.#idsOf(topics);
    const { groups, warnings } = await retrying(this.#context, () => this.#read(ids, "complete"));
    const repeats = groups.flatMap(({ groupId, positions }) => repeatsWarning(groupId, positions));
    const problems = await this.#checks.checkSelection(groups, topics);
    return {
      count: groups.filter(hasPositions).length,
      warnings: [...warnings, ...repeats, ...problems],
    };
  }

  async follow(topics: () => readonly CopiedTopic[]): Promise<CompanionResult> {
    const { clock } = this.#context.ports;
    if (topics().length === 0) return { count: 0, warnings: [] };
    if (this.#waiting === undefined && clock.monotonicMs() >= this.#nextReadMs) {
      this.#nextReadMs = clock.monotonicMs() + ROUND_MS;
      this.#waiting = await this.#readFollowed(topics());
    }
    const reading = this.#waiting;
    if (reading === undefined) return this.#result;
    const stuck = this.#gate.pass(topics(), reading.doneMs, clock.monotonicMs());
    if (stuck !== undefined) {
      this.#waiting = undefined;
      const confirmed = stuck.length === 0 ? reading : await this.#confirm(reading, topics());
      this.#result = await this.#storeWithout(stuck, confirmed, topics());
    } else if (clock.monotonicMs() - reading.doneMs > PATIENCE_MS + ROUND_MS) {
      const late =
        "the groups' positions are over a minute old, because they wait for the topics to catch up";
      return { ...this.#result, warnings: [...this.#result.warnings, late] };
    }
    return this.#result;
  }

  async obstacles(topics: readonly string[]): Promise<readonly string[]> {
    const ids = await this.#idsOf(topics);
    const consumed = await retrying(this.#context, async () => {
      const { groups } = await this.#read(ids, "complete");
      return await consumedTopics(
        this.#context.source,
        groups.filter(({ hasMembers }) => hasMembers),
      );
    });
    const promoted = new Set(topics);
    return [...consumed].flatMap(([groupId, all]) => {
      const read = [...new Set(all)].filter((topic) => promoted.has(topic));
      if (read.length === 0) return [];
      return `group ${groupId} still has members that read ${named(read)} on the source; stop them first`;
    });
  }

  finish(topics: readonly CopiedTopic[]): Promise<CompanionResult> {
    const mirrors = new Map(topics.map((topic) => [topic.name, topic]));
    return retrying(this.#context, async () => {
      const reading = await this.#read(sourceIds(topics), "stable");
      const { failure, refusals, warnings } = await this.#store(reading, topics);
      if (failure !== undefined) throw failure;
      const losses = new Set([...reading.losses, ...refusals.values()]);
      for (const { groupId, positions } of reading.groups) {
        warnings.push(...repeatsWarning(groupId, positions, mirrors));
        const beyond = positions.filter((one) => onMirror(one, mirrors.get(one.topic))?.isCapped);
        if (beyond.length === 0) continue;
        const partitions = named(beyond.map(({ partition, topic }) => `${topic}-${partition}`));
        warnings.push(
          `group ${groupId} has an offset beyond the end of ${partitions}, and continues at the end`,
        );
      }
      const isDoubtful = (id: string): boolean => (this.#stored.get(id)?.warnings.length ?? 0) > 0;
      const stored = await this.#checks.checkStored(reading.groups, mirrors, isDoubtful);
      return {
        count: reading.groups.filter(hasPositions).length,
        warnings: [...warnings.filter((text) => !losses.has(text)), ...stored.warnings],
        obstacles: [
          ...[...losses].map(lossObstacle),
          ...(await this.#checks.checkSelection(reading.groups, [...mirrors.keys()])),
          ...stored.obstacles,
        ],
      };
    });
  }

  /** Finds what `finish` would, and stores nothing. */
  async rehearse(topics: readonly CopiedTopic[]): Promise<CompanionResult> {
    const { groups, losses, warnings } = await retrying(this.#context, () =>
      this.#read(sourceIds(topics), "complete"),
    );
    const mirrors = new Map(topics.map((topic) => [topic.name, topic]));
    const isLocal = async (
      group: SourceGroup,
      offsets: readonly GroupOffset[],
    ): Promise<boolean> => {
      // A warning about another partition would say nothing about these offsets.
      const positions = group.positions
        .filter(({ partition, topic }) =>
          offsets.some((one) => one.topic === topic && one.partition === partition),
        )
        .flatMap((one) => onMirror(one, mirrors.get(one.topic)) ?? []);
      const probe = {
        groupId: group.groupId,
        isShare: false,
        readAtMs: PROBE_READ_AT_MS,
        positions,
        settings: null,
      };
      const results = [...(await this.#target.store([probe])).values()];
      for (const { error } of results) if (error) throw new OttlaError(error.code, error.message);
      return results.some((result) => result.warnings.length > 0);
    };
    const stored = await this.#checks.checkStored(groups, mirrors, () => false, isLocal);
    return {
      count: groups.filter(hasPositions).length,
      warnings: [
        ...warnings.filter((text) => !losses.includes(text)),
        ...groups.flatMap(({ groupId, positions }) => repeatsWarning(groupId, positions)),
        ...stored.warnings,
      ],
      obstacles: [
        ...losses.map(lossObstacle),
        ...(await this.#checks.checkSelection(groups, [...mirrors.keys()])),
        ...stored.obstacles,
      ],
    };
  }

  async #readFollowed(topics: readonly CopiedTopic[]): Promise<Reading> {
    try {
      return await this.#read(sourceIds(topics), "partial");
    } catch (thrown) {
      // No topic can catch up during an outage, so that time does not count against it.
      this.#gate = new TopicGate();
      throw thrown;
    }
  }

  /** Keeps the groups that the source still serves. A dead source will never send the missing outputs. */
  async #confirm(reading: Reading, topics: readonly CopiedTopic[]): Promise<Reading> {
    const served = new Set((await this.#readFollowed(topics)).groups.map(({ groupId }) => groupId));
    const groups = reading.groups.filter(({ groupId }) => served.has(groupId));
    const isComplete = reading.isComplete && groups.length === reading.groups.length;
    return { ...reading, groups, isComplete };
  }

  /** Only a `partial` reading leaves out the groups that a retry could still get. */
  async #read(
    topics: ReadonlyMap<TopicId, string>,
    kind: "partial" | "complete" | "stable",
  ): Promise<Reading> {
    const { ports, source, target } = this.#context;
    if (kind !== "partial" || ports.clock.monotonicMs() >= this.#nextRefreshMs) {
      this.#nextRefreshMs = ports.clock.monotonicMs() + REFRESH_MS;
      this.#stored.clear();
      this.#settings.clear();
    }
    const startMs = ports.clock.monotonicMs();
    const requireStable = kind === "stable";
    const cluster = await source.describe(requireStable ? undefined : []);
    const { nowMs } = await target.ask("describe-mirrors", {});
    const { errors, groups } = await readGroups(source, {
      brokers: cluster.brokers,
      matches: this.#matches,
      topics,
      requireStable,
    });
    const doneMs = ports.clock.monotonicMs();
    if (requireStable) checkCoordinators(cluster, await source.describe());
    groups.push(...(await this.#readSettings(groups)));
    const warnings: string[] = [];
    const noteErrors = (
      what: string,
      right: string,
      errorOf: (group: SourceGroup) => unknown,
    ): void => {
      const denied: string[] = [];
      for (const group of groups) {
        const error = errorOf(group);
        if (!(error instanceof OttlaError) || error.code === "GROUP_ID_NOT_FOUND") continue;
        if (error.code === "GROUP_AUTHORIZATION_FAILED") denied.push(group.groupId);
        else errors.push(error);
      }
      if (denied.length === 0) return;
      warnings.push(
        `the ${what} of ${count(denied.length, "group")} are not copied, because the source's login lacks ${right} on ${named(denied)}`,
      );
    };
    noteErrors("positions", "Describe", ({ error }) => error);
    const losses = [...warnings];
    noteErrors("settings", "DescribeConfigs", ({ groupId }) => this.#settings.get(groupId));
    const failure = errors.find(({ code }) => code !== "UNSUPPORTED_VERSION");
    if (kind !== "partial" && failure !== undefined) throw failure;
    // A coordinator that is changing counts only once the positions are late.
    const uncopied = [...warnings];
    if (errors[0] !== undefined) warnings.push(`some groups cannot be read: ${errors[0].message}`);
    if (errors[0]?.retriable === false) uncopied.push(warnings.at(-1)!);
    for (const { groupId, type } of groups.filter(hasPositions))
      if (type === "streams")
        warnings.push(
          `group ${groupId} uses the streams group protocol, which Ottla lacks; start its application here with group.protocol=classic`,
        );
    if (!(await seesAllGroups(source))) {
      warnings.push(
        "groups may be missing: without Describe on the cluster, the source lists only the groups that its login may describe",
      );
    }
    return {
      readAtMs: Math.floor(nowMs),
      startMs,
      doneMs,
      losses,
      uncopied,
      isComplete: failure?.retriable !== true,
      groups: groups.filter(({ error }) => error === undefined),
      warnings,
    };
  }

  /** Returns the groups that have only settings so far. */
  async #readSettings(groups: readonly SourceGroup[]): Promise<SourceGroup[]> {
    const { source } = this.#context;
    const configured = new Set((await configuredGroups(source)).filter((id) => this.#matches(id)));
    const listed = new Set(groups.map(({ groupId }) => groupId));
    const unused = [...configured]
      .filter((groupId) => !listed.has(groupId))
      .map((groupId) => ({
        groupId,
        coordinator: NONE,
        type: "",
        hasMembers: false,
        positions: [],
      }));
    const due = [...groups.filter(hasPositions), ...unused]
      .filter(({ groupId, type }) => type !== "classic" || configured.has(groupId))
      .filter(({ groupId, type }) => type === "share" || !this.#settings.has(groupId))
      .map(({ groupId }) => groupId);
    const settings = await readSettings(source, due);
    for (const groupId of due) this.#settings.set(groupId, settings.get(groupId));
    return unused;
  }

  /** A streams application still waits for its own topics, because its state would lack input for good. */
  async #storeWithout(
    stuck: readonly string[],
    reading: Reading,
    topics: readonly CopiedTopic[],
  ): Promise<CompanionResult> {
    const { mirrors, uncopied = [] } = await this.#context.target.ask("describe-mirrors", {});
    const deleted = mirrors
      .filter(({ state, stop }) => state === "stopped" && stop?.cause === "topic-deleted")
      .map(({ name }) => name);
    // The reset of a streams application deletes its topics, and the next start creates them again.
    const recreated = deleted.length === 0 ? [] : (await this.#idsOf(deleted)).values();
    const stopped = mirrors.filter(
      ({ state, stop }) => state === "stopped" && stop?.cause !== "topic-deleted",
    );
    const behind = [...stuck, ...recreated, ...stopped.map(({ name }) => name)];
    const held = new Map<string, string>();
    const groups = reading.groups.filter(({ groupId, positions }) => {
      const own = behind.find((topic) => holdsStateOf(groupId, topic));
      if (own === undefined || positions.length === 0) return true;
      held.set(
        groupId,
        `the positions of group ${groupId} are not copied until ${own} has caught up`,
      );
      return false;
    });
    const warnings = [...reading.warnings, ...held.values()];
    const copiedCount = groups.filter(hasPositions).length;
    if (behind.length > 0 && copiedCount > 0) {
      warnings.push(
        `the groups' positions are ahead of the copy of ${named(behind)}, so a failover would lose what their consumers wrote there`,
      );
    }
    const stored = await this.#store({ ...reading, groups, warnings }, topics);
    if (stored.failure !== undefined && stored.failure !== OUTDATED) throw stored.failure;
    const listed = new Set(
      uncopied.filter(({ kind }) => kind === this.noun).map(({ name }) => name),
    );
    const kept = groups.flatMap((group) => {
      const { groupId } = group;
      const warnings = this.#stored.get(groupId)?.warnings ?? [];
      if (warnings.length === 0 || stored.refusals.has(groupId)) return [];
      return { warnings, isListed: listed.has(groupId), ...group };
    });
    const sent = new Set(groups.map(({ groupId }) => groupId));
    const diverged = await this.#checks.diverged.update(
      kept,
      new Map(topics.map((topic) => [topic.name, topic])),
      (id) => held.has(id) || (!reading.isComplete && !sent.has(id)),
    );
    // These are sent in every round, so that the copy resumes once their own offsets are deleted.
    for (const groupId of diverged.keys()) this.#stored.delete(groupId);
    if (reading.isComplete && groups.length === reading.groups.length)
      this.copiedAtMs = reading.startMs;
    return {
      count: copiedCount,
      warnings: stored.warnings,
      uncopied: reading.uncopied,
      uncopiedByName: new Map([...diverged, ...held, ...stored.refusals]),
    };
  }

  async #store(reading: Reading, topics: readonly CopiedTopic[]): Promise<Stored> {
    const mirrors = new Map(topics.map((topic) => [topic.name, topic]));
    const changed: MirroredGroup[] = [];
    const sent = new Map<string, { content: string; warnings: string[] }>();
    for (const { groupId, positions: read, type } of reading.groups) {
      const positions = read.flatMap((one) => onMirror(one, mirrors.get(one.topic)) ?? []);
      const found = this.#settings.get(groupId) ?? null;
      const settings = found instanceof OttlaError ? null : found;
      if (positions.length === 0 && (type !== "" || settings === null)) continue;
      const content = JSON.stringify([positions, settings]);
      if (this.#stored.get(groupId)?.content === content) continue;
      this.#stored.delete(groupId);
      sent.set(groupId, { content, warnings: [] });
      changed.push({
        groupId,
        isShare: type === "share",
        readAtMs: reading.readAtMs,
        positions,
        settings,
      });
    }
    let failure: OttlaError | undefined;
    const unsettled = new Set<string>();
    const refusals = new Map<string, string>();
    for (const [{ groupId, positions }, result] of await this.#target.store(changed)) {
      const { error, isOutdated } = result;
      const texts = error ? [refusalOf(error)] : result.warnings;
      const warnings = texts.map((text) => `group ${groupId} ${text}`);
      sent.get(groupId)?.warnings.push(...warnings);
      if (error && positions.length > 0) refusals.set(groupId, warnings[0]!);
      // A refused group is sent in every round, so that each round reports it.
      if (error) unsettled.add(groupId);
      if (!isOutdated && !isRetriable(result)) continue;
      unsettled.add(groupId);
      failure = error
        ? new OttlaError(error.code, `the target cannot store group ${groupId}: ${error.message}`)
        : (failure ?? OUTDATED);
    }
    for (const [groupId, entry] of sent)
      this.#stored.set(groupId, unsettled.has(groupId) ? { ...entry, content: "" } : entry);
    const warnings = reading.groups.flatMap(
      ({ groupId }) => this.#stored.get(groupId)?.warnings ?? [],
    );
    return { warnings: [...new Set([...reading.warnings, ...warnings])], refusals, failure };
  }

  async #idsOf(names: readonly string[]): Promise<Map<TopicId, string>> {
    const { topics } = await this.#context.source.describe(names);
    return new Map(topics.map(({ name, topicId }) => [topicId, name]));
  }
}

const OUTDATED = new OttlaError(
  "UNSTABLE_OFFSET_COMMIT",
  "the groups' positions on the source are still changing",
);

/** No broker lists the groups of a partition that has no leader, or whose leader is changing. */
function checkCoordinators(...clusters: [SourceCluster, SourceCluster]): void {
  const [before = [], after = []] = clusters.map(
    ({ topics }) => topics.find(({ name }) => name === OFFSETS_TOPIC)?.partitions,
  );
  const at = after.findIndex(
    ({ leader, leaderEpoch }, index) =>
      leader === NONE || leaderEpoch !== before[index]?.leaderEpoch,
  );
  if (at < 0) return;
  throw new OttlaError(
    "COORDINATOR_NOT_AVAILABLE",
    `${OFFSETS_TOPIC}-${at} has no stable leader on the source, so its groups cannot be read`,
  );
}

function refusalOf({ code, message }: GroupError): string {
  // The target has a group of another type with that id.
  const advice =
    code === "GROUP_ID_NOT_FOUND" ? "; to copy it, delete that group on the target" : "";
  return `is not copied: ${message}${advice}`;
}

function lossObstacle(loss: string): string {
  return `${loss}; fix that, or leave it out with --groups`;
}

function sourceIds(topics: readonly CopiedTopic[]): Map<TopicId, string> {
  return new Map(topics.map(({ name, sourceId }) => [sourceId, name]));
}

function hasPositions({ positions }: SourceGroup): boolean {
  return positions.length > 0;
}

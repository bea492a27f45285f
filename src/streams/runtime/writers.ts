/** Finds the streams applications that write this one's inputs, and reads their groups' offsets. */
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { decodeNote } from "../core/time/stamps.ts";
import type { Subtopology } from "../plan.ts";
import { decodeInputNotes, hasNotes, timeNoteOf } from "./core/commit-notes.ts";
import { ASSIGNOR_NAME } from "./core/task-assignor.ts";
import {
  type Backlog,
  inputsBefore,
  type WriterInput,
  WriterProgress,
} from "./core/writer-progress.ts";
import { confirmedEnds, QUESTION_TIMEOUT_MS } from "./log-ends.ts";
import type { TaskParts } from "./task.ts";

/** The pause between two searches grows with the number of groups, which bounds the load on the brokers. */
const PAUSE_PER_GROUP_MS = 250;
const MAX_PAUSE_MS = 60_000;
const PARALLEL_GROUPS = 16;

/** An input of an application, and the outputs that it leads to. */
type Route = Pick<WriterInput, "topic" | "outputs">;

export class Writers {
  readonly #parts: TaskParts;
  /** By application id. */
  readonly #inputs = new Map<string, readonly WriterInput[]>();
  /** Since when an application has had no instance: in cluster time (or -1), and on the monotonic clock. */
  readonly #stopped = new Map<string, { readonly clusterMs: number; readonly ownMs: number }>();
  /** Only the topics that have writers. */
  readonly #progress = new Map<string, WriterProgress>();
  /** The groups of plain consumers, with their member counts. They are not read again while those stay the same. */
  readonly #others = new Map<string, number>();
  /** The result of `inputsBefore` for each topic, until any offsets are read again. */
  readonly #before = new Map<string, readonly WriterInput[]>();
  #firstSearchMs: number | undefined;
  #nextSearchMs: number | undefined;

  constructor(parts: TaskParts) {
    this.#parts = parts;
    // The reader's own group is read only if a topic turns out to depend on its progress.
    const { applicationId } = parts.settings;
    const unread = { applicationId, offsets: new Map(), processed: new Map() };
    this.#inputs.set(
      applicationId,
      plannedRoutes(parts.subtopologies).map((route) => ({ ...route, ...unread })),
    );
  }

  /** The moment up to which the topic's writers have processed their input, on the monotonic clock. */
  caughtUpMs(topic: string): number {
    if (this.#nextSearchMs === undefined) return -Infinity;
    if (this.#inputsBefore(topic).length === 0) return Infinity;
    return this.#progress.get(topic)?.caughtUpMs ?? -Infinity;
  }

  /** What is known about an unreachable group stays as it is. */
  async search(signal: AbortSignal): Promise<void> {
    const { clients, settings } = this.#parts;
    if (clients.nowMs() < (this.#nextSearchMs ?? -Infinity)) return;
    this.#firstSearchMs ??= clients.nowMs();
    const groups = await this.#list(signal);
    const counts = new Map(groups.map(({ groupId, members }) => [groupId, members]));
    for (const [id, count] of this.#others) if (counts.get(id) !== count) this.#others.delete(id);
    const unread = groups.filter(
      (group) =>
        group.type === "classic" &&
        !this.#others.has(group.groupId) &&
        group.groupId !== settings.applicationId,
    );
    while (unread.length > 0) {
      await Promise.allSettled(
        unread.splice(0, PARALLEL_GROUPS).map(async ({ groupId, members }) => {
          if (!(await this.#read(groupId, signal))) this.#others.set(groupId, members);
        }),
      );
    }
    // Applications often start together, so the first searches follow each other closely.
    const nowMs = clients.nowMs();
    const earlyMs = (nowMs - this.#firstSearchMs) / 4;
    this.#nextSearchMs =
      nowMs + Math.min((groups.length + 1) * PAUSE_PER_GROUP_MS, earlyMs, MAX_PAUSE_MS);
  }

  /** Renews `caughtUpMs`. */
  async follow(topic: string, signal: AbortSignal): Promise<void> {
    const { clients, settings, warnings } = this.#parts;
    const ids = new Set(this.#inputsBefore(topic).map(({ applicationId }) => applicationId));
    if (ids.size === 0) return void this.#progress.delete(topic);
    const atMs = clients.nowMs();
    await Promise.all([...ids].map((id) => this.#read(id, signal)));
    const all = this.#inputsBefore(topic);
    const found = await Promise.all(all.map((each) => this.#backlogs(each, signal)));
    const progress =
      this.#progress.get(topic) ?? new WriterProgress(settings.stoppedWriterTimeoutMs);
    this.#progress.set(topic, progress);
    const awaited = new Map<WriterInput, Backlog[]>();
    for (const [at, input] of all.entries()) {
      const left = this.#withoutStopped(topic, progress, found[at]!);
      if (left.length > 0 || found[at]!.length === 0) awaited.set(input, left);
    }
    // Nothing gets through an input that has stopped, so the applications before it are not awaited either.
    const inputs = inputsBefore(topic, settings.applicationId, [...awaited.keys()]);
    const backlogs = inputs.flatMap((input) => awaited.get(input)!);
    const behind = progress.observe({ atMs, inputs, backlogs });
    if (behind !== undefined) warnings.onWriterBehind(topic, behind, atMs - behind.sinceMs);
  }

  /** `Admin` would first describe the offsets topic, which brokers log as a denial for most users. */
  async #list(signal: AbortSignal): Promise<{ groupId: string; members: number; type: string }[]> {
    const { cluster } = this.#parts.feed;
    const call = { signal, timeoutMs: QUESTION_TIMEOUT_MS };
    const answers = await Promise.allSettled(
      cluster.cache
        .brokers()
        .map(({ id }) => cluster.connection(id)?.call("ListGroups", { states: [] }, call)),
    );
    return answers.flatMap((each) => (each.status === "fulfilled" && each.value?.groups) || []);
  }

  #inputsBefore(topic: string): readonly WriterInput[] {
    const known = this.#before.get(topic);
    if (known !== undefined) return known;
    const { applicationId } = this.#parts.settings;
    const inputs = inputsBefore(topic, applicationId, [...this.#inputs.values()].flat());
    this.#before.set(topic, inputs);
    return inputs;
  }

  /** Leaves out the backlogs that have passed `stoppedWriterTimeoutMs`. */
  #withoutStopped(
    topic: string,
    progress: WriterProgress,
    backlogs: readonly Backlog[],
  ): Backlog[] {
    const { clients, settings, warnings } = this.#parts;
    const emptyMs = ({ applicationId }: Backlog): number =>
      Math.max(0, clients.nowMs() - (this.#stopped.get(applicationId)?.ownMs ?? Infinity));
    const stopped = backlogs.filter(
      (each) => progress.hasStopped(each) || emptyMs(each) >= settings.stoppedWriterTimeoutMs,
    );
    if (stopped[0] !== undefined) warnings.onWriterStopped(topic, stopped[0]);
    return backlogs.filter((each) => !stopped.includes(each));
  }

  /** Returns false if the group is no streams application, is gone, or is not visible to this user. */
  async #read(applicationId: string, signal: AbortSignal): Promise<boolean> {
    const { clients, settings, subtopologies } = this.#parts;
    const call = { signal, timeoutMs: QUESTION_TIMEOUT_MS };
    try {
      const offsets = await clients.admin.listGroupOffsets(applicationId, call);
      const [group] = await clients.admin.describeGroups([applicationId], call);
      const { members = [], protocol = "", stateTimestampMs = -1 } = group ?? {};
      // The reader's own commits can be from an earlier version, and then hide a cycle through a new input.
      const isReader = applicationId === settings.applicationId;
      const routes = isReader ? plannedRoutes(subtopologies) : notedRoutes(offsets, members);
      if (routes.length === 0) {
        this.#forget(applicationId);
        // An application has no notes before its first commit, or after an operator has moved its offsets.
        return protocol === ASSIGNOR_NAME || (protocol === "" && members.length > 0);
      }
      if (members.length > 0) this.#stopped.delete(applicationId);
      else await this.#noteStopped(applicationId, stateTimestampMs, signal);
      const inputs = routes.map(({ outputs, topic }): WriterInput => {
        const commits = offsets.filter((each) => each.topic === topic);
        const committed = new Map(commits.map((each) => [each.partition, each.offset]));
        const processed = new Map(
          commits.map(({ metadata, partition }) => [
            partition,
            decodeNote(timeNoteOf(metadata)).saved.join(),
          ]),
        );
        return { applicationId, topic, outputs, offsets: committed, processed };
      });
      this.#inputs.set(applicationId, inputs);
      this.#before.clear();
      return true;
    } catch (thrown) {
      const { code } = toOttlaError(thrown);
      if (code !== "GROUP_ID_NOT_FOUND" && code !== "GROUP_AUTHORIZATION_FAILED") throw thrown;
      this.#forget(applicationId);
      return false;
    }
  }

  /** This machine's clock may be wrong, so without the cluster time the timeout counts from now. */
  async #noteStopped(applicationId: string, clusterMs: number, signal: AbortSignal): Promise<void> {
    if (this.#stopped.get(applicationId)?.clusterMs === clusterMs) return;
    const { clients } = this.#parts;
    const call = { signal, timeoutMs: QUESTION_TIMEOUT_MS };
    const nowMs = await clients.admin.clusterTime(call).catch(() => undefined);
    const agoMs = nowMs === undefined || clusterMs < 0 ? 0 : Math.max(0, nowMs - clusterMs);
    this.#stopped.set(applicationId, { clusterMs, ownMs: clients.nowMs() - agoMs });
  }

  #forget(applicationId: string): void {
    if (applicationId === this.#parts.settings.applicationId) return;
    this.#stopped.delete(applicationId);
    if (this.#inputs.delete(applicationId)) this.#before.clear();
  }

  async #backlogs(
    { applicationId, offsets, processed, topic }: WriterInput,
    signal: AbortSignal,
  ): Promise<Backlog[]> {
    const { clients, feed } = this.#parts;
    const described = await clients.find(topic, signal);
    if (described === undefined) return [];
    const partitions = described.partitions.map((_, partition) => ({ topic, partition }));
    const ends = await confirmedEnds(feed.cluster, partitions, signal);
    // An application that has stopped cannot read past the marker of its own last transaction.
    const markers = Number(this.#stopped.has(applicationId) && topic.endsWith("-repartition"));
    return ends.flatMap((listed, partition) => {
      if (listed === undefined)
        throw new OttlaError("LEADER_NOT_AVAILABLE", `${topic}-${partition} has a new leader`);
      const offset = Math.max(0, offsets.get(partition) ?? 0);
      const end = listed.offset - markers;
      const progress = [offset, processed.get(partition)].join();
      return offset < end ? { applicationId, topic, partition, offset, progress, end } : [];
    });
  }
}

function plannedRoutes(subtopologies: readonly Subtopology[]): Route[] {
  return subtopologies.flatMap(({ outputs, sources }) =>
    sources.map(({ topic }) => ({ topic, outputs })),
  );
}

/** There are none if the group has no notes. */
function notedRoutes(
  offsets: readonly { readonly topic: string; readonly metadata: string }[],
  members: readonly { readonly topics: readonly string[] }[],
): Route[] {
  if (!offsets.some(({ metadata }) => hasNotes(metadata))) return [];
  // A group keeps the offsets of an input that a deployment has removed.
  const subscribed = members.flatMap(({ topics }) => topics);
  const topics = new Set(subscribed.length > 0 ? subscribed : offsets.map(({ topic }) => topic));
  return [...topics].map((topic) => ({
    topic,
    outputs: offsets
      .filter((each) => each.topic === topic)
      .flatMap(({ metadata }) => decodeInputNotes(metadata).outputs),
  }));
}

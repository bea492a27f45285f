/**
 * Assigns tasks: all partitions with one number of a subtopology's sources go to one member. It is
 * cooperative (KIP-429), and prefers a task's owner, then a member with the task's state on disk. A task
 * that must move stays with its owner until the next one has restored it (KIP-441).
 */

import type { SharingAssignor } from "../../../client/consumer/group/core/member.ts";
import { contains } from "../../../client/consumer/group/core/partition-lists.ts";
import {
  arrayOf,
  boolean,
  int32,
  object,
  optional,
  type Shape,
  string,
} from "../../../client/shapes.ts";
import { text, utf8 } from "../../../core/base/bytes.ts";
import { murmur2 } from "../../../core/base/murmur2.ts";
import { compareText } from "../../../core/base/text.ts";
import {
  AssignmentBuilder,
  type Assignments,
  type AssignorMember,
  type PartitionCounts,
} from "../../../core/group/assignors/assignor.ts";
import { assignSticky, type Claim } from "../../../core/group/assignors/sticky.ts";
import type { TopicPartitions } from "../../../core/group/classic/consumer-protocol.ts";
import { ASSIGNOR_NAME } from "../../../core/model/streams-marks.ts";

/** A subtopology as the group sees it. Both lists are sorted. */
export interface Outline {
  readonly sources: readonly string[];
  readonly stores: readonly string[];
}

/** A member's user data, as JSON. */
export interface Report {
  /** "" if the member has no `advertisedUrl`. */
  readonly url: string;
  readonly outlines: readonly Outline[];
  /** The stores on the member's disk, named by `localName`. */
  readonly local: readonly string[];
  /** The awaited tasks that it has restored, by `taskId`. */
  readonly warm: readonly string[];
  /** It is closing, and keeps its tasks only until others have restored them. */
  readonly isLeaving?: boolean | undefined;
  /** Whether it was given its tasks as this version, and not before a restart. */
  readonly isCurrent?: boolean | undefined;
}

/** Every member receives one of these for each member, as JSON. */
interface Peer {
  readonly instanceId: string;
  readonly url: string;
  /** A hash of its outlines. */
  readonly version: number;
  readonly partitions: readonly TopicPartitions[];
  /** The tasks that are to move to it, by `taskId`. */
  readonly awaited: readonly string[];
  readonly isLeaving?: boolean | undefined;
}

/** Starts the name of a store that an outline lists only to outrank the same outline of an older version. */
export const TIME_STORE = "time of ";

const NO_REPORT: Report = { url: "", outlines: [], local: [], warm: [] };
const names = arrayOf(string);
const parseReport = object<Report>({
  url: string,
  outlines: arrayOf(object<Outline>({ sources: names, stores: names })),
  local: names,
  warm: names,
  isLeaving: optional(boolean),
  isCurrent: optional(boolean),
});
const parsePeers = arrayOf(
  object<Peer>({
    instanceId: string,
    url: string,
    version: int32,
    partitions: arrayOf(object<TopicPartitions>({ topic: string, partitions: arrayOf(int32) })),
    awaited: names,
    isLeaving: optional(boolean),
  }),
);

export function localName(store: string, partition: number): string {
  return `${store}-${partition}`;
}

/** `sources` is sorted. */
export function taskId(sources: readonly string[], partition: number): string {
  return `${sources[0]}-${partition}`;
}

export { ASSIGNOR_NAME };

export class TaskAssignor implements SharingAssignor {
  readonly name = ASSIGNOR_NAME;
  readonly protocol = "cooperative";
  /** False while a restarted member has the assignment of its earlier topology. */
  isCurrent = true;
  readonly #instanceId: string;
  readonly #report: () => Report;
  #peers: readonly Peer[] = [];
  #reportedWarm: readonly string[] = [];
  /** By member id, from the last `assign`. */
  #awaited = new Map<string, string[]>();

  constructor(instanceId: string, report: () => Report) {
    this.#instanceId = instanceId;
    this.#report = report;
  }

  get isAlone(): boolean {
    return this.#peers.length === 1;
  }

  /** The tasks that are to move here, by `taskId`. */
  get awaited(): readonly string[] {
    return this.#own?.awaited ?? [];
  }

  /** Whether every awaited task is restored, and the group does not know yet. */
  get hasNews(): boolean {
    const { awaited } = this;
    const { warm } = this.#report();
    const isNew = awaited.some((id) => !this.#reportedWarm.includes(id));
    return isNew && awaited.every((id) => warm.includes(id));
  }

  get #own(): Peer | undefined {
    return this.#peers.find(({ instanceId }) => instanceId === this.#instanceId);
  }

  /** The URL of the other member that has the partition, if there is one. */
  urlOf(topic: string, partition: number): string | undefined {
    const owner = this.#peers.find(({ partitions }) => contains(partitions, topic, partition));
    return owner?.instanceId === this.#instanceId ? undefined : owner?.url;
  }

  userData(): Uint8Array {
    const report = { isCurrent: this.isCurrent, ...this.#report() };
    this.#reportedWarm = report.warm;
    return utf8(JSON.stringify(report));
  }

  assign(counts: PartitionCounts, members: readonly AssignorMember[]): Assignments {
    const reports = new Map(members.map((member) => [member.memberId, reportOf(member)]));
    const staying = members.filter(({ memberId }) => reports.get(memberId)?.isLeaving !== true);
    const outlines = newestOutlines(staying.map(({ memberId }) => reports.get(memberId) as Report));
    const warmers = new Map(
      staying.flatMap(
        ({ memberId }) => reports.get(memberId)?.warm.map((id) => [id, memberId]) ?? [],
      ),
    );
    // The sticky assignor sees each outline as one topic, with a partition for each task.
    const tasks = new Map<string, number>();
    const owners = new Map<string, string[][]>();
    for (const [name, { sources }] of outlines) {
      const length = Math.min(...sources.map((topic) => counts.get(topic) ?? 0));
      tasks.set(name, length);
      owners.set(
        name,
        Array.from({ length }, (_, task) => ownersOf(members, sources, task)),
      );
    }
    const claimed = new Set<string>();
    const claimOf = ({ memberId, subscription }: AssignorMember): Claim => {
      const local = new Set(reports.get(memberId)?.local);
      const claims = (name: string, task: number, owning: readonly string[]): boolean => {
        const warmer = warmers.get(taskId(outlines.get(name)?.sources ?? [], task));
        if (warmer !== undefined) return warmer === memberId;
        if (owning.length > 0) return owning.includes(memberId);
        const hasState = outlines
          .get(name)
          ?.stores.some((store) => local.has(localName(store, task)));
        // Two claims would cancel each other.
        if (!hasState || claimed.has(`${name}${task}`)) return false;
        claimed.add(`${name}${task}`);
        return true;
      };
      const partitions = subscription.topics.map((topic) => ({
        topic,
        partitions: (owners.get(topic) ?? []).flatMap((owning, task) =>
          claims(topic, task, owning) ? [task] : [],
        ),
      }));
      return { generationId: subscription.generationId, partitions };
    };
    const candidates = staying.map((member) => {
      const topics = (reports.get(member.memberId) as Report).outlines.map(nameOf);
      return { ...member, subscription: { ...member.subscription, topics } };
    });
    const builder = new AssignmentBuilder(members);
    this.#awaited = new Map(members.map(({ memberId }) => [memberId, []]));
    for (const [memberId, wanted] of assignSticky(tasks, candidates, claimOf)) {
      const { warm } = reports.get(memberId) as Report;
      for (const { partitions, topic: name } of wanted) {
        const { sources } = outlines.get(name) as Outline;
        for (const task of partitions) {
          const owning = owners.get(name)?.[task] ?? [];
          if (owning.every((id) => id === memberId)) {
            for (const topic of sources) builder.add(memberId, topic, task);
            continue;
          }
          // A task that moves is withheld until its owner has revoked it and rejoined.
          this.#awaited.get(memberId)?.push(taskId(sources, task));
          if (warm.includes(taskId(sources, task))) continue;
          for (const topic of sources) {
            const keeper = keeperOf(members, reports, { name, topic, task });
            if (keeper !== undefined) builder.add(keeper, topic, task);
          }
        }
      }
    }
    return builder.finish();
  }

  share(members: readonly AssignorMember[], assignments: Assignments): Uint8Array {
    const peers = members.map((member): Peer => {
      const { isLeaving, outlines, url } = reportOf(member);
      const partitions = assignments.get(member.memberId) ?? [];
      return {
        instanceId: member.groupInstanceId ?? "",
        url,
        version: versionOf(outlines),
        partitions,
        awaited: this.#awaited.get(member.memberId) ?? [],
        isLeaving,
      };
    });
    return utf8(JSON.stringify(peers));
  }

  onShared(shared: Uint8Array): boolean {
    this.#peers = parsed(shared, parsePeers) ?? [];
    const { outlines, url } = this.#report();
    const own = this.#own;
    this.isCurrent = own === undefined || own.version === versionOf(outlines);
    return own?.url === url && this.isCurrent && own.isLeaving !== true;
  }
}

function ownersOf(
  members: readonly AssignorMember[],
  sources: readonly string[],
  task: number,
): string[] {
  return members
    .filter(({ subscription }) =>
      sources.some((topic) => contains(subscription.ownedPartitions, topic, task)),
    )
    .map(({ memberId }) => memberId);
}

/**
 * The owner that may keep a partition during a warm-up. One that has restarted as another version may
 * not, because it would skip the updates of stores that the task has had so far.
 */
function keeperOf(
  members: readonly AssignorMember[],
  reports: ReadonlyMap<string, Report>,
  { name, task, topic }: { readonly name: string; readonly topic: string; readonly task: number },
): string | undefined {
  const [owner = "", ...others] = ownersOf(members, [topic], task);
  const { isCurrent = false, outlines } = reports.get(owner) ?? NO_REPORT;
  const mayRun = isCurrent || outlines.some((outline) => nameOf(outline) === name);
  return mayRun && others.length === 0 ? owner : undefined;
}

/**
 * During a deployment, members disagree about the subtopology that reads a topic. The one with more
 * stores wins, because a member without a store would skip that store's updates.
 */
function newestOutlines(reports: readonly Report[]): Map<string, Outline> {
  const all = new Map(
    reports.flatMap(({ outlines }) => outlines).map((each) => [nameOf(each), each]),
  );
  const sorted = [...all].sort(
    ([leftName, left], [rightName, right]) =>
      right.stores.length - left.stores.length ||
      right.sources.length - left.sources.length ||
      compareText(leftName, rightName),
  );
  const taken = new Set<string>();
  for (const [name, { sources, stores }] of sorted) {
    const parts = [...sources, ...stores.map((store) => `store ${store}`)];
    if (sources.length === 0 || parts.some((part) => taken.has(part))) all.delete(name);
    else for (const part of parts) taken.add(part);
  }
  return all;
}

function nameOf({ sources, stores }: Outline): string {
  return JSON.stringify([sources, stores]);
}

function versionOf(outlines: readonly Outline[]): number {
  return murmur2(utf8(outlines.map(nameOf).join())) | 0;
}

/** A member with an unreadable report gets no tasks. */
function reportOf({ subscription: { userData } }: AssignorMember): Report {
  return (userData && parsed(userData, parseReport)) ?? NO_REPORT;
}

function parsed<Value>(bytes: Uint8Array, shape: Shape<Value>): Value | undefined {
  try {
    return shape(JSON.parse(text(bytes)), "userData");
  } catch {
    return undefined;
  }
}

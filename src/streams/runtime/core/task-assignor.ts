/**
 * Assigns tasks: all partitions with one number of a subtopology's sources go to one member. It is
 * cooperative (KIP-429), and prefers a task's owner, then a member with the task's state on disk.
 */

import type { SharingAssignor } from "../../../client/consumer/group/core/member.ts";
import { contains } from "../../../client/consumer/group/core/partition-lists.ts";
import { arrayOf, int32, object, type Shape, string } from "../../../client/shapes.ts";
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
import { HELD_SUFFIX } from "../../plan.ts";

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
}

/** Every member receives one of these for each member, as JSON. */
interface Peer {
  readonly instanceId: string;
  readonly url: string;
  /** A hash of its outlines. */
  readonly version: number;
  readonly partitions: readonly TopicPartitions[];
}

/** Starts the name of a store that an outline lists only to outrank the same outline of an older version. */
export const TIME_STORE = "time of ";

const NO_REPORT: Report = { url: "", outlines: [], local: [] };
const names = arrayOf(string);
const parseReport = object<Report>({
  url: string,
  outlines: arrayOf(object<Outline>({ sources: names, stores: names })),
  local: names,
});
const parsePeers = arrayOf(
  object<Peer>({
    instanceId: string,
    url: string,
    version: int32,
    partitions: arrayOf(object<TopicPartitions>({ topic: string, partitions: arrayOf(int32) })),
  }),
);

export function localName(store: string, partition: number): string {
  return `${store}-${partition}`;
}

export const ASSIGNOR_NAME = "ottla-streams";

export class TaskAssignor implements SharingAssignor {
  readonly name = ASSIGNOR_NAME;
  readonly protocol = "cooperative";
  /** False while a restarted member has the assignment of its earlier topology. */
  isCurrent = true;
  /** Whether a member runs this topology without watermarks, as 0.3.0 does. */
  hasOldPeer = false;
  readonly #instanceId: string;
  readonly #report: () => Report;
  #peers: readonly Peer[] = [];

  constructor(instanceId: string, report: () => Report) {
    this.#instanceId = instanceId;
    this.#report = report;
  }

  get isAlone(): boolean {
    return this.#peers.length === 1;
  }

  /** The URL of the other member that has the partition, if there is one. */
  urlOf(topic: string, partition: number): string | undefined {
    const owner = this.#peers.find(({ partitions }) => contains(partitions, topic, partition));
    return owner?.instanceId === this.#instanceId ? undefined : owner?.url;
  }

  userData(): Uint8Array {
    return utf8(JSON.stringify(this.#report()));
  }

  assign(counts: PartitionCounts, members: readonly AssignorMember[]): Assignments {
    const reports = new Map(members.map((member) => [member.memberId, reportOf(member)]));
    const outlines = newestOutlines([...reports.values()]);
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
    const candidates = members.map((member) => {
      const topics = (reports.get(member.memberId) as Report).outlines.map(nameOf);
      return { ...member, subscription: { ...member.subscription, topics } };
    });
    const builder = new AssignmentBuilder(members);
    for (const [memberId, wanted] of assignSticky(tasks, candidates, claimOf)) {
      for (const { partitions, topic: name } of wanted) {
        // A task that moves is withheld until its owner has revoked it and rejoined.
        const free = partitions.filter((task) =>
          owners.get(name)?.[task]?.every((id) => id === memberId),
        );
        for (const topic of (outlines.get(name) as Outline).sources) {
          for (const task of free) builder.add(memberId, topic, task);
        }
      }
    }
    return builder.finish();
  }

  share(members: readonly AssignorMember[], assignments: Assignments): Uint8Array {
    const peers = members.map((member): Peer => {
      const { outlines, url } = reportOf(member);
      const partitions = assignments.get(member.memberId) ?? [];
      return {
        instanceId: member.groupInstanceId ?? "",
        url,
        version: versionOf(outlines),
        partitions,
      };
    });
    return utf8(JSON.stringify(peers));
  }

  onShared(shared: Uint8Array): boolean {
    this.#peers = parsed(shared, parsePeers) ?? [];
    const { outlines, url } = this.#report();
    const own = this.#peers.find(({ instanceId }) => instanceId === this.#instanceId);
    this.isCurrent = own === undefined || own.version === versionOf(outlines);
    const old = versionOf(
      outlines.map(({ sources, stores }) => ({
        sources,
        stores: stores.filter(
          (name) => !name.startsWith(TIME_STORE) && !name.endsWith(HELD_SUFFIX),
        ),
      })),
    );
    this.hasOldPeer =
      old !== versionOf(outlines) && this.#peers.some(({ version }) => version === old);
    return own?.url === url && this.isCurrent;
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

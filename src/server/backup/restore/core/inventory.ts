/** What a point has, in a form that is small enough to compare many points. */

import { utf8 } from "../../../../core/base/bytes.ts";
import type { Rewind } from "../../../../core/metadata/mirror-cuts.ts";
import type { TopicOrigin } from "../../../../core/metadata/origins.ts";
import { isRecoveryBetweenEpochs, recoveriesOf } from "../../../../core/metadata/recoveries.ts";
import { LEADER_EPOCH_STEP } from "../../../../core/metadata/restores.ts";
import type { LeaderEpoch, Offset, TopicId } from "../../../../core/model/ids.ts";
import {
  isInternalTopic,
  TRANSACTION_STATE_TOPIC,
} from "../../../../core/model/internal-topics.ts";
import { formatAcl } from "../../../../core/security/acl/binding.ts";
import type { Checksum } from "../../../../core/tier/document.ts";
import type { Point } from "./plan.ts";

interface HeldLog {
  readonly start: Offset;
  /** The end without open transactions. Even an incomplete later point reaches it. */
  readonly stableEnd: Offset;
  readonly end: Offset;
}

interface HeldTopic {
  readonly id: TopicId;
  readonly isInternal: boolean;
  readonly leaderEpoch: LeaderEpoch;
  readonly origin?: TopicOrigin | undefined;
  readonly rewind?: Rewind | undefined;
  /** Undefined if the point has only the topic's settings. */
  readonly logs: readonly HeldLog[] | undefined;
}

export interface Inventory {
  readonly id: string;
  /** By name. In the restore of one topic, only that one. */
  readonly topics: ReadonlyMap<string, HeldTopic>;
  readonly users: ReadonlySet<string>;
  readonly acls: ReadonlySet<string>;
  /** The ids of all topics and data directories. A wiped cluster keeps none of them. */
  readonly ids: ReadonlySet<string>;
  /** Changes with the topics, users and ACLs, and with each election or restart, in which a log may go back. */
  readonly shape: number;
  /** Changes with each recovery and unclean election. */
  readonly lossCounts: string;
}

export type LackKind =
  | "topic"
  | "empty"
  | "replaced"
  | "restored"
  | "excluded"
  | "truncated"
  | "purged"
  | "user"
  | "acl";

/** Something that the chosen point lacks. */
export interface Lack {
  readonly kind: LackKind;
  readonly name: string;
  /** The last point that has it. */
  readonly point: string;
}

export function inventoryOf(
  id: string,
  { backups, image }: Point,
  only: string | undefined,
  crc32c: Checksum,
): Inventory {
  const brokers = [...image.brokers.values()];
  const users = only === undefined ? [...image.scramCredentials.keys()] : [];
  const acls = only === undefined ? [...image.acls.values()].map(formatAcl) : [];
  const shape: unknown[] = [brokers.map(({ incarnationId }) => incarnationId), users, acls];
  const topics = new Map<string, HeldTopic>();
  for (const { id: topicId, name, origin, partitions, rewind } of image.topics.values()) {
    if (only === undefined ? name === TRANSACTION_STATE_TOPIC : name !== only) continue;
    const own = backups.get(topicId);
    const logs =
      own &&
      partitions.map((_, partition) => {
        const { endOffset: end = 0, startOffset: start = 0, tail = [] } = own[partition] ?? {};
        return { start, stableEnd: tail[0]?.baseOffset ?? end, end };
      });
    const epochs = partitions.map(({ leaderEpoch }) => leaderEpoch);
    const isInternal = isInternalTopic(name);
    topics.set(name, {
      id: topicId,
      isInternal,
      leaderEpoch: epochs[0] ?? 0,
      origin,
      rewind,
      logs,
    });
    shape.push(topicId, epochs, own === undefined);
  }
  const ids = new Set([
    ...image.topics.keys(),
    ...brokers.flatMap(({ directories }) => directories),
  ]);
  return {
    id,
    topics,
    users: new Set(users),
    acls: new Set(acls),
    ids,
    lossCounts: [recoveriesOf(image), image.uncleanElectionsCount].join(),
    shape: crc32c(utf8(shape.join())),
  };
}

/** `points` are the chosen one and earlier ones, newest first. */
export function lacksOf(points: readonly Inventory[], isSingle: boolean): Lack[] {
  const found = new Map<string, Lack>();
  const [chosen, ...earlier] = points as [Inventory, ...Inventory[]];
  for (const [index, older] of earlier.entries()) {
    const add = (kind: LackKind, name: string, id = name): void => {
      if (!found.has(`${kind} ${id}`)) found.set(`${kind} ${id}`, { kind, name, point: older.id });
    };
    for (const [name, topic] of older.topics) {
      const kind = lackOf(topic, chosen.topics.get(name), isSingle);
      if (kind !== undefined && !found.has(`topic ${topic.id}`)) add(kind, name, topic.id);
      // A log that went back may have grown past its old end since, with other records.
      if (wentBack(topic, points[index]!.topics.get(name))) add("truncated", name, topic.id);
    }
    for (const user of older.users) if (!chosen.users.has(user)) add("user", user);
    for (const acl of older.acls) if (!chosen.acls.has(acl)) add("acl", acl);
  }
  return [...found.values()];
}

/** The last point before each recovery or unclean election. A log may have grown past its loss since. */
export function beforePossibleLosses(points: readonly Inventory[]): string[] {
  return points
    .filter((one, at) => at > 0 && one.lossCounts !== points[at - 1]!.lossCounts)
    .map(({ id }) => id);
}

/** The topics of another cluster's point, except those that `chosen` has from a restore. */
export function lacksOfOther(chosen: Inventory, other: Inventory): Lack[] {
  return [...other.topics].flatMap(([name, topic]): Lack[] => {
    const own = chosen.topics.get(name);
    if (isRestoredFrom(own, topic) || topic.isInternal || !hasRecords(topic)) return [];
    return [{ kind: own === undefined ? "topic" : "replaced", name, point: other.id }];
  });
}

/** The last point with contents from before the cluster lost all its disks. `points` are newest first. */
export function beforeWipe(points: readonly Inventory[]): Inventory | undefined {
  const wipe = points.findIndex(
    ({ ids }, at) => at > 0 && ![...ids].some((id) => points[at - 1]!.ids.has(id)),
  );
  const hasContents = ({ topics, users }: Inventory): boolean => topics.size + users.size > 0;
  const earlier = wipe < 0 ? [] : points.slice(wipe);
  const sources = [...(earlier.find(hasContents)?.topics ?? [])];
  // The operator has dealt with the wipe. Warnings still name what was not restored.
  if (sources.some(([name, topic]) => isRestoredFrom(points[0]!.topics.get(name), topic)))
    return undefined;
  return (
    earlier.find(({ topics }) => [...topics.values()].some(hasRecords)) ?? earlier.find(hasContents)
  );
}

function isRestoredFrom(own: HeldTopic | undefined, source: HeldTopic): boolean {
  return own !== undefined && !isShorter(own, source) && isRestoredAfter(own, source);
}

function isRestoredAfter(own: HeldTopic, source: HeldTopic): boolean {
  if (own.origin !== undefined) return own.origin.kind === "restored" && own.id !== source.id;
  // A topic from below level 12 has no origin, so only the step in its epochs shows a restore.
  if (isRecoveryBetweenEpochs(source.leaderEpoch, own.leaderEpoch)) return false;
  return own.leaderEpoch - source.leaderEpoch > LEADER_EPOCH_STEP / 2;
}

function lackOf(
  older: HeldTopic,
  own: HeldTopic | undefined,
  isSingle: boolean,
): LackKind | undefined {
  if (!hasRecords(older)) return own === undefined && !older.isInternal ? "empty" : undefined;
  if (own === undefined) return "topic";
  if (own.id !== older.id) return isRestoredAfter(own, older) ? "restored" : "replaced";
  if (own.logs === undefined) return "excluded";
  if (isShorter(own, older)) return "truncated";
  // In a whole cluster, retention moves some log start between any two points.
  const isPurged = ({ end, start }: HeldLog, at: number): boolean => {
    const log = own.logs![at];
    return (
      log !== undefined && start < Math.min(end, log.start) && (isSingle || log.start >= log.end)
    );
  };
  return !own.isInternal && older.logs!.some(isPurged) ? "purged" : undefined;
}

function isShorter(topic: HeldTopic, other: HeldTopic): boolean {
  return other.logs?.some(({ end }, at) => end > (topic.logs?.[at]?.end ?? 0)) === true;
}

function wentBack(older: HeldTopic, newer: HeldTopic | undefined): boolean {
  const logs = newer?.id === older.id ? newer.logs : undefined;
  const rewound = newer?.rewind?.epoch === older.rewind?.epoch ? [] : newer?.rewind?.endOffsets;
  return (
    logs?.some(
      ({ end }, at) => Math.min(end, rewound?.[at] ?? end) < (older.logs?.[at]?.stableEnd ?? 0),
    ) === true
  );
}

function hasRecords({ logs }: HeldTopic): boolean {
  return logs?.some(({ end, start }) => start < end) === true;
}

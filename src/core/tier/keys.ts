/**
 * Where things lie in the store. A cluster writes and deletes only below its own id.
 *
 *     <clusterId>/data/<topicId>/<partition>/<offset>-<epoch>-<revision>-<random>.log|.page|.manifest
 *     <clusterId>/points/<point>.point|.contents
 *     <clusterId>/tokens/<token>
 *     <clusterId>/kept/<topicId>.<random>
 *     <clusterId>/forks/<day>.<random>
 */
import type { ClusterId, LeaderEpoch, Offset, TopicPartition } from "../model/ids.ts";

export type PartitionObjectKind = "log" | "page" | "manifest";

/** An empty object with this suffix says that the object before the suffix is corrupt. */
export const DAMAGE_MARK = ".damaged";

export function dataFolder(clusterId: ClusterId): string {
  return `${clusterId}/data/`;
}

export function partitionFolder(clusterId: ClusterId, at: TopicPartition): string {
  return `${dataFolder(clusterId)}${at.topicId}/${at.partition}/`;
}

/** The commit for which an object was written. No other commit may introduce it. */
export interface Origin {
  readonly leaderEpoch: LeaderEpoch;
  readonly revision: number;
}

/** The random part keeps a PUT that completes late from replacing another object. */
export function objectName(
  kind: PartitionObjectKind,
  offset: Offset,
  { leaderEpoch, revision }: Origin,
  random: Uint8Array,
): string {
  return `${String(offset).padStart(20, "0")}-${leaderEpoch}-${revision}-${hex(random)}.${kind}`;
}

/** Undefined for a name that `objectName` did not make. */
export function originOf(name: string): Origin | undefined {
  const match = /^\d{20}-(\d+)-(\d+)-[0-9a-f]+\.(?:log|page|manifest)$/.exec(name);
  return match === null ? undefined : { leaderEpoch: Number(match[1]), revision: Number(match[2]) };
}

export function compareOrigins(a: Origin, b: Origin): number {
  return a.leaderEpoch - b.leaderEpoch || a.revision - b.revision;
}

export function keptFolder(clusterId: ClusterId): string {
  return `${clusterId}/kept/`;
}

export function forksFolder(clusterId: ClusterId): string {
  return `${clusterId}/forks/`;
}

/** Such as `2026-03-01`. */
export function dayOf(wallMs: number): string {
  return new Date(wallMs).toISOString().slice(0, 10);
}

/** The time is that of the token's catalog. */
export function tokenName(createdMs: number, random: Uint8Array): string {
  return `${Math.floor(createdMs)}-${hex(random)}`;
}

/** 0 for a token of release 0.3.0. */
export function timeOfToken(token: string): number {
  return Number(/^(\d+)-[0-9a-f]{16}$/.exec(token)?.[1] ?? 0);
}

export function tokensFolder(clusterId: ClusterId): string {
  return `${clusterId}/tokens/`;
}

export function pointsFolder(clusterId: ClusterId): string {
  return `${clusterId}/points/`;
}

/** Such as `20260301T120000.000Z-3fa9`. Ids sort by time. */
export function pointId(createdMs: number, random: Uint8Array): string {
  return `${new Date(createdMs).toISOString().replace(/[-:]/g, "")}-${hex(random)}`;
}

export function timeOfPointId(id: string): number {
  return Date.parse(id.replace(/^(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(.{7})-.*$/, "$1-$2-$3:$4:$5"));
}

export function isPointId(text: string): boolean {
  return /^\d{8}T\d{6}\.\d{3}Z-[0-9a-f]{1,32}$/.test(text);
}

function hex(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
}

/** Phrases that the explanations of all types of group share. */

import type { GroupMemberDescription, TopicPartition } from "../../../client/index.ts";
import { formatDuration } from "../../../core/base/quantities.ts";
import { count } from "../../../core/base/text.ts";
import { printable } from "./wording.ts";

export type FindingKind =
  | "no-members"
  | "rebalancing"
  | "not-joined"
  | "not-assigned"
  | "not-revoked"
  | "member-away"
  | "migrating"
  | "held-by-locks"
  | "no-leader"
  | "unknown-partition"
  | "out-of-range"
  | "nobody-has-it"
  | "unknown-topic"
  | "open-transaction"
  | "not-committing"
  | "hidden-topics"
  | "paused"
  | "idle-members"
  | "waiting"
  | "no-partitions"
  | "done";

export interface Finding {
  readonly kind: FindingKind;
  readonly sentence: string;
}

/** How many partitions or members are listed by name. The rest are counted. */
export const NAMED_COUNT = 5;

export function nameOf({ partition, topic }: TopicPartition): string {
  return `${topic}-${partition}`;
}

export function named({
  clientId,
  groupInstanceId,
  host,
  memberId,
}: GroupMemberDescription): string {
  const instance = groupInstanceId === null ? "" : `instance ${groupInstanceId}, `;
  return printable(`member ${memberId} (${instance}client ${clientId || '""'} on ${host})`);
}

export function capital(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

export function list(names: readonly string[]): string {
  const shown = names.slice(0, NAMED_COUNT).join(", ");
  const left = names.length - NAMED_COUNT;
  return left > 0 ? `${shown} and ${left} more` : shown;
}

export function more(kind: FindingKind, found: number, what: string): Finding[] {
  const left = found - NAMED_COUNT;
  if (left <= 0) return [];
  return [{ kind, sentence: `The same applies to ${count(left, `more ${what}`)}.` }];
}

export function ago(timeMs: number, nowMs: number): string {
  return `${new Date(timeMs).toISOString()} (${formatDuration(Math.max(0, nowMs - timeMs))} ago)`;
}

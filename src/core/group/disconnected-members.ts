/**
 * The members whose client has closed its connection, and which asked to leave in that case. Such a
 * member is removed after a short time in which another member, a witness, stayed connected. A proxy
 * that goes down leaves no witness, in whatever order it closes the connections, because only a member
 * whose own closing is reported can be one.
 */
import { DeadlineQueue, type Timed } from "../coordinator/deadline-queue.ts";

/** Enough for a backoff, finding the coordinator and two TLS handshakes on a long link. */
export const RECONNECT_MS = 5_000;
/** The default session timeout. A member that is still listed then has expired anyway. */
const LONGEST_MS = 45_000;

/** Both maps have the time since when, by member id, oldest first. */
interface WatchedGroup extends Timed {
  readonly groupId: string;
  readonly disconnected: Map<string, number>;
  readonly witnesses: Map<string, number>;
}

export interface Disconnected {
  readonly groupId: string;
  readonly memberIds: readonly string[];
}

/** Whether it would be reported if the member's client closed its connection. */
export type IsWatched = (groupId: string, memberId: string) => boolean;

export class DisconnectedMembers {
  readonly #byGroup = new Map<string, WatchedGroup>();
  readonly #deadlines = new DeadlineQueue<WatchedGroup>();
  readonly #isWatched: IsWatched;

  constructor(isWatched: IsWatched) {
    this.#isWatched = isWatched;
  }

  get nextDeadlineMs(): number {
    return this.#deadlines.nextMs;
  }

  add(groupId: string, memberId: string, nowMs: number): void {
    const group = this.#byGroup.get(groupId) ?? {
      groupId,
      disconnected: new Map(),
      witnesses: new Map(),
      deadlineMs: Infinity,
      queuedMs: Infinity,
    };
    this.#byGroup.set(groupId, group);
    group.witnesses.delete(memberId);
    if (!group.disconnected.has(memberId)) group.disconnected.set(memberId, nowMs);
    this.#schedule(group);
  }

  /** The member has reconnected, or left. */
  remove(groupId: string, memberId: string): void {
    const group = this.#byGroup.get(groupId);
    if (group === undefined) return;
    group.disconnected.delete(memberId);
    group.witnesses.delete(memberId);
    this.#schedule(group);
  }

  /** The member reaches the coordinator, and could take over. */
  onHeard(groupId: string, memberId: string, nowMs: number): void {
    const group = this.#byGroup.get(groupId);
    if (group === undefined || memberId === "") return;
    if (group.witnesses.has(memberId) || group.disconnected.has(memberId)) return;
    if (!this.#isWatched(groupId, memberId)) return;
    group.witnesses.set(memberId, nowMs);
    this.#schedule(group);
  }

  takeDue(nowMs: number): Disconnected | undefined {
    const group = this.#deadlines.pop(nowMs);
    if (group === undefined) return undefined;
    const due = [...group.disconnected].filter(([, sinceMs]) => dueMs(group, sinceMs) <= nowMs);
    const memberIds = due.map(([memberId]) => memberId);
    for (const memberId of memberIds) group.disconnected.delete(memberId);
    this.#schedule(group);
    return { groupId: group.groupId, memberIds };
  }

  #schedule(group: WatchedGroup): void {
    const [sinceMs] = group.disconnected.values();
    this.#deadlines.set(group, sinceMs === undefined ? Infinity : dueMs(group, sinceMs));
    if (sinceMs === undefined) this.#byGroup.delete(group.groupId);
  }
}

function dueMs({ witnesses }: WatchedGroup, sinceMs: number): number {
  const [witnessedMs] = witnesses.values();
  if (witnessedMs === undefined) return sinceMs + LONGEST_MS;
  return Math.max(sinceMs, witnessedMs) + RECONNECT_MS;
}

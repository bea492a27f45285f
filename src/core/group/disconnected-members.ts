/**
 * The members whose client has closed its connection, and which asked to leave in that case. Such a
 * member is removed if it has not reconnected a short time after another member was heard. While a proxy
 * is down, no member is heard, so the group is as it was when the proxy returns.
 */
import { DeadlineQueue, type Timed } from "../coordinator/deadline-queue.ts";

/** Enough for a backoff, finding the coordinator and two TLS handshakes on a long link. */
export const RECONNECT_MS = 5_000;
/** The default session timeout. A member that is still listed then has expired anyway. */
const LONGEST_MS = 45_000;

export interface DisconnectedMember extends Timed {
  readonly groupId: string;
  readonly memberId: string;
}

export class DisconnectedMembers {
  readonly #byGroup = new Map<string, Map<string, DisconnectedMember>>();
  readonly #deadlines = new DeadlineQueue<DisconnectedMember>();

  get nextDeadlineMs(): number {
    return this.#deadlines.nextMs;
  }

  add(groupId: string, memberId: string, nowMs: number): void {
    this.remove(groupId, memberId);
    const member = { groupId, memberId, deadlineMs: Infinity, queuedMs: Infinity };
    this.#byGroup.set(groupId, (this.#byGroup.get(groupId) ?? new Map()).set(memberId, member));
    this.#deadlines.set(member, nowMs + LONGEST_MS);
  }

  remove(groupId: string, memberId: string): void {
    const members = this.#byGroup.get(groupId);
    const member = members?.get(memberId);
    if (members === undefined || member === undefined) return;
    this.#deadlines.set(member, Infinity);
    members.delete(memberId);
    if (members.size === 0) this.#byGroup.delete(groupId);
  }

  /** A member of the group reaches the coordinator, and could take over. */
  onHeard(groupId: string, nowMs: number): void {
    for (const member of this.#byGroup.get(groupId)?.values() ?? []) {
      this.#deadlines.set(member, Math.min(member.deadlineMs, nowMs + RECONNECT_MS));
    }
  }

  takeDue(nowMs: number): DisconnectedMember | undefined {
    const member = this.#deadlines.pop(nowMs);
    if (member !== undefined) this.remove(member.groupId, member.memberId);
    return member;
  }
}

/**
 * The members whose client has closed its connection, and which asked to leave in that case. They are
 * removed if they have not reconnected a short time after another member was heard. Each closed connection
 * starts that wait anew, so a proxy that goes down leaves the group as it is, in whatever order it closes them.
 */
import { DeadlineQueue, type Timed } from "../coordinator/deadline-queue.ts";

/** Enough for a backoff, finding the coordinator and two TLS handshakes on a long link. */
export const RECONNECT_MS = 5_000;
/** The default session timeout. A member that is still listed then has expired anyway. */
const LONGEST_MS = 45_000;

export interface Disconnected extends Timed {
  readonly groupId: string;
  readonly memberIds: Set<string>;
}

export class DisconnectedMembers {
  readonly #byGroup = new Map<string, Disconnected>();
  readonly #deadlines = new DeadlineQueue<Disconnected>();

  get nextDeadlineMs(): number {
    return this.#deadlines.nextMs;
  }

  add(groupId: string, memberId: string, nowMs: number): void {
    const fresh = {
      groupId,
      memberIds: new Set<string>(),
      deadlineMs: Infinity,
      queuedMs: Infinity,
    };
    const group = this.#byGroup.get(groupId) ?? fresh;
    group.memberIds.add(memberId);
    this.#byGroup.set(groupId, group);
    this.#deadlines.set(group, nowMs + LONGEST_MS);
  }

  remove(groupId: string, memberId: string): void {
    const group = this.#byGroup.get(groupId);
    if (!group?.memberIds.delete(memberId) || group.memberIds.size > 0) return;
    this.#deadlines.set(group, Infinity);
    this.#byGroup.delete(groupId);
  }

  /** A member of the group reaches the coordinator, and could take over. */
  onHeard(groupId: string, nowMs: number): void {
    const group = this.#byGroup.get(groupId);
    if (group) this.#deadlines.set(group, Math.min(group.deadlineMs, nowMs + RECONNECT_MS));
  }

  takeDue(nowMs: number): Disconnected | undefined {
    const group = this.#deadlines.pop(nowMs);
    if (group !== undefined) this.#byGroup.delete(group.groupId);
    return group;
  }
}

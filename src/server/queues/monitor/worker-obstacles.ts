/** Remembers the share groups whose fetches an ACL or a quota has recently blocked on this broker. */
import { LIMITS } from "../../../core/model/limits.ts";
import type { WorkerObstacle } from "../../../core/queue/messages.ts";
import type { Clock } from "../../../ports/clock.ts";

export type NoteObstacle = (groupId: string, obstacle: WorkerObstacle, forMs?: number) => void;

const GROUPS_COUNT = 1_000;
/** A refused worker usually exits, so the refusal is not repeated. */
const REMEMBERED_MS = 600_000;

export class WorkerObstacles {
  readonly #clock: Clock;
  /** Oldest first. */
  readonly #groups = new Map<string, { obstacle: WorkerObstacle; atMs: number; forMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  readonly note: NoteObstacle = (groupId, obstacle, forMs = REMEMBERED_MS) => {
    if (groupId.length > LIMITS.groupIdCharacters) return;
    const groups = this.#groups;
    groups.delete(groupId);
    groups.set(groupId, { obstacle, atMs: this.#clock.monotonicMs(), forMs });
    if (groups.size > GROUPS_COUNT) groups.delete(groups.keys().next().value as string);
  };

  /** A refusal no longer counts once the group has worked again, which was `quietMs` ago. */
  of(groupId: string, quietMs: number): WorkerObstacle | undefined {
    const noted = this.#groups.get(groupId);
    if (noted === undefined) return undefined;
    const { atMs, forMs, obstacle } = noted;
    const limitMs = obstacle === "throttled" ? forMs : Math.min(forMs, quietMs + 5_000);
    return this.#clock.monotonicMs() - atMs < limitMs ? obstacle : undefined;
  }
}

/** Tracks the time up to which one partition of a mirror has all of its source's records. */
import type { LeaderEpoch, Offset } from "../../../core/model/ids.ts";

export class CatchUp {
  atMs = -Infinity;
  /** An end that the leader of this epoch has listed. Infinity while it is being asked. */
  listedEnd: { readonly leaderEpoch: LeaderEpoch; readonly offset: Offset } | undefined = {
    leaderEpoch: 0,
    offset: 0,
  };
  /** The oldest and the newest end of the source that the mirror has not reached. */
  #goals: { readonly offset: Offset; readonly atMs: number }[] = [];

  lagOf(offset: Offset): number {
    return Math.max(0, (this.#goals.at(-1)?.offset ?? 0) - offset);
  }

  onSourceEnd(offset: Offset, leaderEpoch: LeaderEpoch, sentMs: number): void {
    const isCurrent =
      this.listedEnd?.leaderEpoch === leaderEpoch && offset >= this.listedEnd.offset;
    const goal = { offset, atMs: isCurrent ? sentMs : -Infinity };
    this.#goals = [this.#goals[0] ?? goal, goal];
  }

  onMirrorEnd(offset: Offset): void {
    while (this.#goals[0] !== undefined && this.#goals[0].offset <= offset)
      this.atMs = Math.max(this.atMs, this.#goals.shift()!.atMs);
  }

  /** The earlier leader may have been deposed at any time since `confirmedAtMs`, without knowing it. */
  onLeaderChanged(confirmedAtMs: number): void {
    this.atMs = Math.min(this.atMs, confirmedAtMs);
    this.#goals = this.#goals.map(({ atMs, offset }) => ({
      offset,
      atMs: Math.min(atMs, confirmedAtMs),
    }));
  }

  onRecordsLost(): void {
    this.atMs = -Infinity;
  }
}

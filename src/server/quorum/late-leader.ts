/**
 * Leaves a leader whose messages are queued on its link. Its appends would hold off an election for
 * long after it has stepped down. The answers to this broker's heartbeats show the delay.
 */
import type { BrokerId } from "../../core/model/ids.ts";
import { majorityCount } from "../../core/model/majority.ts";
import { isMuchFaster } from "../../core/model/slow-disk.ts";
import type { Raft } from "../../core/raft/raft.ts";
import type { RaftPeers } from "./raft-peers.ts";

export class LateLeader {
  readonly #peers: RaftPeers;
  readonly #lateMs: number;
  /** By voter: when the last heartbeat that it has answered was sent. This node is never late. */
  readonly #askedMs = new Map<BrokerId, number>();

  constructor(peers: RaftPeers, lateMs: number) {
    this.#peers = peers;
    this.#lateMs = lateMs;
  }

  onAnswer({ leader, self, voters }: Raft, id: BrokerId, tookMs: number, nowMs: number): void {
    this.#askedMs.set(id, nowMs - tookMs).set(self.id, nowMs);
    if (leader?.id !== id || tookMs <= this.#lateMs) return;
    // Without a prompt majority, nobody could replace it, or the queue is on this node's own link.
    const prompt = voters.filter((voter) =>
      isMuchFaster(nowMs - (this.#askedMs.get(voter.id) ?? Number.NEGATIVE_INFINITY), tookMs),
    );
    if (prompt.length < majorityCount(voters.length)) return;
    this.#peers.endLagging(leader, nowMs - this.#lateMs);
  }
}

/**
 * Moves the Raft leadership, and so the controller's role, to a better voter. Raft itself keeps any leader
 * that a majority hears, however late and in whichever direction.
 *
 * - A leader hands over to a voter that more nodes can connect to (`reach.ts`). Until then it fences no
 *   broker, because the fault may be in its own connections.
 * - The followers replace a slow leader by an ordinary election. It is not asked to hand over, because that
 *   message would wait in the same queue as its appends. The pre-vote keeps it if they lack a majority, or disagree.
 */
import type { BrokerId, LogIndex, Term } from "../../core/model/ids.ts";
import { majorityCount } from "../../core/model/majority.ts";
import type { Raft } from "../../core/raft/raft.ts";
import { betterConnected, isUnreachable, reachOf, type Successor } from "../../core/raft/reach.ts";
import type { Logger } from "../../ports/logger.ts";
import type { RaftPeers } from "./raft-peers.ts";

const CHECK_MS = 500;
/** Voters notice a dead or returning node at different times, so a difference must last this long. */
const LASTING_MS = 3_000;
/** A voter that has been silent for this long cannot take over, and its reach may be outdated. */
const SILENT_MS = 1_000;

/** What this voter's judge has concluded from the heartbeats. */
export interface NodeHealth {
  /** The brokers whose sessions with this voter are broken or overdue, and their last heartbeats' times. */
  lostSessions(): ReadonlyMap<BrokerId, number>;
  isSlow(id: BrokerId): boolean;
}

export class LeaderChoice {
  readonly #logger: Logger;
  readonly #peers: RaftPeers;
  readonly #health: () => NodeHealth | undefined;
  /** The term whose leader this follower wants replaced, and its last campaign for that. */
  #challenge: { readonly term: Term; campaignedMs: number } | undefined;
  #reach = 0;
  #checkedMs = Number.NEGATIVE_INFINITY;
  #worseForMs = 0;
  /** This leader's commit index at the last two checks. A distant voter never has the newest one. */
  #committed: readonly [older: LogIndex, newer: LogIndex] = [0, 0];

  constructor(logger: Logger, peers: RaftPeers, health: () => NodeHealth | undefined) {
    this.#logger = logger;
    this.#peers = peers;
    this.#health = health;
  }

  /** As of the last measurement. */
  get reach(): number {
    return this.#reach;
  }

  /** Whether a majority has connected to this leader, and no voter that could take over has a greater reach. */
  isBestConnected(raft: Raft, nowMs: number): boolean {
    this.measure(raft);
    if (isUnreachable(this.#reach, raft.voters)) return false;
    return this.#successor(raft, nowMs) === undefined;
  }

  /** Every voter is told of a change at once, because the fencing of a dead broker waits for it. */
  measure({ role, voters }: Raft): void {
    if (role === "observer") return;
    const reach = reachOf(
      this.#peers.contacts(this.#health()?.lostSessions() ?? new Map()),
      voters,
    );
    if (reach === this.#reach) return;
    this.#reach = reach;
    for (const voter of voters) this.#peers.sayHelloTo(voter);
  }

  /** Whether this voter wants its leader replaced. */
  hasSlowLeader({ term }: Raft): boolean {
    return this.#challenge?.term === term;
  }

  tick(raft: Raft, nowMs: number): void {
    if (nowMs - this.#checkedMs < CHECK_MS || raft.role === "observer") return;
    this.#checkedMs = nowMs;
    this.#challengeSlowLeader(raft, nowMs);
    this.#committed = raft.role === "leader" ? [this.#committed[1], raft.commitIndex] : [0, 0];
    // A follower counts too, so that an unreachable one hands over as soon as it is elected.
    this.#worseForMs = this.isBestConnected(raft, nowMs) ? 0 : this.#worseForMs + CHECK_MS;
    const better = this.#successor(raft, nowMs);
    if (better === undefined || this.#worseForMs <= LASTING_MS) return;
    this.#worseForMs = 0;
    if (!raft.transferLeadership(better.node)) return;
    this.#logger.warn("Transferring leadership to a voter that is connected to more nodes", {
      to: better.node.id,
      reachHere: this.#reach,
      reachThere: better.reach,
      action: "Check the network between this node and the others, in both directions.",
    });
  }

  #isSlow(id: BrokerId): boolean {
    return this.#health()?.isSlow(id) === true;
  }

  #challengeSlowLeader(raft: Raft, nowMs: number): void {
    const { leader, self, term, voters } = raft;
    if (leader === undefined) return;
    const others = voters.filter((node) => node.id !== leader.id && this.#peers.isConnected(node));
    const isReplaceable = others.length + 1 >= majorityCount(voters.length);
    if (leader.id === self.id || !isReplaceable || !this.#isSlow(leader.id)) {
      this.#challenge = undefined;
      return;
    }
    if (this.#challenge?.term !== term) {
      this.#logger.warn("Voting to replace a slow leader", { leader: leader.id, term });
      this.#challenge = { term, campaignedMs: Number.NEGATIVE_INFINITY };
    }
    // The role would otherwise go round between bad voters.
    if (this.#isSlow(self.id) || isUnreachable(this.#reach, voters)) return;
    if (nowMs - this.#challenge.campaignedMs < LASTING_MS) return;
    this.#challenge.campaignedMs = nowMs;
    raft.campaign();
  }

  /** A better connected voter that could take over at once. Undefined unless this node leads. */
  #successor({ followers }: Raft, nowMs: number): Successor | undefined {
    const able = followers
      .filter(({ voter, matchIndex }) => voter && matchIndex >= this.#committed[0])
      .filter(({ node }) => this.#peers.isHeardSince(node, nowMs - SILENT_MS))
      // A voter whose own heartbeats are late lowers the reach of all others, and so seems the best.
      .filter(({ node }) => !this.#isSlow(node.id))
      .flatMap(({ node }) => {
        const { observer = true, reach = 0 } = this.#peers.helloOf(node) ?? {};
        return observer ? [] : { node, reach };
      });
    return betterConnected(this.#reach, able);
  }
}

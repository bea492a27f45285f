/** Tells the leader this voter's reach, and transfers leadership to a voter with a greater one. */
import type { Term } from "../../core/model/ids.ts";
import { sameNode } from "../../core/raft/messages.ts";
import type { Raft } from "../../core/raft/raft.ts";
import { betterConnected, reachOf, type Successor } from "../../core/raft/reach.ts";
import type { Logger } from "../../ports/logger.ts";
import type { RaftPeers } from "./raft-peers.ts";
import { TICK_MS } from "./raft-tick.ts";

const CHECK_MS = 500;
/** Voters notice a dead or returning node at different times, so a difference must last this long. */
const LASTING_MS = 3_000;
/** By this time a new leader has handed over, if another voter is better connected. */
export const REACH_SETTLED_MS = 2 * LASTING_MS;

export class RaftReach {
  readonly #logger: Logger;
  readonly #peers: RaftPeers;
  #reach = 0;
  /** The term whose leader knows `#reach`. */
  #reportedTerm: Term | undefined;
  #checkedMs = Number.NEGATIVE_INFINITY;
  #worseForMs = 0;

  constructor(logger: Logger, peers: RaftPeers) {
    this.#logger = logger;
    this.#peers = peers;
  }

  /** As of the last check. */
  get reach(): number {
    return this.#reach;
  }

  tick(raft: Raft, nowMs: number): void {
    if (nowMs - this.#checkedMs < CHECK_MS || raft.role === "observer") return;
    this.#checkedMs = nowMs;
    this.#measure(raft);
    const better = betterConnected(this.#reach, this.#successors(raft));
    this.#worseForMs = better === undefined ? 0 : this.#worseForMs + CHECK_MS;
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

  #measure({ leader, term, voters }: Raft): void {
    const reach = reachOf(this.#peers.contacts(), voters);
    if (reach !== this.#reach) this.#reportedTerm = undefined;
    this.#reach = reach;
    if (leader === undefined || this.#reportedTerm === term) return;
    this.#reportedTerm = term;
    this.#peers.sayHelloTo(leader);
  }

  /** The voters that could take over at once. Empty unless this node leads. */
  #successors({ commitIndex, followers }: Raft): readonly Successor[] {
    const hellos = this.#peers.hellos().filter(({ observer }) => !observer);
    return followers
      .filter(({ voter, matchIndex }) => voter && matchIndex >= commitIndex)
      .filter(({ lastContactTicksAgo }) => lastContactTicksAgo * TICK_MS <= CHECK_MS)
      .map(({ node }) => ({
        node,
        reach: hellos.find((one) => sameNode(one.node, node))?.reach ?? 0,
      }));
  }
}

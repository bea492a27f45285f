/**
 * Tells the other voters this voter's reach, and transfers leadership to a voter with a greater one.
 * Until then the controller fences no broker, because the fault may be in its own connections.
 */
import type { BrokerId, LogIndex } from "../../core/model/ids.ts";
import type { Raft } from "../../core/raft/raft.ts";
import { betterConnected, isUnreachable, reachOf, type Successor } from "../../core/raft/reach.ts";
import type { Logger } from "../../ports/logger.ts";
import type { RaftPeers } from "./raft-peers.ts";

const CHECK_MS = 500;
/** Voters notice a dead or returning node at different times, so a difference must last this long. */
const LASTING_MS = 3_000;
/** A voter that has been silent for this long cannot take over, and its reach may be outdated. */
const SILENT_MS = 1_000;

/** The brokers whose sessions with this voter are broken or overdue, and their last heartbeats' times. */
export type LostSessions = () => ReadonlyMap<BrokerId, number>;

export class RaftReach {
  readonly #logger: Logger;
  readonly #peers: RaftPeers;
  readonly #lostSessions: LostSessions;
  #reach = 0;
  #checkedMs = Number.NEGATIVE_INFINITY;
  #worseForMs = 0;
  /** This leader's commit index at the last two checks. A distant voter never has the newest one. */
  #committed: readonly [older: LogIndex, newer: LogIndex] = [0, 0];

  constructor(logger: Logger, peers: RaftPeers, lostSessions: LostSessions = () => new Map()) {
    this.#logger = logger;
    this.#peers = peers;
    this.#lostSessions = lostSessions;
  }

  /** As of the last measurement. */
  get reach(): number {
    return this.#reach;
  }

  /** Whether a majority has connected to this leader, and no other voter has a greater reach. */
  isBestConnected(raft: Raft, nowMs: number): boolean {
    this.measure(raft);
    if (isUnreachable(this.#reach, raft.voters)) return false;
    return this.#successor(raft, nowMs) === undefined;
  }

  /** Every voter is told of a change at once, because the fencing of a dead broker waits for it. */
  measure({ role, voters }: Raft): void {
    if (role === "observer") return;
    const reach = reachOf(this.#peers.contacts(this.#lostSessions()), voters);
    if (reach === this.#reach) return;
    this.#reach = reach;
    for (const voter of voters) this.#peers.sayHelloTo(voter);
  }

  tick(raft: Raft, nowMs: number): void {
    if (nowMs - this.#checkedMs < CHECK_MS || raft.role === "observer") return;
    this.#checkedMs = nowMs;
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

  /** A better connected voter that could take over at once. Undefined unless this node leads. */
  #successor({ followers }: Raft, nowMs: number): Successor | undefined {
    const able = followers
      .filter(({ voter, matchIndex }) => voter && matchIndex >= this.#committed[0])
      .filter(({ node }) => this.#peers.isHeardSince(node, nowMs - SILENT_MS))
      .flatMap(({ node }) => {
        const { observer = true, reach = 0 } = this.#peers.helloOf(node) ?? {};
        return observer ? [] : { node, reach };
      });
    return betterConnected(this.#reach, able);
  }
}

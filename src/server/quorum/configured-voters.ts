/** The voters that the configuration names, and how a leader brings the quorum in line with them. */

import type { VoterAddress } from "../../core/config/broker-config.ts";
import type { BrokerId } from "../../core/model/ids.ts";
import { sameNode } from "../../core/raft/messages.ts";
import type { Raft } from "../../core/raft/raft.ts";
import type { Ports } from "../../ports/ports.ts";
import type { RaftPeers } from "./raft-peers.ts";
import { TICK_MS } from "./raft-tick.ts";

/** A voter that has been unreachable for this long is not merely restarting or rebooting. */
const RESTART_MS = 5 * 60_000;

export interface ConfiguredVotersOptions {
  readonly brokerId: BrokerId;
  /**
   * `controller.quorum.voters`. A broker that is not listed is an observer, or a former voter that
   * is about to be removed from the voter set.
   */
  readonly voters: readonly VoterAddress[];
  /** Voters that are known by address only; `addVoter` reports each one later. Default 0. */
  readonly undiscoveredCount?: number;
}

export class ConfiguredVoters {
  readonly #ports: Ports;
  readonly #brokerId: BrokerId;
  readonly #voters: VoterAddress[];
  #undiscoveredCount: number;
  #includesSelf: boolean;

  constructor(ports: Ports, { brokerId, voters, undiscoveredCount = 0 }: ConfiguredVotersOptions) {
    this.#ports = ports;
    this.#brokerId = brokerId;
    this.#voters = [...voters];
    this.#undiscoveredCount = undiscoveredCount;
    this.#includesSelf = voters.some(({ id }) => id === brokerId);
  }

  /** The voters whose ids are known. */
  get known(): readonly VoterAddress[] {
    return this.#voters;
  }

  get hasUndiscovered(): boolean {
    return this.#undiscoveredCount > 0;
  }

  /** A node that is not a configured voter leads only if no other can, and hands over at once. */
  get includesSelf(): boolean {
    return this.#includesSelf;
  }

  /** An address that has not answered yet may be this node's own. */
  get mayVote(): boolean {
    return this.#includesSelf || this.#undiscoveredCount > 0;
  }

  addDiscovered(voter: VoterAddress): void {
    this.#undiscoveredCount--;
    this.#voters.push(voter);
    if (voter.id === this.#brokerId) this.#includesSelf = true;
  }

  /**
   * Transfers leadership to a configured voter that has all committed entries. The choice is random
   * because, during a rolling restart, the chosen node may not know yet that it is a configured
   * voter and may transfer leadership back.
   */
  handOver(raft: Raft, peers: RaftPeers): boolean {
    const { commitIndex, followers } = raft;
    const candidates = followers.filter(
      ({ node, voter, matchIndex }) =>
        voter &&
        matchIndex >= commitIndex &&
        peers.isConnected(node) &&
        this.#voters.some(({ id }) => id === node.id),
    );
    if (candidates.length === 0) return false;
    const target = candidates[this.#ports.random.below(candidates.length)];
    return raft.transferLeadership(target?.node);
  }

  maybeReplaceVoter(raft: Raft, peers: RaftPeers): void {
    const next = raft.replacementStep([...this.#desiredIds(raft, peers)]);
    if (next === undefined) return;
    const result = raft.proposeVoters(next);
    if ("index" in result) {
      this.#ports.logger.info("Changing the voter set of the metadata quorum", {
        index: result.index,
        voters: next.map(({ id, directoryId }) => `${id}@${directoryId}`),
      });
    }
  }

  /**
   * Returns the ids that should be voters: those in the local configuration, current voters that
   * still consider themselves voters, and current voters that may only be restarting. A leader
   * whose configuration lists too few voters must not remove the others.
   */
  #desiredIds(raft: Raft, peers: RaftPeers): Set<BrokerId> {
    const ids = new Set(this.#voters.map(({ id }) => id));
    // A voter that is down may be behind an address that has not answered: it keeps its vote.
    if (this.#undiscoveredCount > 0) for (const { id } of raft.voters) ids.add(id);
    const hellos = peers.hellos();
    for (const { node, voter, lastContactTicksAgo } of raft.followers) {
      if (!voter) continue;
      const hello = hellos.find((other) => sameNode(other.node, node));
      const stays = hello ? !hello.observer : lastContactTicksAgo * TICK_MS < RESTART_MS;
      if (stays) ids.add(node.id);
    }
    return ids;
  }
}

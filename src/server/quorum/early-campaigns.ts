/** Starts an election before the election timeout: when the cluster starts, or its leader dies. */

import { majorityCount } from "../../core/model/majority.ts";
import type { RaftNode } from "../../core/raft/messages.ts";
import type { Raft } from "../../core/raft/raft.ts";
import type { Timer } from "../../ports/clock.ts";
import type { Ports } from "../../ports/ports.ts";
import type { RaftPeers } from "./raft-peers.ts";
import type { WantedVoters } from "./wanted-voters.ts";

/** Spreads the campaigns of followers that lost their leader at the same moment. */
const CAMPAIGN_JITTER_MS = 60;

export interface EarlyCampaignsOptions {
  /** The driver replaces the core when the cluster forms. */
  readonly raft: () => Raft;
  readonly peers: RaftPeers;
  readonly voters: WantedVoters;
  readonly reconnectGraceMs: number;
  readonly isClosing: () => boolean;
  readonly onCampaign: () => void;
}

export class EarlyCampaigns {
  readonly #ports: Ports;
  readonly #options: EarlyCampaignsOptions;
  readonly #raft: () => Raft;
  readonly #peers: RaftPeers;
  #campaignTimer: Timer | undefined;

  constructor(ports: Ports, options: EarlyCampaignsOptions) {
    this.#ports = ports;
    this.#options = options;
    this.#raft = options.raft;
    this.#peers = options.peers;
  }

  /** Campaigns early if the broken stream was the leader's. */
  onLost(node: RaftNode): void {
    const { leader } = this.#raft();
    if (leader === undefined || leader.id !== node.id || this.#raft().role === "leader") return;
    if (leader.directoryId !== node.directoryId) return;
    // This node grants votes from now on, but delays its own campaign in case the stream
    // reconnects.
    this.#raft().leaderUnreachable();
    if (!this.#options.voters.includesSelf) return;
    const delayMs = this.#options.reconnectGraceMs + this.#ports.random.below(CAMPAIGN_JITTER_MS);
    this.#campaignAfter(delayMs, () => !this.#peers.isConnected(leader));
  }

  /**
   * Avoids waiting for an election timeout when the whole cluster starts. As soon as a majority is
   * reachable and there is no leader, the voters request pre-votes in the order of their ids. If a
   * leader exists but has not yet contacted this node, the other voters refuse.
   */
  maybeCampaignAtStart(): void {
    const { voters, leader, role, self } = this.#raft();
    if (leader !== undefined || role !== "follower" || this.#campaignTimer !== undefined) return;
    if (!this.#options.voters.includesSelf) return;
    const reachable = voters.filter((node) => this.#peers.isConnected(node)).length + 1;
    if (reachable < majorityCount(voters.length)) return;
    const rank = voters.findIndex((node) => node.id === self.id);
    this.#campaignAfter(rank * CAMPAIGN_JITTER_MS, () => true);
  }

  cancel(): void {
    this.#campaignTimer?.cancel();
    this.#campaignTimer = undefined;
  }

  #campaignAfter(delayMs: number, isWanted: () => boolean): void {
    const { leader, term } = this.#raft();
    this.#campaignTimer?.cancel();
    const timer = this.#ports.timers.after(delayMs, () => {
      this.#campaignIfStill(() => {
        const raft = this.#raft();
        return raft.term === term && raft.leader?.id === leader?.id && isWanted();
      })
        .catch((error: unknown) => this.#ports.fatal("a campaign failed", error))
        .finally(() => {
          if (this.#campaignTimer === timer) this.#campaignTimer = undefined;
        });
    });
    this.#campaignTimer = timer;
  }

  /** Processes pending input first, since it may hold a message or a new stream from the leader. */
  async #campaignIfStill(isWanted: () => boolean): Promise<void> {
    await this.#ports.timers.yield();
    await this.#ports.timers.yield();
    if (this.#options.isClosing() || !isWanted() || this.#raft().role !== "follower") return;
    this.#raft().campaign();
    this.#options.onCampaign();
  }
}

/**
 * Connects one broker's Raft core to timers, streams, the disk and the state machine. Input is
 * applied to the core immediately. The resulting work runs once per event loop turn (`#turn`), so
 * that inputs that arrive together share messages and fsyncs.
 */

import { assert } from "../../core/base/assert.ts";
import { EMPTY_BYTES } from "../../core/base/bytes.ts";
import type { VoterAddress } from "../../core/config/broker-config.ts";
import { BOOTSTRAP_SERVERS } from "../../core/config/quorum-bootstrap.ts";
import { OttlaError } from "../../core/model/errors.ts";
import {
  type BrokerId,
  type ClusterId,
  type LogIndex,
  NONE,
  type Term,
} from "../../core/model/ids.ts";
import { LIMITS } from "../../core/model/limits.ts";
import { majorityCount } from "../../core/model/majority.ts";
import { LOWEST_METADATA_VERSION } from "../../core/model/metadata-version.ts";
import type { HistogramName } from "../../core/model/metrics.ts";
import { isMuchFaster, SLOW } from "../../core/model/slow-brokers.ts";
import { decodeVoters, includesNode } from "../../core/raft/membership.ts";
import {
  type RaftEntry,
  type RaftMessage,
  type RaftNode,
  sameNode,
} from "../../core/raft/messages.ts";
import { Raft } from "../../core/raft/raft.ts";
import type { PersistedState, RaftWrite, SnapshotInstall } from "../../core/raft/state.ts";
import type { Timer } from "../../ports/clock.ts";
import type { Ports } from "../../ports/ports.ts";
import { OncePerTurn } from "../concurrency/once-per-turn.ts";
import { RaftLog } from "../storage/raft/raft-log.ts";
import { nextFormationStep, type RaftHello } from "./cluster-formation.ts";
import { committedDigest, contradicts } from "./committed-digest.ts";
import { type DialList, dialListOf, NOBODY } from "./dial-list.ts";
import { EarlyCampaigns } from "./early-campaigns.ts";
import { LeaderChoice, type NodeHealth } from "./leader-choice.ts";
import type { MetadataLog, MetadataLogStatus, MetadataStateMachine } from "./metadata-log.ts";
import { RaftPeers, type RaftStream } from "./raft-peers.ts";
import { RaftProposals } from "./raft-proposals.ts";
import { SnapshotSender } from "./raft-snapshot-sender.ts";
import { type SnapshotSettings, SnapshotWriter } from "./raft-snapshot-writer.ts";
import { TICK_MS } from "./raft-tick.ts";
import { type ConfiguredVotersOptions, WantedVoters } from "./wanted-voters.ts";

export interface RaftDriverOptions extends ConfiguredVotersOptions, SnapshotSettings {
  /** The registered endpoint at which a stored voter is dialled. Default: INTERNAL. */
  readonly listenerName?: string;
  /** A follower campaigns after one to two timeouts without hearing from a leader. At least 200. */
  readonly electionTimeoutMs: number;
  /** A leader is considered dead if its streams break and do not reconnect within this time. */
  readonly reconnectGraceMs: number;
  /** `broker.session.timeout.ms`. A leader keeps the streams of a node that pauses for less. */
  readonly sessionTimeoutMs?: number;
  /** Default: no node is slow, and the reach follows the Raft streams alone. */
  readonly health?: () => NodeHealth | undefined;
  /** The cluster that the data directory belongs to, or undefined if there is none yet. */
  readonly clusterId: ClusterId | undefined;
  /** A running cluster has this long to dial an empty node, which then founds none. Default 0. */
  readonly formationDelayMs?: number | undefined;
  readonly stateMachine: MetadataStateMachine;
}

const HEARTBEAT_MS = 250;
/** The timer passes several ticks at once, so that an idle process wakes less often. */
const TIMER_MS = 125;
/** A timer this late means that the event loop stalled and input is waiting to be read. */
const STALL_MS = 200;
/**
 * A leader sends a heartbeat every 250 ms and each is answered, so a stream that is silent for this
 * long is dead even if its keepalives succeed. The timeout must cover the largest message on a slow
 * link, because an interrupted message is resent from its start.
 */
const SILENCE_MS = 10_000;
/** After this time, a node that still has no leader logs the reason. */
const NO_LEADER_WARNING_MS = 10_000;
/** Limit on the messages that are buffered until this node has persisted its cluster formation. */
const EARLY_MESSAGES_COUNT = 1_000;

export class RaftDriver implements MetadataLog {
  /** Called when `sessionVoters` may have changed. */
  onVoters: () => void = () => undefined;
  readonly #ports: Ports;
  readonly #options: RaftDriverOptions;
  readonly #log: RaftLog;
  readonly #peers: RaftPeers;
  readonly #proposals = new RaftProposals();
  readonly #sender: SnapshotSender;
  readonly #snapshots: SnapshotWriter;
  readonly #voters: WantedVoters;
  readonly #campaigns: EarlyCampaigns;
  readonly #choice: LeaderChoice;
  readonly #turns: OncePerTurn;
  readonly #timerMs: number;
  readonly #tickTimer: Timer;
  #raft: Raft;
  #clusterId: ClusterId | undefined;
  /** The core runs only when `joined`. Until then it does not know its voters and must not send. */
  #membership: "unformed" | "forming" | "joined";
  #early: RaftMessage[] = [];
  #dialList: DialList = NOBODY;
  /** What the dial list was last made from, apart from the peers' hellos. */
  #dialInputs: readonly unknown[] = [];

  /** The term for which `becomeActive` was called on the state machine. */
  #activeTerm: Term | undefined;
  #announced: { readonly leaderId: BrokerId; readonly term: Term };
  /** The last term whose leader this node has known. */
  #ledTerm: Term = NONE;
  /** Includes former voters, because a voter's old identity is removed before its new one is added. */
  readonly #voterDirectories = new Map<BrokerId, string>();
  /** `othersMs`: how long the other voters took to commit the write's first entry without this one. */
  #writing: { sinceMs: number; othersMs?: number; readonly done: Promise<void> } | undefined;

  readonly #openedMs: number;
  /** The time for which this node has run. A stall does not count, because no hello is read in it. */
  #ranMs = 0;
  #loggedNoLeader = false;
  /** The last tick at which this node knew a leader, or could not have one yet. */
  #ledMs: number | undefined;
  #lastTickMs: number;
  /** The last tick at which this node was a follower with a working stream to its leader. */
  #followedMs = Number.NEGATIVE_INFINITY;
  #tickDebtMs = 0;
  #recovering: boolean;
  #closing: Promise<void> | undefined;

  private constructor(
    ports: Ports,
    options: RaftDriverOptions,
    opened: { log: RaftLog; persisted: PersistedState },
  ) {
    const { log, persisted } = opened;
    this.#ports = ports;
    this.#options = options;
    this.#log = log;
    this.#clusterId = options.clusterId;
    this.#voters = new WantedVoters(ports, options, () => options.stateMachine.image?.voters);
    const isNew = log.isPristine && options.clusterId === undefined;
    this.#membership = this.#voters.mayVote && isNew ? "unformed" : "joined";
    this.#raft = this.#newRaft(persisted);
    this.#voterSetApplied(persisted.snapshot?.voters ?? []);
    this.#announced = { leaderId: NONE, term: this.#raft.term };
    this.#turns = new OncePerTurn(ports, () => this.#turn());
    this.#sender = new SnapshotSender(ports, log, {
      send: (message) => this.#peers.send(message),
      onDamaged: () => this.#snapshots.take(),
    });
    this.#peers = new RaftPeers(ports, {
      self: this.#raft.self,
      isVoter: (id) =>
        this.#dialList.voterIds.includes(id) || this.#voters.known.some((each) => each.id === id),
      hello: () => ({
        type: "hello",
        node: this.#raft.self,
        clusterId: this.#clusterId,
        empty: log.isPristine && this.#clusterId === undefined,
        formation: log.formation,
        observer: !this.#voters.mayVote,
        recoveries: options.stateMachine.recoveries ?? [],
        committed: committedDigest(this.#raft, ports.codecs.crc32c),
        reach: this.#choice.reach,
        lowestLevel: LOWEST_METADATA_VERSION,
        ...(this.#dialList.voters.length > 0 && { voters: this.#dialList.voters }),
      }),
      recoveries: () => options.stateMachine.recoveries,
      contradicts: (digest) => contradicts(this.#raft, digest, ports.codecs.crc32c),
      isLeaderless: () =>
        this.#lastTickMs - (this.#ledMs ?? this.#openedMs) >= NO_LEADER_WARNING_MS,
      onHello: () => this.#onHello(),
      onMessage: (message) => this.#onMessage(message),
      onLost: (node) => this.#onLost(node),
      onMoved: () => this.onVoters(),
    });
    this.#choice = new LeaderChoice(ports.logger, this.#peers, () => options.health?.());
    const core = { raft: () => this.#raft, isClosing: () => this.#closing !== undefined };
    this.#snapshots = new SnapshotWriter(ports, log, { ...options, ...core });
    this.#campaigns = new EarlyCampaigns(ports, {
      ...core,
      peers: this.#peers,
      voters: this.#voters,
      reconnectGraceMs: options.reconnectGraceMs,
      onCampaign: () => this.#turns.schedule(),
    });
    this.#recovering = false;
    this.#openedMs = ports.clock.monotonicMs();
    this.#lastTickMs = this.#openedMs;
    this.#timerMs = Math.max(TICK_MS, Math.min(TIMER_MS, options.electionTimeoutMs / 8));
    this.#tickTimer = ports.timers.every(this.#timerMs, () => this.#onTick());
  }

  /**
   * Opens and verifies the log, loads the state machine from the newest snapshot and connects to
   * the voters. Rejects with the errors of `RaftLog.open`.
   */
  static async open(ports: Ports, options: RaftDriverOptions): Promise<RaftDriver> {
    const { voters, brokerId, dataDirectory, clusterId, undiscoveredCount = 0 } = options;
    const votersCount = voters.length + undiscoveredCount;
    assert(votersCount > 0, "there is at least one voter");
    const soleVoter = votersCount === 1 && voters[0]?.id === brokerId;
    const { log, persisted, snapshot } = await RaftLog.open(ports, {
      dataDirectory,
      brokerId,
      soleVoter,
      mayHaveGrown: true,
    });
    if (soleVoter && log.isPristine && clusterId !== undefined) {
      await log.close();
      // The node would wait forever for a peer to send it the voter set.
      throw new OttlaError(
        "DIRECTORY_DAMAGED",
        `log.dirs belong to cluster ${clusterId}, but none of them holds the metadata log and there is no other voter to fetch it from. Check whether a directory was left out or metadata.log.dir was changed`,
        { field: "log.dirs" },
      );
    }
    const driver = new RaftDriver(ports, options, { log, persisted });
    if (snapshot !== undefined) driver.#load(snapshot);
    const isRecovered = Boolean(options.stateMachine.recoveries?.length);
    if (undiscoveredCount > 0 && !isRecovered && driver.#isClusterOfOne()) {
      await driver.close();
      throw clusterOfOne(options);
    }
    driver.#redial();
    driver.#maybeForm();
    driver.#turns.schedule();
    return driver;
  }

  /** The configured voters whose ids are known. */
  get knownVoters(): readonly VoterAddress[] {
    return this.#voters.known;
  }

  /** Whether this node counts itself among the voters that the cluster should have. */
  get isWanted(): boolean {
    return this.#voters.includesSelf;
  }

  /** The nodes that may become the active controller. `undiscoveredCount` more have no address. */
  get sessionVoters(): Required<Pick<ConfiguredVotersOptions, "voters" | "undiscoveredCount">> {
    const { addresses, voterIds } = this.#dialList;
    const { known, undiscoveredCount } = this.#voters;
    if (voterIds.length === 0) return { voters: known, undiscoveredCount };
    const voters = voterIds.flatMap(
      (id) => this.#peers.addressOf(id) ?? addresses.findLast((each) => each.id === id) ?? [],
    );
    return { voters, undiscoveredCount: voterIds.length - voters.length };
  }

  wantedVoterIds(): readonly BrokerId[] {
    return this.#voters.ids(this.#raft, this.#peers);
  }

  /** Adds a voter that discovery has identified. It is one of `undiscoveredCount`. */
  addVoter(voter: VoterAddress): void {
    assert(this.#voters.undiscoveredCount > 0, "a voter is discovered once");
    if (this.#closing !== undefined) return;
    this.#voters.addDiscovered(voter);
    this.#redial();
    if (this.#voters.mayVote) this.#onHello();
    else if (this.#membership === "unformed") this.#join();
    else this.#peers.sayHelloAgain();
  }

  /** Whether this node founded its cluster alone and is still the only voter. */
  #isClusterOfOne(): boolean {
    const { self, voters } = this.#raft;
    return [this.#log.formation, voters].every(
      (set) => set.length === 1 && includesNode(set, self),
    );
  }

  /** Whether most of this node's voters have another cluster id, so that this node is the stray one. */
  get isStray(): boolean {
    const { undiscoveredCount, voters } = this.sessionVoters;
    const others = voters.filter(({ id }) => this.#peers.differenceOf(id) === "cluster-id");
    return others.length >= majorityCount(voters.length + undiscoveredCount);
  }

  /** Whether the voter's controller is to be ignored. A stray node asks it, and the refusal ends it. */
  isForeign(id: BrokerId): boolean {
    const difference = this.#peers.differenceOf(id);
    return difference === "history" || (difference === "cluster-id" && !this.isStray);
  }

  /** Accepts a Raft stream that another broker opened. */
  accept(stream: RaftStream): void {
    this.#peers.accept(stream);
  }

  /** Sets the cluster id from the metadata records. Peers of other clusters are then refused. */
  setClusterId(clusterId: ClusterId): void {
    if (this.#clusterId === clusterId) return;
    this.#clusterId = clusterId;
    if (this.#closing === undefined) this.#peers.sayHelloAgain();
  }

  async propose(term: Term, payload: Uint8Array): Promise<LogIndex> {
    if (payload.length > LIMITS.raftEntryBytes) {
      throw new OttlaError(
        "MESSAGE_TOO_LARGE",
        `The metadata log entry is ${payload.length} bytes; at most ${LIMITS.raftEntryBytes} are allowed`,
      );
    }
    this.#resignAfterStall();
    if (this.#closing !== undefined)
      throw new OttlaError("SHUTTING_DOWN", "The broker is stopping");
    if (this.#activeTerm !== term || this.#raft.role !== "leader" || this.#raft.term !== term) {
      throw new OttlaError("NOT_CONTROLLER", `This node does not lead term ${term}`);
    }
    if (this.#proposals.size >= LIMITS.controllerPendingCount) {
      throw new OttlaError(
        "LIMIT_EXCEEDED",
        `${LIMITS.controllerPendingCount} proposals are already waiting to be committed`,
      );
    }
    const result = this.#raft.propose(payload);
    if ("refused" in result) {
      if (result.refused === "full") {
        throw new OttlaError(
          "LIMIT_EXCEEDED",
          `${LIMITS.raftUncommittedBytes} bytes are already waiting to be committed`,
        );
      }
      throw new OttlaError("NOT_CONTROLLER", "A leadership transfer is in progress");
    }
    this.#turns.schedule();
    return this.#proposals.wait(result.index, term, this.#ports.clock.monotonicMs());
  }

  status(): MetadataLogStatus {
    const raft = this.#raft;
    return {
      self: raft.self,
      clusterId: this.#clusterId,
      role: this.#membership === "joined" ? raft.role : "unformed",
      leaderId: raft.leader?.id ?? NONE,
      hasSlowLeader: this.#choice.hasSlowLeader(raft),
      term: raft.term,
      votedForId: raft.votedFor?.id ?? NONE,
      commitIndex: raft.commitIndex,
      appliedIndex: raft.appliedIndex,
      lastIndex: raft.lastIndex,
      voters: raft.voters,
      followers: raft.followers.map(({ node, voter, matchIndex, lastContactTicksAgo }) => ({
        node,
        voter,
        matchIndex,
        lastContactMs: lastContactTicksAgo * TICK_MS,
        isUnreachable: this.#peers.cannotDial(node),
      })),
    };
  }

  /** How long the current disk write has been pending, or 0 if there is none. */
  pendingWriteMs(): number {
    return this.#writing === undefined
      ? 0
      : this.#ports.clock.monotonicMs() - this.#writing.sinceMs;
  }

  isBestConnected(): boolean {
    return this.#choice.isBestConnected(this.#raft, this.#ports.clock.monotonicMs());
  }

  hellos(): readonly RaftHello[] {
    return this.#peers.hellos();
  }

  hasDialledSince(id: BrokerId, sinceMs: number): boolean {
    return this.#peers.hasDialledSince(id, sinceMs);
  }

  transferLeadership(): void {
    if (this.#raft.transferLeadership()) this.#turns.schedule();
  }

  resign(): void {
    this.#raft.resign();
    this.#turns.schedule();
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#tickTimer.cancel();
    this.#campaigns.cancel();
    this.#peers.close();
    this.#resign();
    await this.#writing?.done;
    await this.#log.close();
  }

  #newRaft(persisted: PersistedState): Raft {
    const { brokerId, electionTimeoutMs } = this.#options;
    const electionTicks = Math.max(4, Math.ceil(electionTimeoutMs / TICK_MS));
    return new Raft(
      {
        self: { id: brokerId, directoryId: this.#log.directoryId },
        electionTicks,
        heartbeatTicks: Math.max(
          1,
          Math.min(HEARTBEAT_MS / TICK_MS, Math.floor(electionTicks / 4)),
        ),
        random: (bound) => this.#ports.random.below(bound),
      },
      persisted,
    );
  }

  // ---- Input ----

  #onMessage(message: RaftMessage): void {
    if (this.#closing !== undefined) return;
    if (this.#membership !== "joined") {
      if (this.#early.length < EARLY_MESSAGES_COUNT) this.#early.push(message);
      return;
    }
    this.#resignAfterStall();
    // A voter that hears its leader refuses to vote, so a slow leader's messages must not count.
    if (message.type === "vote-request" && this.#choice.hasSlowLeader(this.#raft))
      this.#raft.leaderUnreachable();
    this.#raft.step(message);
    this.#scheduleIfNeeded();
  }

  #onHello(): void {
    this.#redial();
    this.#raft.setContacts(this.#peers.connected());
    if (this.#peers.isSuperseded || this.#peers.lacksCommitted(this.#raft.lastIndex)) {
      this.#raft.resign();
    }
    if (this.#membership === "joined") this.#campaigns.maybeCampaignAtStart();
    else this.#maybeForm();
  }

  #onLost(node: RaftNode): void {
    this.#raft.setContacts(this.#peers.connected());
    this.#choice.measure(this.#raft);
    this.#campaigns.onLost(node);
  }

  #redial(): void {
    if (this.#closing !== undefined) return;
    const { listenerName = "INTERNAL", stateMachine } = this.#options;
    const before = this.#dialList;
    this.#dialList = dialListOf({
      configured: this.#voters.known,
      image: stateMachine.image,
      listenerName,
      raftVoters: this.#raft.voters,
      leads: this.#raft.role === "leader",
      hellos: this.#peers.hellos(),
    });
    const { addresses, voters } = this.#dialList;
    if (JSON.stringify(voters) !== JSON.stringify(before.voters)) this.#peers.sayHelloAgain();
    this.#peers.dial(addresses);
    this.onVoters();
  }

  #redialIfChanged(): void {
    const { brokers, voters } = this.#options.stateMachine.image ?? {};
    if (voters === undefined && this.#dialList.voterIds.length === 0) return;
    const inputs = [brokers, voters, this.#raft.voters, this.#raft.role === "leader"];
    if (inputs.every((input, at) => input === this.#dialInputs[at])) return;
    this.#dialInputs = inputs;
    this.#redial();
  }

  #onTick(): void {
    const nowMs = this.#ports.clock.monotonicMs();
    const elapsedMs = nowMs - this.#lastTickMs;
    this.#lastTickMs = nowMs;
    this.#ranMs += Math.min(elapsedMs, this.#timerMs);
    if (this.#closing !== undefined) return;
    if (this.#raft.leader !== undefined || this.#membership !== "joined") this.#ledMs = nowMs;
    if (!this.#loggedNoLeader && nowMs - this.#openedMs >= NO_LEADER_WARNING_MS)
      this.#logWhyNoLeader();
    this.#maybeForm();
    if (this.#membership !== "joined") return;
    if (elapsedMs >= this.#timerMs + STALL_MS || this.#recovering) {
      // A write may have completed during the stall, so the stall does not count as disk latency.
      const writing = this.#writing;
      if (writing !== undefined) writing.sinceMs = Math.min(nowMs, writing.sinceMs + elapsedMs);
      this.#raft.stalled(Math.floor(elapsedMs / TICK_MS));
      this.#peers.resetSilenceTimers();
      this.#turns.schedule();
      if (!this.#recovering) {
        this.#recover().catch((error: unknown) => this.#ports.fatal("a tick failed", error));
      }
      return;
    }
    this.#tickDebtMs += elapsedMs;
    for (; this.#tickDebtMs >= TICK_MS; this.#tickDebtMs -= TICK_MS) this.#raft.tick();
    this.#afterTick(nowMs);
  }

  /** After a stall, timers fire before any socket is read. This processes input before it ticks. */
  async #recover(): Promise<void> {
    this.#recovering = true;
    await this.#ports.timers.yield();
    await this.#ports.timers.yield();
    this.#recovering = false;
    if (this.#closing !== undefined) return;
    this.#tickDebtMs = 0;
    this.#raft.tick();
    this.#afterTick(this.#ports.clock.monotonicMs());
  }

  #afterTick(nowMs: number): void {
    const { role } = this.#raft;
    if (role === "leader") {
      if (this.#isOutpaced()) {
        this.#ports.logger.warn("Resigning leadership because a metadata log write is stuck", {
          pendingMs: this.pendingWriteMs(),
          otherVotersMs: this.#writing?.othersMs,
        });
        this.#raft.resign();
      } else if (this.#voters.includesSelf || !this.#voters.handOver(this.#raft, this.#peers)) {
        this.#voters.maybeReplaceVoter(this.#raft, this.#peers);
      }
    }
    this.#choice.tick(this.#raft, nowMs);
    this.#endSilentStreams(nowMs);
    this.#sender.forgetIdle(nowMs);
    this.#scheduleIfNeeded();
  }

  /**
   * Whether the leader's write is stuck while a majority of the voters has stored the same entry
   * much sooner. Only then can a successor do better.
   */
  #isOutpaced(): boolean {
    const writing = this.#writing;
    if (writing === undefined || this.#raft.commitIndex <= this.#raft.durableIndex) return false;
    const pendingMs = this.pendingWriteMs();
    writing.othersMs ??= pendingMs;
    return pendingMs > SLOW.stuckMs && isMuchFaster(writing.othersMs, pendingMs);
  }

  /**
   * Closes silent streams on which a message is overdue. A leader expects responses from every node
   * that it replicates to. A node that does not hear its leader expects heartbeats or vote
   * responses from any voter.
   */
  #endSilentStreams(nowMs: number): void {
    const { followers, leader, role, voters } = this.#raft;
    const sinceMs = nowMs - SILENCE_MS;
    if (leader !== undefined && this.#peers.isHeardSince(leader, sinceMs)) this.#followedMs = nowMs;
    // Followers send nothing to each other. An election needs their idle streams, so the other
    // nodes first get time to answer.
    if (nowMs - this.#followedMs < this.#options.electionTimeoutMs) return;
    if (role === "leader") {
      // The other voters keep a paused node until the keepalive fails, and would seem better connected.
      const pausedSinceMs = nowMs - 2 * (this.#options.sessionTimeoutMs ?? 0);
      this.#peers.endSilent(Math.min(sinceMs, pausedSinceMs), (node) =>
        followers.some((follower) => sameNode(follower.node, node)),
      );
    } else {
      this.#peers.endSilent(sinceMs, (node) => includesNode(voters, node));
    }
  }

  /** A leader that stalled for an election timeout may have been replaced, so it resigns. */
  #resignAfterStall(): void {
    const silentMs = this.#ports.clock.monotonicMs() - this.#lastTickMs;
    if (silentMs < this.#options.electionTimeoutMs || this.#raft.role !== "leader") return;
    if (this.#raft.isSoleVoter) return;
    this.#raft.resign();
    this.#turns.schedule();
  }

  // ---- Forming a cluster ----

  /** Logs once why there is no leader, so that the operator does not have to guess. */
  #logWhyNoLeader(): void {
    this.#loggedNoLeader = true;
    const { leader, self, voters } = this.#raft;
    // The discovery reports the addresses that have not answered.
    if (leader !== undefined || voters.length > 0 || this.#voters.undiscoveredCount > 0) return;
    const reached = this.#peers.connected().map(({ id }) => id);
    const missing = this.#voters.known
      .map(({ id }) => id)
      .filter((id) => id !== self.id && !reached.includes(id));
    const { logger } = this.#ports;
    if (this.#membership !== "joined") {
      logger.warn("Waiting for all of controller.quorum.voters to connect and form the cluster", {
        missing,
      });
      return;
    }
    // This is only a warning, because the cause may be a network problem.
    logger.warn(
      "There is no metadata log here, and no leader to fetch it from. A majority of controller.quorum.voters must be running with their metadata logs. Start the missing voters, or restore raft, raft-mark and snapshots on those that lost them",
      { directory: this.#options.dataDirectory, missing },
    );
  }

  #maybeForm(): void {
    if (this.#membership !== "unformed" || this.#closing !== undefined) return;
    const voterIds = this.#voters.known.map(({ id }) => id);
    // No hello matches NONE, so a new cluster waits until every address has answered.
    if (this.#voters.undiscoveredCount > 0) voterIds.push(NONE);
    const step = nextFormationStep(this.#raft.self, voterIds, this.#peers.hellos());
    switch (step.type) {
      case "wait":
        return;
      case "observe":
        this.#join();
        return;
      case "form":
        if (this.#ranMs < (this.#options.formationDelayMs ?? 0)) return;
        this.#membership = "forming";
        this.#form(step.voters).catch((error: unknown) => {
          this.#ports.fatal("failed to write the metadata log", error);
        });
        return;
    }
  }

  async #form(voters: readonly RaftNode[]): Promise<void> {
    const persisted = await this.#log.form(voters);
    if (this.#closing !== undefined) return;
    this.#raft = this.#newRaft(persisted);
    this.#raft.setContacts(this.#peers.connected());
    this.#ports.logger.info("The metadata quorum has formed", {
      voters: voters.map(({ id, directoryId }) => `${id}@${directoryId}`),
    });
    this.#join();
    this.#campaigns.maybeCampaignAtStart();
  }

  /** The founders tell this cluster from another one with the same id. Only its own voters are asked. */
  #learnFormation(): void {
    if (this.#log.formation.length > 0 || this.#log.isPristine) return;
    const known = this.#raft.voters.map((voter) => this.#peers.helloOf(voter)?.formation ?? []);
    const formation = known.find(({ length }) => length > 0);
    if (formation === undefined) return;
    this.#log.saveFormation(formation).catch((error: unknown) => {
      if (this.#closing === undefined) this.#ports.fatal("failed to write the metadata log", error);
    });
    this.#peers.sayHelloAgain();
  }

  #join(): void {
    this.#membership = "joined";
    // Waiting peers adopt the formation from this hello, which precedes any Raft message.
    this.#peers.sayHelloAgain();
    const early = this.#early;
    this.#early = [];
    for (const message of early) this.#raft.step(message);
    this.#turns.schedule();
  }

  // ---- Output ----

  /** Schedules a turn only if there is work. Ticks and most responses produce none. */
  #scheduleIfNeeded(): void {
    if (this.#raft.hasReady || this.#roleChanged()) this.#turns.schedule();
  }

  /** Whether `#reportRole` has a change to report. */
  #roleChanged(): boolean {
    const raft = this.#raft;
    const leads = raft.role === "leader";
    const moved =
      this.#activeTerm === undefined
        ? leads && raft.hasOpenedTerm
        : !leads || raft.term !== this.#activeTerm;
    if (moved) return true;
    const { leaderId, term } = this.#announced;
    return (raft.leader?.id ?? NONE) !== leaderId || raft.term !== term;
  }

  #turn(): void {
    if (this.#closing !== undefined || this.#membership !== "joined") return;
    this.#reportRole();
    const ready = this.#raft.ready();
    for (const message of ready.messages) this.#peers.send(message);
    for (const chunk of ready.chunks) {
      if (this.#peers.isConnected(chunk.to)) this.#sender.send(this.#raft.self, chunk);
    }
    if (ready.write !== undefined) this.#startWrite(ready.write);
    if (ready.committed.length > 0) {
      this.#learnFormation();
      this.#apply(ready.committed);
      this.#snapshots.maybeTake();
    }
    this.#redialIfChanged();
    this.#reportRole();
    // There may be more to apply than one turn should take.
    this.#scheduleIfNeeded();
  }

  #startWrite(write: RaftWrite): void {
    if (write.hardState === undefined) {
      this.#finishWrite(write);
      return;
    }
    const sinceMs = this.#ports.clock.monotonicMs();
    const done = this.#log
      .write(write)
      .then(
        () => {
          this.#writing = undefined;
          this.#observe("ottla_raft_write_duration_seconds", sinceMs);
          if (this.#closing === undefined) this.#finishWrite(write);
        },
        (error: unknown) => {
          if (this.#closing === undefined) {
            this.#ports.fatal("failed to write the metadata log", error);
          }
        },
      )
      .catch((error: unknown) => this.#ports.fatal("the metadata log failed", error));
    this.#writing = { sinceMs, done };
  }

  #observe(name: HistogramName, sinceMs: number): void {
    const { clock, meter } = this.#ports;
    meter.observe(name, {}, (clock.monotonicMs() - sinceMs) / 1_000);
  }

  #finishWrite(write: RaftWrite): void {
    if (write.snapshot !== undefined) {
      this.#load(write.snapshot);
      this.#redialIfChanged();
    }
    for (const message of this.#raft.advance(write)) this.#peers.send(message);
    this.#scheduleIfNeeded();
  }

  #load({ head, bytes }: SnapshotInstall): void {
    this.#options.stateMachine.load({ index: head.index, term: head.term, bytes });
    this.#peers.sayHelloAgain();
    this.#voterSetApplied(head.voters);
    this.#snapshots.onLoaded(bytes.length);
  }

  #apply(entries: readonly RaftEntry[]): void {
    this.#options.stateMachine.apply(
      entries.map(({ index, term, kind, payload }) => ({
        index,
        term,
        payload: kind === "data" ? payload : EMPTY_BYTES,
      })),
    );
    for (const entry of entries) {
      this.#snapshots.onApplied(entry);
      const proposedMs = this.#proposals.applied(entry.index, entry.term);
      if (proposedMs !== undefined) this.#observe("ottla_raft_commit_duration_seconds", proposedMs);
      if (entry.kind === "config") this.#voterSetApplied(decodeVoters(entry.payload));
    }
  }

  #voterSetApplied(voters: readonly RaftNode[]): void {
    for (const { id, directoryId } of voters) {
      const before = this.#voterDirectories.get(id) ?? directoryId;
      this.#voterDirectories.set(id, directoryId);
      if (before === directoryId || this.#raft.role !== "leader") continue;
      this.#options.stateMachine.voterReplaced(id, directoryId);
    }
  }

  /** Reports role changes to the state machine in this order: resign, new leader, become active. */
  #reportRole(): void {
    const raft = this.#raft;
    const { stateMachine } = this.#options;
    const leads = raft.role === "leader";
    if (this.#activeTerm !== undefined && !(leads && raft.term === this.#activeTerm)) {
      this.#resign();
    }
    const leaderId = raft.leader?.id ?? NONE;
    if (leaderId !== this.#announced.leaderId || raft.term !== this.#announced.term) {
      this.#announced = { leaderId, term: raft.term };
      if (leaderId !== NONE) {
        // A follower finds the same leader again after a pre-vote that failed.
        if (raft.term !== this.#ledTerm)
          this.#ports.meter.count("ottla_raft_leader_changes_total", {}, 1);
        this.#ledTerm = raft.term;
        this.#campaigns.cancel();
      }
      stateMachine.leaderChanged(leaderId, raft.term);
    }
    if (leads && this.#activeTerm === undefined && raft.hasOpenedTerm) {
      this.#activeTerm = raft.term;
      stateMachine.becomeActive(raft.term);
    }
  }

  #resign(): void {
    const term = this.#activeTerm;
    if (term === undefined) return;
    this.#activeTerm = undefined;
    this.#options.stateMachine.resign();
    // Other nodes may hold the entries and commit them in the next term.
    const message = `Leadership of term ${term} ended before the entry was committed`;
    this.#proposals.rejectAll(new OttlaError("REQUEST_TIMED_OUT", message));
  }
}

/** The other listed nodes may each hold such a cluster too, even under the same cluster id. */
function clusterOfOne({ brokerId, dataDirectory }: RaftDriverOptions): OttlaError {
  return new OttlaError(
    "INVALID_CONFIG",
    `${dataDirectory} holds a cluster in which node ${brokerId} is the only voter, but ${BOOTSTRAP_SERVERS} names other nodes, and separate clusters cannot be merged. No data was changed. To keep this cluster, set controller.quorum.voters=${brokerId}@<host>:<port of its controller listener>. To grow it, list all nodes in controller.quorum.voters and start the others with empty log.dirs. To join another cluster, start this node with empty log.dirs`,
    { field: BOOTSTRAP_SERVERS },
  );
}

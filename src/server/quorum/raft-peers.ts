/**
 * Manages the Raft streams: an outbound one to every node of the dial list, and
 * the inbound ones. A message uses any open stream with its destination, so a leader reaches
 * observers without knowing their addresses. A message without a stream is dropped. Raft tolerates
 * loss, and a queue would only deliver stale messages.
 */
import type { VoterAddress } from "../../core/config/broker-config.ts";
import type { ErrorCode } from "../../core/model/errors.ts";
import type { BrokerId, LogIndex } from "../../core/model/ids.ts";
import { LIMITS } from "../../core/model/limits.ts";
import {
  type CommittedDigest,
  type RaftMessage,
  type RaftNode,
  type RaftStreamMessage,
  sameNode,
} from "../../core/raft/messages.ts";
import { compareNodes, nodeKey } from "../../core/raft/node.ts";
import type { Contact } from "../../core/raft/reach.ts";
import type { Timer } from "../../ports/clock.ts";
import type { PeerStream } from "../../ports/peer-network.ts";
import type { Ports } from "../../ports/ports.ts";
import type { RaftHello } from "./cluster-formation.ts";
import { Dialler } from "./dialler.ts";
import { type Lineage, lineageOf, mayStep } from "./lineage.ts";

export type RaftStream = PeerStream<RaftStreamMessage, RaftStreamMessage>;

/** A stream is closed if the peer sends no hello within this time. */
const HELLO_DEADLINE_MS = 5_000;
/** A stream loses no chunk, so Raft's repeats of a slow one are dropped for this long. */
const CHUNK_REPEAT_MS = 10_000;

interface Link {
  readonly stream: RaftStream;
  /** The node that the stream was opened to, or undefined for an inbound stream. */
  readonly voter: VoterAddress | undefined;
  readonly openedMs: number;
  hello: RaftHello | undefined;
  helloTimer: Timer | undefined;
  /** The value of `#heardCount` at this link's last message, or 0 if it has had none. */
  lastHeard: number;
  /** The stream's window is full. Messages that Raft resends anyway are dropped, not queued. */
  blocked: boolean;
  lastChunk?: { readonly key: string; readonly sentMs: number };
}

export interface RaftPeersOptions {
  readonly self: RaftNode;
  /** Whether a dialled node is a configured or stored voter. Default: true. */
  readonly isVoter?: (id: BrokerId) => boolean;
  /** Returns this node's current hello. */
  readonly hello: () => RaftHello;
  /** Those of the hello, which costs more to build. Default: none. */
  readonly recoveries?: () => readonly string[] | undefined;
  /** Whether this node has committed other entries than a peer. Default: false. */
  readonly contradicts?: (digest: CommittedDigest) => boolean;
  /** Whether elections have been failing for a long time. Default: false. */
  readonly isLeaderless?: () => boolean;
  readonly onHello: () => void;
  readonly onMessage: (message: RaftMessage) => void;
  /** The last stream with the node ended. */
  readonly onLost: (node: RaftNode) => void;
  /** A node is dialled at another address than before. */
  readonly onMoved?: () => void;
}

export class RaftPeers {
  readonly #ports: Ports;
  readonly #options: RaftPeersOptions;
  readonly #links = new Set<Link>();
  readonly #byNode = new Map<string, Link[]>();
  /** When each node last sent a message, on any stream. */
  readonly #heardMs = new Map<string, number>();
  readonly #dialler: Dialler;
  /** Refusal reasons that were already logged, so that a reconnecting peer is logged only once. */
  readonly #reported = new Set<string>();
  /** How the log of each dialled node differed from this node's, when it last said hello. */
  readonly #foreign = new Map<BrokerId, "cluster-id" | "history">();
  #heardCount = 0;
  /** The recoveries of a peer whose log replaces this node's. */
  #newerRecoveries: readonly string[] | undefined;
  #phase: "open" | "closed" = "open";

  constructor(ports: Ports, options: RaftPeersOptions) {
    this.#ports = ports;
    this.#options = options;
    this.#dialler = new Dialler(ports, {
      connect: (voter) => this.#connect(voter),
      disconnect: (id) => {
        for (const link of [...this.#links]) if (link.voter?.id === id) this.#drop(link);
      },
      onMoved: () => options.onMoved?.(),
    });
  }

  /** Keeps a stream open to each of these nodes, and to no other. */
  dial(addresses: readonly VoterAddress[]): void {
    this.#dialler.set(addresses.filter(({ id }) => id !== this.#options.self.id));
  }

  addressOf(id: BrokerId): VoterAddress | undefined {
    return this.#dialler.addressOf(id);
  }

  /** Accepts a stream that another broker opened. */
  accept(stream: RaftStream): void {
    let unknown = 0;
    for (const link of this.#links) if (link.hello === undefined) unknown++;
    if (this.#phase === "closed" || unknown >= LIMITS.streamsPerConnectionCount) {
      stream.close();
      return;
    }
    this.#attach(stream, undefined);
  }

  /** Whether the cluster was recovered without this node, which has not received the new log yet. */
  get isSuperseded(): boolean {
    if (this.#newerRecoveries === undefined) return false;
    return this.#lineageOf(this.#newerRecoveries) === "newer";
  }

  /** Set if the voter's controller, if active, would lead another metadata log than this node's. */
  differenceOf(id: BrokerId): "cluster-id" | "history" | undefined {
    return this.#foreign.get(id);
  }

  /**
   * Whether a log that ends at `lastIndex` lacks entries that a connected peer has committed. Only
   * voters that were restored from old copies could elect it.
   */
  lacksCommitted(lastIndex: LogIndex): boolean {
    return this.hellos().some(
      ({ committed, recoveries }) =>
        (committed?.upTo ?? 0) > lastIndex && this.#lineageOf(recoveries) === "same",
    );
  }

  #lineageOf(recoveries: readonly string[] | undefined): Lineage {
    return lineageOf(recoveries, this.#options.recoveries?.());
  }

  /** Returns the connected nodes, sorted. */
  connected(): readonly RaftNode[] {
    const nodes: RaftNode[] = [];
    for (const links of this.#byNode.values()) {
      const node = links[0]?.hello?.node;
      if (node !== undefined) nodes.push(node);
    }
    return nodes.sort(compareNodes);
  }

  /** `lost` is the result of `lostSessions`. A stream that is older than such a heartbeat is lost too. */
  contacts(lost: ReadonlyMap<BrokerId, number>): readonly Contact[] {
    return this.connected().map((node) => {
      const links = this.#byNode.get(nodeKey(node)) ?? [];
      const lostMs = lost.get(node.id) ?? Number.NEGATIVE_INFINITY;
      const inbound = links.some(({ voter, openedMs }) => voter === undefined && openedMs > lostMs);
      return { node, inbound, outbound: !this.cannotDial(node) };
    });
  }

  /** While the voters change, this node may have no address for one. That is no failed link. */
  cannotDial(node: RaftNode): boolean {
    const links = this.#byNode.get(nodeKey(node)) ?? [];
    return this.addressOf(node.id) !== undefined && links.every(({ voter }) => voter === undefined);
  }

  /** The node's hello on the stream on which it was heard last. */
  helloOf(node: RaftNode): RaftHello | undefined {
    return this.#linkTo(node)?.hello;
  }

  /** Whether the broker has a stream to this node that it opened after `sinceMs`. */
  hasDialledSince(id: BrokerId, sinceMs: number): boolean {
    return [...this.#links].some(
      ({ hello, openedMs, voter }) =>
        voter === undefined && hello?.node.id === id && openedMs > sinceMs,
    );
  }

  isConnected(node: RaftNode): boolean {
    return this.#byNode.has(nodeKey(node));
  }

  /** Whether the node is connected and has sent a message since `sinceMs`. */
  isHeardSince(node: RaftNode, sinceMs: number): boolean {
    return (this.#heardMs.get(nodeKey(node)) ?? Number.NEGATIVE_INFINITY) >= sinceMs;
  }

  /**
   * Closes the streams of nodes that should have sent a message since `sinceMs` and have not. A
   * proxy may answer keepalives for a dead peer while it discards everything else. A healthy peer
   * reconnects immediately.
   */
  endSilent(sinceMs: number, shouldHaveSent: (node: RaftNode) => boolean): void {
    for (const [key, links] of [...this.#byNode]) {
      const node = links[0]?.hello?.node;
      if (node === undefined || (this.#heardMs.get(key) ?? 0) >= sinceMs) continue;
      if (!shouldHaveSent(node)) continue;
      this.#ports.logger.warn("Closing a silent metadata quorum stream", { node });
      for (const link of links) this.#drop(link);
    }
  }

  /** Resets the silence timers after a stall of this process, which is not the peers' fault. */
  resetSilenceTimers(): void {
    const nowMs = this.#ports.clock.monotonicMs();
    for (const key of this.#heardMs.keys()) this.#heardMs.set(key, nowMs);
  }

  hellos(): readonly RaftHello[] {
    const hellos: RaftHello[] = [];
    for (const { hello } of this.#links) if (hello !== undefined) hellos.push(hello);
    return hellos;
  }

  /**
   * If both sides opened a stream, this is the one on which the node was heard last. The other may be
   * half-open behind a proxy and would discard every message.
   */
  #linkTo(node: RaftNode): Link | undefined {
    const links = this.#byNode.get(nodeKey(node));
    return links?.reduce((best, other) => (other.lastHeard > best.lastHeard ? other : best));
  }

  /** Returns false if there is no stream with the node. */
  send(message: RaftMessage): boolean {
    const link = this.#linkTo(message.to);
    if (link === undefined) return false;
    const isHeartbeat = message.type === "append-request" && message.entries.length === 0;
    if (link.blocked && (isHeartbeat || message.type === "snapshot-request")) return true;
    if (message.type === "snapshot-request") {
      const key = `${message.term}/${message.head.index}/${message.offset}`;
      const sentMs = this.#ports.clock.monotonicMs();
      if (link.lastChunk?.key === key && sentMs - link.lastChunk.sentMs < CHUNK_REPEAT_MS)
        return true;
      link.lastChunk = { key, sentMs };
    }
    if (!link.stream.send(message)) link.blocked = true;
    return true;
  }

  /** Resends the hello after it has changed, for example because this node has joined a cluster. */
  sayHelloAgain(): void {
    const hello = this.#options.hello();
    for (const link of [...this.#links]) {
      link.stream.send(hello);
      if (link.hello !== undefined && this.#refusal(link, link.hello) !== undefined) {
        this.#refuse(link, link.hello);
      }
    }
  }

  sayHelloTo(node: RaftNode): void {
    for (const { stream } of this.#byNode.get(nodeKey(node)) ?? [])
      stream.send(this.#options.hello());
  }

  close(): void {
    this.#phase = "closed";
    this.#dialler.close();
    for (const link of this.#links) {
      link.helloTimer?.cancel();
      link.stream.close();
    }
    this.#links.clear();
    this.#byNode.clear();
    this.#heardMs.clear();
  }

  #connect(voter: VoterAddress): void {
    const stream = this.#ports.network.open({ host: voter.host, port: voter.port }, "raft");
    this.#attach(stream, voter);
  }

  #attach(stream: RaftStream, voter: VoterAddress | undefined): void {
    const link: Link = {
      stream,
      voter,
      openedMs: this.#ports.clock.monotonicMs(),
      hello: undefined,
      helloTimer: undefined,
      lastHeard: 0,
      blocked: false,
    };
    this.#links.add(link);
    link.helloTimer = this.#ports.timers.after(HELLO_DEADLINE_MS, () => this.#drop(link));
    stream.onMessage = (message) => this.#receive(link, message);
    stream.onDrain = () => {
      link.blocked = false;
    };
    stream.onEnd = () => this.#ended(link);
    stream.send(this.#options.hello());
  }

  #receive(link: Link, message: RaftStreamMessage): void {
    if (!this.#links.has(link)) return;
    link.lastHeard = ++this.#heardCount;
    if (message.type === "hello") {
      this.#receiveHello(link, message);
      return;
    }
    // A peer must send its hello first, and may only send messages under its own identity.
    if (link.hello !== undefined && sameNode(link.hello.node, message.from)) {
      this.#heardMs.set(nodeKey(message.from), this.#ports.clock.monotonicMs());
      if (message.type === "vote-request" && this.lacksCommitted(message.lastIndex)) {
        // A voter that merely lags is refused too, and another one is then elected.
        if (this.#options.isLeaderless?.()) this.#reportShortLog(message.from);
        return;
      }
      const lineage = this.#lineageOf(link.hello.recoveries);
      if (mayStep(message, lineage, this.isSuperseded)) this.#options.onMessage(message);
    }
  }

  #receiveHello(link: Link, hello: RaftHello): void {
    const refusal = this.#refusal(link, hello);
    const isRefused = refusal !== undefined;
    const { id } = hello.node;
    if (link.voter?.id === id) {
      const isOlder = this.#lineageOf(hello.recoveries) === "older";
      const difference = refusal?.code === "INCONSISTENT_CLUSTER_ID" ? "cluster-id" : "history";
      if (isRefused || isOlder) this.#foreign.set(id, difference);
      else this.#foreign.delete(id);
    }
    if (isRefused) {
      this.#refuse(link, hello);
      return;
    }
    if (this.#lineageOf(hello.recoveries) === "newer" && !this.isSuperseded) {
      // Only a node at a voter's address can replace this node's log. Any other may be a recovered
      // copy of a broker, from which an operator is reading records.
      const isVoter = link.voter !== undefined && this.#options.isVoter?.(link.voter.id) !== false;
      const isCalledEmpty = hello.voters !== undefined && !this.#options.hello().committed?.upTo;
      if (!isVoter && !isCalledEmpty) {
        this.#drop(link);
        return;
      }
      this.#supersede(hello);
    }
    link.helloTimer?.cancel();
    link.helloTimer = undefined;
    if (link.voter !== undefined) this.#dialler.onAnswer(link.voter.id, true);
    if (link.hello === undefined) this.#register(link, hello);
    else link.hello = { ...hello, node: link.hello.node };
    this.#options.onHello();
  }

  #reportShortLog({ id }: RaftNode): void {
    const message =
      "Refusing to vote for a node that lacks committed metadata. If no controller is elected, voters were restored from old copies: see ottla cluster recover";
    if (!this.#reported.has(message)) this.#ports.logger.warn(message, { candidate: id });
    this.#reported.add(message);
  }

  #supersede({ node, recoveries }: RaftHello): void {
    this.#newerRecoveries = recoveries;
    if (this.#options.hello().empty) return;
    this.#ports.logger.warn(
      "The cluster was recovered without this node. It leaves its old quorum and takes the recovered metadata",
      { from: node.id },
    );
  }

  #register(link: Link, hello: RaftHello): void {
    link.hello = hello;
    const key = nodeKey(hello.node);
    const links = this.#byNode.get(key) ?? [];
    // A peer opens one stream at a time, so an older one is half-open and would discard messages.
    const older = links.find((other) => other.voter === undefined);
    this.#byNode.set(key, [...links, link]);
    this.#heardMs.set(key, this.#ports.clock.monotonicMs());
    if (link.voter === undefined && older !== undefined) this.#drop(older);
  }

  /** Returns the reason to refuse this peer, or undefined if it is accepted. */
  #refusal(link: Link, hello: RaftHello): { code: ErrorCode; reason: string } | undefined {
    const own = this.#options.hello();
    const { id } = hello.node;
    if (id === own.node.id) {
      return {
        code: "DUPLICATE_BROKER_REGISTRATION",
        reason: `Another broker runs with node.id ${id}`,
      };
    }
    if (link.voter !== undefined && link.voter.id !== id) {
      const { host, port } = link.voter;
      return {
        code: "INCONSISTENT_VOTER_SET",
        reason: `controller.quorum.voters or a registration names broker ${link.voter.id} at ${host}:${port}, but broker ${id} answers there`,
      };
    }
    const { clusterId } = hello;
    if (clusterId !== undefined && own.clusterId !== undefined && clusterId !== own.clusterId) {
      return {
        code: "INCONSISTENT_CLUSTER_ID",
        reason: `Broker ${id} belongs to cluster ${clusterId}, this broker to ${own.clusterId}`,
      };
    }
    const lineage = this.#lineageOf(hello.recoveries);
    if (lineage === "rival") {
      return {
        code: "INCONSISTENT_VOTER_SET",
        reason: `Broker ${id} and this broker come from separate runs of ottla cluster recover. Stop the one that is to join the other, and move its raft, raft-mark and snapshots away`,
      };
    }
    const formed = hello.formation.length > 0 && own.formation.length > 0;
    if (formed && hello.formation.map(nodeKey).join() !== own.formation.map(nodeKey).join()) {
      return {
        code: "INCONSISTENT_VOTER_SET",
        reason: `Broker ${id} formed its cluster with a different voter set than this broker. If one of them started with an empty disk and founded a second cluster, stop it, erase its disk, and give it a running node in controller.quorum.voters`,
      };
    }
    if (lineage === "same" && hello.committed && this.#options.contradicts?.(hello.committed)) {
      return {
        code: "INCONSISTENT_VOTER_SET",
        reason: `Broker ${id} and this broker have committed different metadata, as happens when voters are restored from old copies. Stop every node, and run ottla cluster recover on the voter whose metadata is to be kept`,
      };
    }
    return undefined;
  }

  #refuse(link: Link, hello: RaftHello): void {
    const refusal = this.#refusal(link, hello);
    if (refusal !== undefined && !this.#reported.has(refusal.reason)) {
      if (this.#reported.size >= LIMITS.raftObserversCount) this.#reported.clear();
      this.#reported.add(refusal.reason);
      this.#ports.logger.error("Refused a metadata quorum connection from a broker", {
        code: refusal.code,
        reason: refusal.reason,
      });
    }
    if (link.voter !== undefined) this.#dialler.onAnswer(link.voter.id, false);
    this.#drop(link);
  }

  #drop(link: Link): void {
    link.stream.close();
    this.#ended(link);
  }

  #ended(link: Link): void {
    if (!this.#links.delete(link) || this.#phase === "closed") return;
    link.helloTimer?.cancel();
    if (link.voter !== undefined) this.#dialler.onEnd(link.voter.id, link.hello !== undefined);
    if (link.hello === undefined) return;
    const key = nodeKey(link.hello.node);
    const left = this.#byNode.get(key)?.filter((other) => other !== link) ?? [];
    if (left.length > 0) {
      this.#byNode.set(key, left);
      return;
    }
    this.#byNode.delete(key);
    this.#heardMs.delete(key);
    this.#options.onLost(link.hello.node);
  }
}

/**
 * Measures the other brokers for this broker's heartbeats: how long they take to answer a ping and
 * to replicate a write, and which of them cannot be reached. A voter's answer to a heartbeat serves
 * as its answer to a ping, if both would take the same connection.
 */

import type { VoterAddress } from "../../core/config/broker-config.ts";
import { endpointOf } from "../../core/metadata/image.ts";
import { partitionHosts } from "../../core/metadata/node-roles.ts";
import type { BrokerId } from "../../core/model/ids.ts";
import { type PeerReport, usualWaitMs, type Wait } from "../../core/model/set-aside.ts";
import { SLOW } from "../../core/model/slow-brokers.ts";
import type { Timer } from "../../ports/clock.ts";
import type { Ports } from "../../ports/ports.ts";
import { CallChannel, type CallProtocol, type Peers } from "../links/call-channel.ts";
import type { ReplicaManager } from "../replication/replica-manager.ts";
import type { DiskWatch } from "./disk-watch.ts";
import { UplinkWatch } from "./uplink-watch.ts";

export interface PeerWatchOptions extends Peers {
  readonly disk: Pick<DiskWatch, "syncMs">;
  readonly replicas: Pick<ReplicaManager, "takeWaits" | "fetchBrokenSinceMs" | "outflow">;
}

/** A ping is a query for the offsets of no partitions, which every release answers. */
const PING: CallProtocol<"offsets", undefined, boolean> = {
  channel: "offsets",
  sender: (send) => (id) => send({ id, partitions: [] }),
  receive: ({ id }, settle) => settle(id, true),
  unanswered: () => false,
  answerHere: () => Promise.resolve(true),
};

interface Pings {
  isInFlight: boolean;
  /** It has answered a heartbeat since its last turn. */
  isHeard: boolean;
  /** When the first ping after the last answer was sent. */
  unansweredSinceMs: number | undefined;
  /** The longest of these counts, because most pings miss a short pause. */
  latest: readonly { readonly sentMs: number; readonly tookMs: number }[];
}

export class PeerWatch {
  readonly #ports: Ports;
  readonly #options: PeerWatchOptions;
  readonly #channel: CallChannel<"offsets", undefined, boolean>;
  /** In the order of their next turns. */
  readonly #peers = new Map<BrokerId, Pings>();
  readonly #uplink: UplinkWatch;
  readonly #timer: Timer;
  #last: { readonly atMs: number; readonly cpuMs: number };
  #report: PeerReport | undefined;

  constructor(ports: Ports, options: PeerWatchOptions) {
    this.#ports = ports;
    this.#options = options;
    this.#channel = new CallChannel(ports, options, PING);
    this.#uplink = new UplinkWatch(ports);
    this.#last = { atMs: ports.clock.monotonicMs(), cpuMs: ports.cpuMs?.() ?? 0 };
    this.#timer = ports.timers.every(SLOW.tickMs, () => this.#tick());
  }

  /** Undefined while this node is fenced, or if it holds no partitions. */
  get report(): PeerReport | undefined {
    return this.#report;
  }

  /** Whether there are other brokers, and none of them can be reached. */
  get isAlone(): boolean {
    return this.#peers.size > 0 && this.#report?.unreachable.length === this.#peers.size;
  }

  /** The quickest of the latest pings, or 0 if there is none. */
  roundTripMs(id: BrokerId): number {
    const latest = this.#peers.get(id)?.latest ?? [];
    return latest.length === 0 ? 0 : Math.min(...latest.map(({ tookMs }) => tookMs));
  }

  onHeartbeatAnswer({ id, host, port }: VoterAddress, tookMs: number): void {
    const { image, interBrokerListenerName } = this.#options;
    const pings = this.#peers.get(id);
    const endpoint = endpointOf(image().brokers.get(id), interBrokerListenerName);
    if (pings === undefined || endpoint?.host !== host || endpoint.port !== port) return;
    pings.isHeard = true;
    this.#noteAnswer(pings, this.#ports.clock.monotonicMs() - tookMs);
  }

  close(): void {
    this.#timer.cancel();
    this.#uplink.stop();
    this.#channel.close();
  }

  #tick(): void {
    const { disk, image, replicas, self } = this.#options;
    const nowMs = this.#ports.clock.monotonicMs();
    const cpuPercent = this.#cpuPercent(nowMs);
    const uplink = this.#uplink.take(replicas.outflow);
    const unfenced = partitionHosts(image()).flatMap(({ id, fenced }) => (fenced ? [] : id));
    const isServing = unfenced.includes(self);
    const turn = this.#nextTurn(isServing ? unfenced.filter((id) => id !== self) : []);

    const unreachable: BrokerId[] = [];
    const responses = new Map<BrokerId, number>();
    for (const [id, { unansweredSinceMs = nowMs, latest }] of this.#peers) {
      const lastMs = Math.max(0, ...latest.map(({ tookMs }) => tookMs));
      const sinceMs = Math.min(unansweredSinceMs, replicas.fetchBrokenSinceMs(id) ?? nowMs);
      if (nowMs - sinceMs > SLOW.stuckMs) unreachable.push(id);
      else responses.set(id, Math.max(lastMs, nowMs - unansweredSinceMs));
    }
    const waits = replicas.takeWaits().filter(({ brokerId: id }) => id === self || turn.has(id));
    for (const [brokerId, pings] of turn) {
      const [waitMs, usualMs] = [responses.get(brokerId), usualWaitMs(responses, brokerId)];
      if (waitMs !== undefined && usualMs !== undefined) {
        waits.push({ brokerId, cause: "response", waitMs, usualMs });
      }
      this.#ping(brokerId, pings).catch((error) => this.#ports.fatal("a ping failed", error));
    }
    this.#report = isServing
      ? { waits: waits.map(rounded), unreachable, cpuPercent, syncMs: disk.syncMs, uplink }
      : undefined;
  }

  #nextTurn(ids: readonly BrokerId[]): ReadonlyMap<BrokerId, Pings> {
    const peers = this.#peers;
    this.#channel.onMetadata();
    for (const id of peers.keys()) if (!ids.includes(id)) peers.delete(id);
    for (const id of ids) {
      if (!peers.has(id))
        peers.set(id, {
          isInFlight: false,
          isHeard: false,
          unansweredSinceMs: undefined,
          latest: [],
        });
    }
    const turn = new Map([...peers].slice(0, SLOW.peers.perTickCount));
    for (const [id, pings] of turn) {
      peers.delete(id);
      peers.set(id, pings);
    }
    // A peer that did not answer is asked again at once, or one lost ping would be a failed link.
    for (const [id, pings] of peers) if (pings.unansweredSinceMs !== undefined) turn.set(id, pings);
    return turn;
  }

  async #ping(id: BrokerId, pings: Pings): Promise<void> {
    const { isHeard } = pings;
    pings.isHeard = false;
    if (pings.isInFlight || isHeard) return;
    const { clock } = this.#ports;
    const sentMs = clock.monotonicMs();
    pings.unansweredSinceMs ??= sentMs;
    pings.isInFlight = true;
    const isAnswered = await this.#channel.call(id, undefined);
    pings.isInFlight = false;
    if (isAnswered) this.#noteAnswer(pings, sentMs);
  }

  #noteAnswer(pings: Pings, sentMs: number): void {
    const nowMs = this.#ports.clock.monotonicMs();
    const all = [...pings.latest, { sentMs, tookMs: nowMs - sentMs }];
    pings.latest = all.filter((ping) => nowMs - ping.sentMs <= SLOW.stuckMs);
    pings.unansweredSinceMs = undefined;
  }

  #cpuPercent(nowMs: number): number {
    const { atMs, cpuMs } = this.#last;
    this.#last = { atMs: nowMs, cpuMs: this.#ports.cpuMs?.() ?? 0 };
    return Math.round((100 * (this.#last.cpuMs - cpuMs)) / Math.max(SLOW.tickMs, nowMs - atMs));
  }
}

function rounded({ brokerId, cause, waitMs, usualMs }: Wait): Wait {
  return { brokerId, cause, waitMs: Math.round(waitMs), usualMs: Math.round(usualMs) };
}

/**
 * Decides when a listener begins each TLS handshake. One costs milliseconds on the event loop, and
 * thousands at once would all finish after their clients have given up. So one begins in each turn,
 * after the work for those that have begun, and the port accepts no more than can be served soon.
 */
import type { Timer } from "../../ports/clock.ts";
import type { Ports } from "../../ports/ports.ts";
import { SocketGroups } from "./socket-groups.ts";

export const HANDSHAKE_LIMITS = {
  /** With this many connections waiting, the port accepts nothing until the queue is empty. */
  pauseCount: 32,
  /** This many queued hellos begin or prolong a storm. Silent connections do neither. */
  stormCount: 16,
  stormMs: 3_000,
  /** In a storm, a connection without a hello counts as waiting for this long. */
  silentMs: 500,
  /** In a storm, the kernel's backlog holds this much work. TCP makes the other clients retry. */
  backlogMs: 1_000,
  /** For each such number that the clients are behind, the listener rests for one handshake's time. */
  behindCount: 16,
  /** Distant clients are always behind, and still get a quarter of the full rate. */
  restsCount: 3,
  /** A longer handshake means that the process was stalled. */
  longestMs: 50,
  queuedCount: 8_192,
} as const;

/** The weight of the latest handshake in the moving average. */
const SMOOTHING = 1 / 32;
const FIRST_INTERVAL_MS = 4;

export interface HandshakeQueueOptions<Socket> {
  /** Resolves when the client's hello has been answered. */
  readonly begin: (socket: Socket) => Promise<void>;
  /** The socket has left the queue, which is full. */
  readonly refuse: (socket: Socket) => void;
  /** Without a count, the port has its whole backlog. */
  readonly setAccepting: (accepts: boolean, backlogCount?: number) => void;
}

export class HandshakeQueue<Socket> {
  readonly #ports: Pick<Ports, "clock" | "timers">;
  readonly #options: HandshakeQueueOptions<Socket>;
  readonly #queued = new SocketGroups<Socket>();
  readonly #silent = new Map<Socket, Timer>();
  /** The value of `#begunCount` when each unfinished handshake began. */
  readonly #begun = new Map<Socket, number>();
  #begunCount = 0;
  /** How many began during the handshake that finished last. Silent clients cannot raise it. */
  #behindCount = 0;
  /** The average time from one handshake to the next. */
  #intervalMs = FIRST_INTERVAL_MS;
  #hasArrivals = false;
  #isRunning = false;
  #isPaused = false;
  /** Set during a storm. */
  #stormEnd: Timer | undefined;

  constructor(ports: Pick<Ports, "clock" | "timers">, options: HandshakeQueueOptions<Socket>) {
    this.#ports = ports;
    this.#options = options;
  }

  get size(): number {
    return this.#queued.size;
  }

  /** A busy client sends its hello late. Accepting more of its connections would delay it further. */
  onAccepted(socket: Socket): void {
    if (this.#stormEnd === undefined) return;
    const expiry = this.#ports.timers.after(HANDSHAKE_LIMITS.silentMs, () => this.delete(socket));
    this.#silent.set(socket, expiry);
    this.#updatePort();
  }

  add(socket: Socket, host: string): void {
    this.#endSilence(socket);
    this.#queued.add(socket, host);
    if (this.size > HANDSHAKE_LIMITS.queuedCount) {
      const oldest = this.#queued.oldestOfLargest() as Socket;
      this.#queued.delete(oldest);
      this.#options.refuse(oldest);
    }
    this.#updatePort();
    this.#hasArrivals = true;
    if (!this.#isRunning) void this.#run();
  }

  onFinished(socket: Socket): void {
    this.#behindCount = this.#begunCount - (this.#begun.get(socket) ?? this.#begunCount);
  }

  /** Forgets a socket, whether or not its handshake has begun. */
  delete(socket: Socket): void {
    const queuedCount = this.size;
    this.#queued.delete(socket);
    // Clients that have given up in the backlog leave at once, and keep the queue short.
    if (this.#stormEnd !== undefined && this.size < queuedCount) this.#prolongStorm();
    this.#begun.delete(socket);
    this.#endSilence(socket);
    this.#updatePort();
  }

  #endSilence(socket: Socket): void {
    this.#silent.get(socket)?.cancel();
    this.#silent.delete(socket);
  }

  async #run(): Promise<void> {
    const { clock, timers } = this.#ports;
    const since = (ms: number): number =>
      Math.min(clock.monotonicMs() - ms, HANDSHAKE_LIMITS.longestMs);
    this.#isRunning = true;
    await timers.yield();
    while (this.size > 0) {
      // The newest client has the most time left, and a health probe is alone at its address.
      const socket = this.#queued.newestOfSmallest() as Socket;
      const startedMs = clock.monotonicMs();
      this.#queued.delete(socket);
      this.#begun.set(socket, ++this.#begunCount);
      this.#updatePort();
      await this.#options.begin(socket);
      await this.#rest(since(startedMs));
      this.#intervalMs += (since(startedMs) - this.#intervalMs) * SMOOTHING;
    }
    this.#isRunning = false;
  }

  async #rest(costMs: number): Promise<void> {
    const { clock, timers } = this.#ports;
    const { behindCount, restsCount } = HANDSHAKE_LIMITS;
    const count = Math.min(restsCount, Math.floor(this.#behindCount / behindCount));
    if (count > 0) {
      this.#behindCount--;
      return await timers.sleep(count * costMs);
    }
    // Node accepts one connection in each turn. Turns without a handshake let it reach a health probe
    // in the backlog, and discard the clients that have left.
    const untilMs = clock.monotonicMs() + costMs;
    for (let quietCount = 0; quietCount < 2; quietCount = this.#hasArrivals ? 0 : quietCount + 1) {
      this.#hasArrivals = false;
      await timers.yield();
      if (clock.monotonicMs() >= untilMs) return;
    }
  }

  #prolongStorm(): void {
    this.#stormEnd?.cancel();
    this.#stormEnd = this.#ports.timers.after(HANDSHAKE_LIMITS.stormMs, () => {
      this.#stormEnd = undefined;
      if (!this.#isPaused) this.#options.setAccepting(true);
    });
  }

  #updatePort(): void {
    const { backlogMs, pauseCount, stormCount } = HANDSHAKE_LIMITS;
    if (this.size >= stormCount) this.#prolongStorm();
    const isFull = this.size + this.#silent.size >= pauseCount;
    const isPaused = isFull || (this.#isPaused && this.size > 0);
    if (isPaused === this.#isPaused) return;
    this.#isPaused = isPaused;
    const backlogCount = this.#stormEnd && Math.ceil(backlogMs / this.#intervalMs);
    this.#options.setAccepting(!isPaused, backlogCount);
  }
}

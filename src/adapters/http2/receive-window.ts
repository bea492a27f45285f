/**
 * Sizes the flow-control window of an HTTP/2 connection: the peer may send ahead as much as it has
 * delivered in a second. On a fast link the window doubles with each round trip, until it no longer
 * limits the rate. On a slow link, a small message waits behind a second of bulk data at most.
 */
import type { Http2Session, Http2Stream } from "node:http2";

/** The least is HTTP/2's default. The most is twice what Linux lets a socket send ahead by default. */
export const WINDOW_BYTES = { least: 65_535, most: 8 * 1024 * 1024 } as const;
/** The last second is counted in two halves. On a very long link, a half must outlast a round trip. */
const PERIOD_MS = { least: 500, most: 2_000 };
const PERIOD_ROUND_TRIPS = 1.5;
/** Fewer bytes change no window, so heartbeats alone seldom start a timer. */
const UNTIMED_BYTES = 4 * 1024;
/** A smaller change is not worth a message. */
const STEP = 1.25;
/** Node destroys a session that has ten unconfirmed settings. */
const UNCONFIRMED_COUNT = 8;

const WINDOWS = new WeakMap<Http2Session, ReceiveWindow>();

/** For a stream whose bytes bypass `push`. */
export function windowOf({ session }: Http2Stream): ReceiveWindow | undefined {
  return session && WINDOWS.get(session);
}

export class ReceiveWindow {
  readonly #session: Http2Session;
  readonly #budget: WindowBudget | undefined;
  /** The streams that can still receive. Each of them has a whole window. */
  readonly #streams = new Set<Http2Stream>();
  #timer: NodeJS.Timeout | undefined;
  /** The shortest so far. */
  #roundTripMs: number | undefined;
  /** In the previous and the current period, and in the previous one alone. */
  #receivedBytes = 0;
  #earlierBytes = 0;
  #growsAtBytes: number = STEP * WINDOW_BYTES.least;
  #sizeBytes: number = WINDOW_BYTES.least;
  #announcedBytes: number = WINDOW_BYTES.least;
  #unconfirmedCount = 0;

  /** A side that may stop reading needs a `budget`, because Node then buffers the whole window. */
  constructor(session: Http2Session, budget?: WindowBudget) {
    this.#session = session;
    this.#budget = budget;
    WINDOWS.set(session, this);
    // Later measurements may include the wait behind the connection's own data.
    session.ping((error, tookMs) => error === null && this.#onRoundTrip(tookMs));
    session.once("close", () => {
      clearTimeout(this.#timer);
      budget?.grant(this, 0);
    });
  }

  /** Counts what the stream receives, also while it is paused. */
  watch(stream: Http2Stream): void {
    const { push } = stream;
    this.#streams.add(stream);
    stream.once("close", () => this.#streams.delete(stream));
    stream.push = (piece: Buffer | null) => {
      if (piece === null) this.#streams.delete(stream);
      else this.count(piece.length);
      return push.call(stream, piece);
    };
  }

  count(bytes: number): void {
    this.#receivedBytes += bytes;
    if (this.#receivedBytes >= UNTIMED_BYTES) this.#timer ??= this.#startPeriod();
    if (this.#receivedBytes >= this.#growsAtBytes) this.#resize();
  }

  #startPeriod(): NodeJS.Timeout {
    const { least, most } = PERIOD_MS;
    const periodMs = Math.min(most, Math.max(least, PERIOD_ROUND_TRIPS * (this.#roundTripMs ?? 0)));
    return setTimeout(this.#endPeriod, periodMs).unref();
  }

  #onRoundTrip(tookMs: number): void {
    this.#roundTripMs = Math.min(tookMs, this.#roundTripMs ?? tookMs);
  }

  readonly #endPeriod = (): void => {
    this.#resize();
    this.#timer = this.#receivedBytes > WINDOW_BYTES.least ? this.#startPeriod() : undefined;
    this.#receivedBytes -= this.#earlierBytes;
    this.#earlierBytes = this.#receivedBytes;
  };

  #resize(): void {
    if (this.#session.destroyed) return;
    const { least, most } = WINDOW_BYTES;
    this.#growsAtBytes = STEP * Math.max(least, this.#receivedBytes);
    const streamsCount = Math.max(1, this.#streams.size);
    const wantedBytes = Math.min(most * streamsCount, Math.max(0, this.#receivedBytes - least));
    const grantedBytes = this.#budget?.grant(this, wantedBytes);
    const extraBytes = grantedBytes === undefined ? wantedBytes : grantedBytes / streamsCount;
    this.#sizeBytes = Math.min(most, least + Math.floor(extraBytes));
    this.#announce();
  }

  #announce(): void {
    const [session, bytes] = [this.#session, this.#sizeBytes];
    if (bytes === this.#announcedBytes || session.destroyed) return;
    if (this.#unconfirmedCount === UNCONFIRMED_COUNT) return;
    this.#unconfirmedCount++;
    this.#announcedBytes = bytes;
    // One stream must not use up the window of the whole connection.
    session.setLocalWindowSize(2 * bytes);
    session.settings({ initialWindowSize: bytes }, (error, _settings, tookMs) => {
      if (error === null) this.#onRoundTrip(tookMs);
      this.#unconfirmedCount--;
      this.#announce();
    });
  }
}

/**
 * The bytes that the windows of a listener may have above their least size. A window that wants less
 * than an equal share gets all of it, and the others share the rest equally. Shares by rate would let
 * a busy client nearby starve a distant one.
 */
export class WindowBudget {
  readonly #limitBytes: () => number;
  /** The windows that got what they wanted, and those that want more. */
  readonly #content = new Grants();
  readonly #limited = new Grants();

  constructor(limitBytes: () => number) {
    this.#limitBytes = limitBytes;
  }

  /** Replaces the window's earlier grant. The other windows give way when they ask next. */
  grant(window: object, wantedBytes: number): number {
    const [content, limited] = [this.#content, this.#limited];
    content.delete(window);
    limited.delete(window);
    if (wantedBytes === 0) return 0;
    const limitBytes = this.#limitBytes();
    const shareBytes = Math.max(
      limitBytes / (content.count + limited.count + 1),
      (limitBytes - content.bytes) / (limited.count + 1),
    );
    const freeBytes = Math.max(0, limitBytes - content.bytes - limited.bytes);
    const bytes = Math.floor(Math.min(wantedBytes, shareBytes, freeBytes));
    (bytes === wantedBytes ? content : limited).add(window, bytes);
    return bytes;
  }
}

class Grants {
  bytes = 0;
  readonly #byWindow = new Map<object, number>();

  get count(): number {
    return this.#byWindow.size;
  }

  add(window: object, bytes: number): void {
    this.#byWindow.set(window, bytes);
    this.bytes += bytes;
  }

  delete(window: object): void {
    this.bytes -= this.#byWindow.get(window) ?? 0;
    this.#byWindow.delete(window);
  }
}

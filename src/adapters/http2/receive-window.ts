/**
 * Sizes the flow-control window of an HTTP/2 connection: the peer may send ahead as much as it has
 * delivered in a second. On a fast link the window doubles with each round trip, until it no longer
 * limits the rate. On a slow link, a small message waits behind a second of bulk data at most.
 */
import type { Http2Session, Http2Stream } from "node:http2";

/** The least is HTTP/2's default. The most is twice what Linux lets a socket send ahead by default. */
export const WINDOW_BYTES = { least: 65_535, most: 8 * 1024 * 1024 } as const;
/** The last second is counted in two halves. */
const PERIOD_MS = 500;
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
    session.once("close", () => {
      clearTimeout(this.#timer);
      budget?.grant(this, 0, 0);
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
    this.#timer ??= setTimeout(this.#endPeriod, PERIOD_MS).unref();
    if (this.#receivedBytes >= this.#growsAtBytes) this.#resize();
  }

  readonly #endPeriod = (): void => {
    this.#resize();
    if (this.#receivedBytes > WINDOW_BYTES.least) this.#timer?.refresh();
    else this.#timer = undefined;
    this.#receivedBytes -= this.#earlierBytes;
    this.#earlierBytes = this.#receivedBytes;
  };

  #resize(): void {
    if (this.#session.destroyed) return;
    const { least, most } = WINDOW_BYTES;
    this.#growsAtBytes = STEP * Math.max(least, this.#receivedBytes);
    const streamsCount = Math.max(1, this.#streams.size);
    const wantedBytes = Math.max(0, this.#receivedBytes - least);
    const grantedBytes = this.#budget?.grant(this, wantedBytes, most * streamsCount);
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
    session.settings({ initialWindowSize: bytes }, () => {
      this.#unconfirmedCount--;
      this.#announce();
    });
  }
}

/**
 * The bytes that the windows of a listener may have above their least size. If they want more, each
 * gets the same fraction of what it wants.
 */
export class WindowBudget {
  readonly #limitBytes: () => number;
  readonly #windows = new Map<object, { wantedBytes: number; grantedBytes: number }>();
  #wantedBytes = 0;
  #grantedBytes = 0;

  constructor(limitBytes: () => number) {
    this.#limitBytes = limitBytes;
  }

  /** Replaces the window's earlier grant. */
  grant(window: object, wantedBytes: number, mostBytes: number): number {
    const earlier = this.#windows.get(window);
    this.#wantedBytes += wantedBytes - (earlier?.wantedBytes ?? 0);
    this.#grantedBytes -= earlier?.grantedBytes ?? 0;
    this.#windows.delete(window);
    if (wantedBytes === 0) return 0;
    const limitBytes = this.#limitBytes();
    const shareBytes = Math.min(wantedBytes, (wantedBytes * limitBytes) / this.#wantedBytes);
    const freeBytes = Math.max(0, limitBytes - this.#grantedBytes);
    const grantedBytes = Math.floor(Math.min(shareBytes, freeBytes, mostBytes));
    this.#grantedBytes += grantedBytes;
    this.#windows.set(window, { wantedBytes, grantedBytes });
    return grantedBytes;
  }
}

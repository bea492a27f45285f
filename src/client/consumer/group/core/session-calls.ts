/**
 * Sends calls to a group's coordinator. It finds the coordinator, follows it when it moves, waits
 * while it loads, and resends unanswered calls. A call settles once, with its answer or with an
 * error that a retry would not change.
 *
 * The class is pure. Time comes in as the monotonic `nowMs`, and actions go out through `drain`.
 */
import { type ErrorCode, OttlaError } from "../../../../core/model/errors.ts";
import type { BrokerId, LeaderEpoch } from "../../../../core/model/ids.ts";
import { type RetryLimits, retryDelayMs } from "../../../cluster/core/retry-delay.ts";
import type { GroupRequestCall, GroupResponse } from "../../../cluster/messages.ts";
import { errorFrom } from "../../../errors.ts";

export interface SessionCallsOptions {
  /** If a call is unfinished for this long, the coordinator is looked up again. */
  readonly stallMs: number;
  readonly retry: RetryLimits;
}

export interface Coordinator {
  readonly brokerId: BrokerId;
  /** Leader epoch of the group's `__consumer_offsets` partition. A lower epoch is stale. */
  readonly leaderEpoch: LeaderEpoch;
}

export interface CallOptions {
  /** When the call fails with REQUEST_TIMED_OUT. Membership calls have no deadline. */
  readonly deadlineMs?: number;
  /**
   * After this long without an answer, the stream is closed and the call is resent on a new one.
   */
  readonly patienceMs: number;
  /** Retriable errors that the caller handles itself. */
  readonly refusals?: ReadonlySet<ErrorCode>;
  readonly settled: (settlement: Settlement) => void;
}

export interface Settlement {
  readonly error: OttlaError | undefined;
  /** Comes with an error too if the response carries data, as for MEMBER_ID_REQUIRED. */
  readonly answer: GroupResponse | undefined;
  readonly nowMs: number;
}

export interface CallsEffects {
  readonly sends: readonly SendCallsEffect[];
  /** The driver must look up the coordinator, then call `onCoordinator` or `onLookupFailed`. */
  readonly lookupWanted: boolean;
  /** Streams to close. Their in-flight calls are resent. */
  readonly drops: readonly BrokerId[];
  readonly wakeAtMs: number;
}

export interface SendCallsEffect {
  readonly brokerId: BrokerId;
  readonly calls: readonly (GroupRequestCall & { readonly correlationId: number })[];
}

interface Call extends CallOptions {
  readonly id: number;
  readonly body: GroupRequestCall;
  /** Undefined while the call waits to be sent. */
  sentMs: number | undefined;
  retryAtMs: number;
  failingSinceMs: number | undefined;
  lastError: OttlaError | undefined;
}

/** Errors after which the coordinator may have changed. */
const MOVED: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  "NOT_COORDINATOR",
  "COORDINATOR_NOT_AVAILABLE",
]);

export class SessionCalls {
  readonly #options: SessionCallsOptions;
  /** In creation order, which is also the order of sending. */
  readonly #calls = new Map<number, Call>();
  readonly #drops: BrokerId[] = [];
  #coordinator: Coordinator | undefined;
  #nextId = 1;
  #lookingUp = false;
  #lookupAtMs = 0;
  /** When the last coordinator lookup finished. */
  #askedMs = 0;
  #lostSinceMs: number | undefined;

  constructor(options: SessionCallsOptions) {
    this.#options = options;
  }

  get coordinator(): BrokerId | undefined {
    return this.#coordinator?.brokerId;
  }

  /** Returns an id for `cancel`. */
  send(body: GroupRequestCall, options: CallOptions): number {
    const id = this.#nextId++;
    this.#calls.set(id, {
      id,
      body,
      sentMs: undefined,
      retryAtMs: 0,
      failingSinceMs: undefined,
      lastError: undefined,
      ...options,
    });
    return id;
  }

  /** Drops a call. Its answer is ignored. */
  cancel(id: number): void {
    this.#calls.delete(id);
  }

  /** Fails all pending calls. */
  failAll(error: OttlaError, nowMs: number): void {
    for (const call of [...this.#calls.values()]) this.#settle(call, error, undefined, nowMs);
  }

  onCoordinator(found: Coordinator, nowMs: number): void {
    this.#lookingUp = false;
    this.#askedMs = nowMs;
    const known = this.#coordinator;
    // Ignore stale metadata, unless no coordinator is known. A wrong coordinator then returns an
    // error with a newer hint.
    if (known !== undefined && found.leaderEpoch <= known.leaderEpoch) return;
    this.#coordinator = found;
    if (known !== undefined && known.brokerId !== found.brokerId) this.#drop(known.brokerId);
  }

  /** `final` means that a retry will not help. All unsent calls fail then. */
  onLookupFailed(error: OttlaError, { final }: { readonly final: boolean }, nowMs: number): void {
    this.#lookingUp = false;
    this.#askedMs = nowMs;
    this.#lostSinceMs ??= nowMs;
    this.#lookupAtMs = nowMs + retryDelayMs(nowMs - this.#lostSinceMs, this.#options.retry);
    for (const call of [...this.#calls.values()]) {
      call.lastError ??= error;
      if (final && call.sentMs === undefined) this.#settle(call, error, undefined, nowMs);
    }
  }

  /** The stream to the broker has ended, or could not be opened. */
  onStreamLost(brokerId: BrokerId, error: OttlaError, nowMs: number): void {
    if (this.#coordinator?.brokerId !== brokerId) return;
    for (const call of this.#calls.values()) call.lastError = error;
    // The broker has refused a request or the login, and would refuse the same commit again. The
    // other calls stay, because only a commit carries the application's own data.
    const refused = [...this.#calls.values()].filter(
      ({ body, sentMs }) => !error.retriable && sentMs !== undefined && "commit" in body,
    );
    this.#lose(nowMs);
    for (const call of refused) this.#settle(call, error, undefined, nowMs);
  }

  onAnswer(brokerId: BrokerId, answer: GroupResponse, nowMs: number): void {
    // Ignore answers from a previous coordinator, because the call has been resent.
    if (this.#coordinator?.brokerId !== brokerId) return;
    const call = this.#calls.get(answer.correlationId);
    if (call?.sentMs === undefined) return;
    const error = answer.error === null ? undefined : errorFrom(answer.error);
    if (error === undefined) {
      this.#lostSinceMs = undefined;
      this.#settle(call, undefined, answer, nowMs);
      return;
    }
    if (!error.retriable || call.refusals?.has(error.code) === true) {
      this.#lostSinceMs = undefined;
      this.#settle(call, error, answer, nowMs);
      return;
    }
    call.sentMs = undefined;
    call.lastError = error;
    call.failingSinceMs ??= nowMs;
    call.retryAtMs = nowMs + retryDelayMs(nowMs - call.failingSinceMs, this.#options.retry);
    if (!MOVED.has(error.code)) return;
    const hint = answer.coordinator;
    if (hint !== null && hint.leaderEpoch > (this.#coordinator?.leaderEpoch ?? 0)) {
      call.retryAtMs = nowMs;
      this.onCoordinator(hint, nowMs);
    } else if (error.code === "NOT_COORDINATOR") this.#lose(nowMs);
  }

  /**
   * Fails calls that are past their deadline. It runs before the member and the commits make new
   * calls.
   */
  expire(nowMs: number): void {
    for (const call of [...this.#calls.values()]) {
      if (call.deadlineMs === undefined || call.deadlineMs > nowMs) continue;
      this.#settle(call, timedOut(call), undefined, nowMs);
    }
  }

  drain(nowMs: number): CallsEffects {
    let wakeAtMs = Number.POSITIVE_INFINITY;
    for (const { deadlineMs } of this.#calls.values()) {
      if (deadlineMs !== undefined) wakeAtMs = Math.min(wakeAtMs, deadlineMs);
    }
    // A partitioned coordinator still answers heartbeats, and fails every write with a retriable
    // error. Only a completed call proves that a broker is still the coordinator.
    let suspectSinceMs: number | undefined;
    for (const { failingSinceMs, patienceMs, sentMs } of this.#calls.values()) {
      const sinceMs = failingSinceMs ?? sentMs;
      if (sinceMs !== undefined) suspectSinceMs = Math.min(suspectSinceMs ?? sinceMs, sinceMs);
      if (sentMs === undefined) continue;
      if (sentMs + patienceMs <= nowMs && this.#coordinator !== undefined) {
        this.#drop(this.#coordinator.brokerId);
        this.#lose(nowMs);
        suspectSinceMs = undefined;
        break;
      }
      wakeAtMs = Math.min(wakeAtMs, sentMs + patienceMs);
    }
    let lookupWanted = false;
    if (this.#coordinator === undefined) {
      if (this.#calls.size > 0 && !this.#lookingUp) {
        if (this.#lookupAtMs <= nowMs) lookupWanted = true;
        else wakeAtMs = Math.min(wakeAtMs, this.#lookupAtMs);
      }
    } else if (suspectSinceMs !== undefined && !this.#lookingUp) {
      // A frozen broker keeps its connection and never answers. Another broker has taken over by
      // then.
      const askAtMs = Math.max(suspectSinceMs, this.#askedMs) + this.#options.stallMs;
      if (askAtMs <= nowMs) lookupWanted = true;
      else wakeAtMs = Math.min(wakeAtMs, askAtMs);
    }
    if (lookupWanted) this.#lookingUp = true;
    const sends: SendCallsEffect[] = [];
    if (this.#coordinator !== undefined) {
      const calls: (GroupRequestCall & { readonly correlationId: number })[] = [];
      for (const call of this.#calls.values()) {
        if (call.sentMs !== undefined) continue;
        if (call.retryAtMs > nowMs) {
          wakeAtMs = Math.min(wakeAtMs, call.retryAtMs);
          continue;
        }
        call.sentMs = nowMs;
        wakeAtMs = Math.min(wakeAtMs, nowMs + Math.min(call.patienceMs, this.#options.stallMs));
        calls.push({ correlationId: call.id, ...call.body });
      }
      if (calls.length > 0) sends.push({ brokerId: this.#coordinator.brokerId, calls });
    }
    return { sends, lookupWanted, drops: this.#drops.splice(0), wakeAtMs };
  }

  #lose(nowMs: number): void {
    this.#coordinator = undefined;
    this.#lostSinceMs ??= nowMs;
    this.#lookupAtMs = nowMs + retryDelayMs(nowMs - this.#lostSinceMs, this.#options.retry);
    for (const call of this.#calls.values()) call.sentMs = undefined;
  }

  #drop(brokerId: BrokerId): void {
    this.#drops.push(brokerId);
    for (const call of this.#calls.values()) call.sentMs = undefined;
  }

  #settle(
    call: Call,
    error: OttlaError | undefined,
    answer: GroupResponse | undefined,
    nowMs: number,
  ): void {
    this.#calls.delete(call.id);
    call.settled({ error, answer, nowMs });
  }
}

function timedOut({ lastError }: Call): OttlaError {
  const why = lastError === undefined ? "" : `; the last error was: ${lastError.message}`;
  return new OttlaError(
    "REQUEST_TIMED_OUT",
    `the group's coordinator did not answer in time${why}`,
    {
      cause: lastError,
    },
  );
}

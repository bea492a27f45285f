/**
 * The wall clock of a broker. Retention and expiry act on every replica, so they must not follow one
 * machine's clock. The cluster time advances with the monotonic clock, and is corrected only as far
 * as most of the connected nodes' clocks require.
 */
import type { ClockStamp } from "../../core/metadata/session-messages.ts";
import type { BrokerId } from "../../core/model/ids.ts";
import type { Clock } from "../../ports/clock.ts";
import type { Ports } from "../../ports/ports.ts";
import { agreedTime, type ClockReading, type TimeRange } from "./clock-agreement.ts";

/** The machine's clock is used as it is while it is this close to the cluster time. */
const TOLERANCE_MS = 1_000;
/** Within this time, the other nodes have reported whether their clocks jumped too. */
const CONFIRMATION_MS = 5_000;

/** The exchange of clock readings on one session stream. */
export interface ClockExchange {
  /** For each outgoing heartbeat or status. */
  stamp(): ClockStamp;
  receive(from: BrokerId, stamp: ClockStamp): void;
  /** Forgets the other node's clock. */
  close(): void;
}

/** Returns `ports` with the cluster time as their clock, if they do not have it yet. */
export function withClusterClock<Given extends Ports>(
  ports: Given,
  self: BrokerId,
): Given & { readonly clock: ClusterClock } {
  const { clock } = ports;
  return { ...ports, clock: clock instanceof ClusterClock ? clock : new ClusterClock(ports, self) };
}

export class ClusterClock implements Clock {
  /** Whether the cluster has only this node. Otherwise it takes two clocks to correct the time. */
  isOnlyNode: () => boolean = () => true;
  /** Whether the node is starting, and no other clock agrees with its time yet. */
  isUnchecked: () => boolean = () => false;
  /** Called with each time that another node sends. */
  onReading: (otherMs: number) => void = () => undefined;
  readonly #machine: Clock;
  readonly #logger: Ports["logger"];
  readonly #self: BrokerId;
  /** Each clock is kept as its origin: the time that it showed when the monotonic clock was 0. */
  readonly #peers = new Map<BrokerId, TimeRange>();
  #originMs: number;
  #offsetMs = 0;
  #offSinceMs = 0;
  #hasWarned = false;
  /** Defined until another node's clock is this close to the cluster time. */
  #confirmWithinMs: number | undefined;

  constructor({ clock, logger }: Pick<Ports, "clock" | "logger">, self: BrokerId) {
    this.#machine = clock;
    this.#logger = logger;
    this.#self = self;
    this.#originMs = this.#machineOriginMs();
  }

  monotonicMs(): number {
    return this.#machine.monotonicMs();
  }

  wallMs(): number {
    const machineMs = this.#machine.wallMs();
    const nowMs = this.monotonicMs();
    if (this.#offsetMs !== 0 || !this.#isNear(machineMs - nowMs)) this.#correct(machineMs, nowMs);
    return this.#offsetMs === 0 ? machineMs : Math.floor(this.#originMs + nowMs);
  }

  /** The machine's clock minus the cluster time, or 0 while the machine's clock is in use. */
  get offsetMs(): number {
    return this.#offsetMs;
  }

  /** A recent jump of the machine's clock that may still turn out to be right, as after a suspend. */
  get unconfirmedJumpMs(): number {
    return this.#hasWarned ? 0 : this.#offsetMs;
  }

  get isUnconfirmed(): boolean {
    return (this.#confirmWithinMs !== undefined || this.isUnchecked()) && !this.isOnlyNode();
  }

  /** For a node that starts without having heard another one's clock. */
  awaitConfirmation(toleranceMs: number): void {
    this.#confirmWithinMs = toleranceMs;
    this.#logger.warn(
      "expiry and schedules wait until another node confirms this machine's clock",
      {
        action:
          "Start another node, or unregister those that are gone for good. If the clock is right, you can set broker.clock.offset.max.ms=0.",
      },
    );
  }

  /** The other nodes' clocks, compared with this machine's. */
  readings(): ClockReading[] {
    const ownMs = this.#machineOriginMs();
    return [...this.#peers].map(([id, { earliestMs }]) => ({ id, aheadMs: earliestMs - ownMs }));
  }

  /** Starts from the machine's clock again, which may have been set since the process began. */
  reset(): void {
    this.#originMs = this.#machineOriginMs();
    this.#correct(this.#machine.wallMs(), this.monotonicMs());
  }

  exchange(): ClockExchange {
    let last: { from: BrokerId; sentMs: number; origin: TimeRange } | undefined;
    return {
      stamp: () => ({
        wallMs: Math.max(0, Math.floor(this.#machine.wallMs())),
        sentMs: Math.floor(this.monotonicMs()),
        echoMs: last?.sentMs ?? 0,
      }),
      receive: (from, { wallMs = 0, sentMs = 0, echoMs = 0 }) => {
        if (from === this.#self) return;
        if (wallMs === 0) return;
        this.#confirm(wallMs);
        // The node read its clock between the echoed message and now. A delay widens the range, so
        // messages that waited during a pause do not turn the time back.
        const nowMs = this.monotonicMs();
        const latestMs = echoMs === 0 ? Number.POSITIVE_INFINITY : wallMs - echoMs;
        last = { from, sentMs, origin: { earliestMs: wallMs - nowMs, latestMs } };
        this.#peers.set(from, last.origin);
        this.#correct(this.#machine.wallMs(), nowMs);
        this.onReading(wallMs);
      },
      close: () => {
        if (last && this.#peers.get(last.from) === last.origin) this.#peers.delete(last.from);
        last = undefined;
      },
    };
  }

  #confirm(otherMs: number): void {
    if (this.#confirmWithinMs === undefined) return;
    if (Math.abs(otherMs - this.wallMs()) > this.#confirmWithinMs) return;
    this.#confirmWithinMs = undefined;
    this.#logger.info("another node has connected, and expiry and schedules resume");
  }

  #machineOriginMs(): number {
    return this.#machine.wallMs() - this.monotonicMs();
  }

  #isNear(originMs: number): boolean {
    return Math.abs(originMs - this.#originMs) <= TOLERANCE_MS;
  }

  #correct(machineMs: number, nowMs: number): void {
    const ownMs = machineMs - nowMs;
    if (this.#peers.size > 0 || this.isOnlyNode()) {
      const own = { earliestMs: ownMs, latestMs: ownMs };
      this.#originMs = agreedTime(this.#originMs, [own, ...this.#peers.values()]);
    }
    if (this.#offsetMs === 0) this.#offSinceMs = nowMs;
    this.#offsetMs = this.#isNear(ownMs) ? 0 : Math.round(ownMs - this.#originMs);
    const isWrong = this.#offsetMs !== 0 && nowMs - this.#offSinceMs >= CONFIRMATION_MS;
    if (isWrong === this.#hasWarned) return;
    this.#hasWarned = isWrong;
    if (isWrong) {
      this.#logger.warn("this machine's clock differs from the cluster time, and is ignored", {
        aheadMs: this.#offsetMs,
        action: "Set the clock of this machine (chronyd, ntpd) before the broker restarts.",
      });
    } else this.#logger.info("this machine's clock agrees with the cluster time again");
  }
}

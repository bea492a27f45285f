/** A broker's time counts once a second clock agrees with it. That can be the client's. */
import { OttlaError } from "../../core/model/errors.ts";

/** The default of `broker.clock.offset.max.ms`. */
const TOLERANCE_MS = 300_000;

interface BrokerTime {
  readonly nowMs?: number | null | undefined;
  readonly isTimeUnconfirmed?: boolean | null | undefined;
}

export function confirmedTime(time: BrokerTime, ownMs: number): number {
  const { isTimeUnconfirmed } = time;
  const nowMs = time.nowMs ?? 0;
  if (!isTimeUnconfirmed || Math.abs(nowMs - ownMs) <= TOLERANCE_MS) return nowMs;
  const [broker, own] = [nowMs, ownMs].map((ms) => new Date(ms).toISOString());
  throw new OttlaError(
    "CLOCK_OUT_OF_STEP",
    `the broker's clock shows ${broker} and this machine's shows ${own}; set the wrong one, or start another broker`,
  );
}

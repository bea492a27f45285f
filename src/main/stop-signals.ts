/** Distinguishes a second stop request from a duplicate of the first signal. */
import { constants } from "node:os";
import { isatty } from "node:tty";
import { systemClock } from "../adapters/system/system-clock.ts";
import type { Clock } from "../ports/clock.ts";

/**
 * One Ctrl-C arrives several times within milliseconds: the terminal signals both npm and its child,
 * and npm forwards the signal again. A user who wants to force an exit waits longer than this.
 */
const ECHO_MS = 1_000;

export interface StopListeners {
  readonly onStop: (signal: NodeJS.Signals) => void;
  /** Called for each later request. By default the process exits immediately. */
  readonly onAgain?: (signal: NodeJS.Signals) => void;
}

/** Listens until the process exits, because an unhandled duplicate would kill it during shutdown. */
export function onStopSignals(listeners: StopListeners): void {
  const listener = stopListener(listeners, systemClock);
  process.on("SIGINT", listener);
  process.on("SIGTERM", listener);
  // Ctrl-Break, on Windows.
  process.on("SIGBREAK", listener);
  // A process without a terminal should survive SIGHUP, but Node resets the disposition that `nohup`
  // sets. Check at startup, because a closed terminal is no longer a TTY. Check the outputs, because
  // some versions of nohup leave the input unchanged.
  const hasTerminal = [1, 2].some((descriptor) => isatty(descriptor));
  process.on("SIGHUP", hasTerminal ? listener : () => undefined);
}

export function stopListener(
  { onStop, onAgain = endAtOnce }: StopListeners,
  clock: Pick<Clock, "monotonicMs">,
): (signal: NodeJS.Signals) => void {
  let firstMs: number | undefined;
  return (signal) => {
    const nowMs = clock.monotonicMs();
    if (firstMs === undefined) {
      firstMs = nowMs;
      onStop(signal);
    } else if (signal !== "SIGHUP" && nowMs - firstMs >= ECHO_MS) {
      // A closing terminal may send SIGHUP twice, from the shell and from the kernel.
      onAgain(signal);
    }
  };
}

/** Exits with the status that a shell reports for a process killed by the signal. */
function endAtOnce(signal: NodeJS.Signals): never {
  process.exit(128 + constants.signals[signal]);
}

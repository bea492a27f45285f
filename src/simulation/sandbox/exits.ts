/** A guest's exit ends its simulated process. The real one would end the test runner, perhaps with 0. */
import { constants } from "node:os";
import type { Guest } from "./guest.ts";
import { type Patches, REAL_PROCESS } from "./patches.ts";
import { errorWithLongStack, hasCatchingCaller } from "./stacks.ts";

/** As a shell reports the end by a signal. */
const SIGNAL_CODE_BASE = 128;

export function replaceExits(patches: Patches): void {
  for (const owner of new Set([process, REAL_PROCESS])) {
    const { exitCode } = owner;
    const exit = (guest: Guest, given: unknown): never => {
      const code = Number(given ?? (owner.exitCode === exitCode ? 0 : (owner.exitCode ?? 0)));
      owner.exitCode = exitCode;
      const listeners = guest.events.listeners("exit");
      guest.events.removeAllListeners("exit");
      for (const listener of listeners) listener(code);
      return end(guest, code, `process.exit(${code})`);
    };
    for (const name of ["exit", "reallyExit"])
      patches.replace(owner, name, ({ guest }, code: unknown) => exit(guest, code));
    // A saved `process.exit` emits this event before it does anything that cannot be undone.
    patches.replace(owner, "emit", ({ guest, original }, event: string, code: unknown) => {
      if (event !== "exit") return original();
      Reflect.set(owner, "_exiting", false);
      return exit(guest, code);
    });
    patches.replace(owner, "abort", ({ guest }) =>
      end(guest, SIGNAL_CODE_BASE + constants.signals.SIGABRT, "process.abort()"),
    );
    patches.replace(
      owner,
      "kill",
      ({ guest, original }, pid: unknown, signal: NodeJS.Signals | number = "SIGTERM") => {
        const number = typeof signal === "number" ? signal : constants.signals[signal];
        if (Number(pid) !== owner.pid || !number) return original();
        const name = String(
          Object.entries(constants.signals).find(([, each]) => each === signal)?.[0] ?? signal,
        );
        if (name !== "SIGKILL" && guest.events.listenerCount(name) > 0) {
          guest.incarnation.later(0, "compute", "signal", () =>
            guest.events.emit(name, name, number),
          );
          return true;
        }
        return end(guest, SIGNAL_CODE_BASE + number, `process.kill(process.pid, ${signal})`);
      },
    );
  }
}

/** Only an exception can keep the caller's next statement from running. */
function end(guest: Guest, code: number, call: string): never {
  const error = errorWithLongStack(`It called ${call}.`);
  const isFirst = guest.incarnation.alive;
  guest.onExit(code, error);
  // A second exit comes from a `catch` that means to end the process too.
  guest.pendingExit =
    isFirst && !guest.incarnation.alive && !hasCatchingCaller()
      ? errorWithLongStack(
          `It ran on after ${call}, because it caught the exception that stands for the exit. Move the call out of the try block, or rethrow.`,
        )
      : undefined;
  throw error;
}

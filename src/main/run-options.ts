/** The options and stop requests that `ottla broker` honours with any number of processes. */
import type { LogFields, Logger } from "../ports/logger.ts";
import { followParentRequests } from "./parent-requests.ts";
import { onStopSignals } from "./stop-signals.ts";

/** The exit status that a shell reports for a process killed by SIGTERM. */
const EXIT_AT_ONCE = 143;

export interface RunOptions {
  /** Stop when the parent process asks for it, or when the IPC channel to it breaks. */
  readonly exitWithParent: boolean;
  /** Settings that were given but have no effect, logged at startup. Default: none. */
  readonly withoutEffect?: readonly string[];
  /** Warnings about the configuration, logged at start. Default: none. */
  readonly warnings?: readonly { readonly message: string; readonly fields: LogFields }[];
}

export function logConfigWarnings(logger: Logger, options: RunOptions): void {
  const { withoutEffect = [] } = options;
  if (withoutEffect.length > 0) logger.warn("settings without effect", { settings: withoutEffect });
  for (const { message, fields } of options.warnings ?? []) logger.warn(message, fields);
}

type StopReason = NodeJS.Signals | "request" | "parent";

export function stopRequests(
  logger: Logger,
  options: RunOptions,
): { readonly requested: Promise<StopReason> } {
  const requested = new Promise<StopReason>((resolve) => {
    const onAgain = (signal: NodeJS.Signals): void => {
      logger.warn("second signal received; exiting immediately", { signal });
      process.exit(EXIT_AT_ONCE);
    };
    onStopSignals({ onStop: resolve, onAgain });
    if (options.exitWithParent) {
      void followParentRequests().then(() => resolve("request"));
      process.once("disconnect", () => resolve("parent"));
      // The parent may have exited before the handler was registered.
      if (process.connected !== true) resolve("parent");
    }
  });
  return { requested };
}

import { type ErrorCode, toOttlaError } from "../core/model/errors.ts";

/** Process exit codes. They are stable because scripts depend on them. */
export const EXIT = {
  DONE: 0,
  /** A bug in Ottla. */
  BROKEN: 1,
  /** The command line, or a file that it names, is invalid. No request was sent to a cluster. */
  USAGE: 2,
  /** The cluster or this machine refused the operation. */
  REFUSED: 3,
  /** No broker, or no controller, responded in time. */
  UNREACHABLE: 4,
  /** `produce`: some records were not acknowledged; `log verify`: something is damaged. */
  RECORDS_FAILED: 5,
  /** `apply --check`: the cluster differs from the files. */
  DRIFT: 6,
  /** `broker`: its data directory cannot be written at all. */
  READ_ONLY: 10,
  /** `broker`: its data directory, or something in it, belongs to another user. */
  DENIED: 11,
  /** `broker`: its data directory is full. */
  FULL: 12,
  /** `broker`: its data directory belongs to another broker or cluster. */
  FOREIGN: 13,
  /** `broker`: its memory limit is too low. */
  MEMORY: 14,
  /** `broker`: its clock differs too much from the other brokers' clocks. */
  CLOCK: 15,
} as const;
export type ExitCode = (typeof EXIT)[keyof typeof EXIT];

const UNREACHABLE: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  "NO_BROKER_REACHABLE",
  "NO_QUORUM",
  "NETWORK_EXCEPTION",
  "BROKER_NOT_AVAILABLE",
  "LEADER_NOT_AVAILABLE",
  "COORDINATOR_NOT_AVAILABLE",
  "COORDINATOR_LOAD_IN_PROGRESS",
  "NOT_COORDINATOR",
  "NOT_CONTROLLER",
  "REQUEST_TIMED_OUT",
  "DELIVERY_TIMED_OUT",
  "SHUTTING_DOWN",
  "SCHEMA_REGISTRY_UNAVAILABLE",
]);

const OF_BROKER: Partial<Record<ErrorCode, ExitCode>> = {
  INVALID_CONFIG: EXIT.USAGE,
  DIRECTORY_READ_ONLY: EXIT.READ_ONLY,
  DIRECTORY_DENIED: EXIT.DENIED,
  DISK_FULL: EXIT.FULL,
  DIRECTORY_FOREIGN: EXIT.FOREIGN,
  INCONSISTENT_CLUSTER_ID: EXIT.FOREIGN,
  NOT_ENOUGH_MEMORY: EXIT.MEMORY,
  CLOCK_OUT_OF_STEP: EXIT.CLOCK,
};

/** The exit code of a broker that cannot start or continue, so that a supervisor can tell why. */
export function brokerExitCodeOf(code: ErrorCode): ExitCode {
  return OF_BROKER[code] ?? exitCodeOf(code);
}

export function exitCodeOf(code: ErrorCode): ExitCode {
  if (code === "UNKNOWN_SERVER_ERROR") return EXIT.BROKEN;
  // This process rejected the input before sending any request.
  if (code === "CONFIG_UNREADABLE" || code === "INVALID_ARGUMENT") return EXIT.USAGE;
  return UNREACHABLE.has(code) ? EXIT.UNREACHABLE : EXIT.REFUSED;
}

/** The last line of a broker that cannot start or continue: the error, its code and the advice. */
export function formatInOneLine(thrown: unknown): string {
  const { action, code, message } = toOttlaError(thrown);
  const said = message.replace(/\s*\n\s*/g, " ");
  return `error: ${said} (${code}). ${action}`;
}

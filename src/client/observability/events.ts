/** The events that clients emit, and how each one is logged. */

export type ClientKind = "producer" | "consumer" | "admin";

/** Names the client that emitted an event. */
export interface ClientIdentity {
  readonly client: ClientKind;
  readonly clientId: string;
}

/** A broker began or ceased to answer. Only changes are reported, not each retry. */
export interface ConnectionEvent extends ClientIdentity {
  readonly state: "connected" | "disconnected";
  /** `host:port`. */
  readonly address: string;
  /** Why the connection failed or ended. */
  readonly error?: Error;
}

export interface RebalanceEvent extends ClientIdentity {
  readonly type: "assigned" | "revoked" | "lost";
  readonly groupId: string;
  /** The partitions that changed, not the whole assignment. */
  readonly partitions: readonly { readonly topic: string; readonly partition: number }[];
}

/** The group's coordinator stored these offsets. */
export interface CommitEvent extends ClientIdentity {
  readonly groupId: string;
  readonly offsets: readonly {
    readonly topic: string;
    readonly partition: number;
    readonly offset: number;
  }[];
}

/** Offsets were deleted before the consumer read them. It continues at the oldest record. */
export interface GapEvent extends ClientIdentity {
  readonly topic: string;
  readonly partition: number;
  /** The first offset that is gone. */
  readonly fromOffset: number;
  /** The offset after the last one that is gone. The consumer continues there. */
  readonly toOffset: number;
}

/** An operation failed. Attempts that the client retries by itself are not reported. */
export interface ClientErrorEvent extends ClientIdentity {
  readonly operation:
    | "connect"
    | "produce"
    | "fetch"
    | "commit"
    | "acknowledge"
    | "group"
    | "process"
    | "stall"
    | "dead-letter";
  /** An OttlaError, or the value that a handler or callback threw. */
  readonly error: unknown;
  readonly topic?: string;
  readonly partition?: number;
  readonly offset?: number;
}

/** A transaction has ended, or its commit has timed out. */
export interface TransactionEvent extends ClientIdentity {
  readonly transactionalId: string;
  readonly outcome: "committed" | "aborted" | "fenced" | "unknown";
  readonly recordsCount: number;
  /** From the start of the callback to the outcome. */
  readonly durationMs: number;
  /** What `transaction` rejects with, unless the outcome is "committed". */
  readonly error?: unknown;
}

/** The events of every client. */
export interface ClientEvents {
  readonly connection: ConnectionEvent;
  readonly error: ClientErrorEvent;
}

export interface ConsumerEvents extends ClientEvents {
  readonly rebalance: RebalanceEvent;
  readonly commit: CommitEvent;
  readonly gap: GapEvent;
}

export interface ProducerEvents extends ClientEvents {
  readonly transaction: TransactionEvent;
}

export type AllEvents = ConsumerEvents & ProducerEvents;
export type EventName = keyof AllEvents;

/** A listener may be async. If it throws or rejects, the client logs that and continues. */
export type Listener<Event> = (event: Event) => unknown;

export const EVENT_NAMES: Readonly<Record<ClientKind, readonly EventName[]>> = {
  producer: ["connection", "error", "transaction"],
  consumer: ["connection", "error", "rebalance", "commit", "gap"],
  admin: ["connection", "error"],
};

export const LOG_LEVELS = ["debug", "info", "warn", "error"] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];

const FAILURES: Readonly<Record<ClientErrorEvent["operation"], readonly [LogLevel, string]>> = {
  connect: ["error", "no broker is reachable"],
  produce: ["error", "failed to send records"],
  fetch: ["error", "stopped fetching a partition"],
  // Commits fail during ordinary rebalances, and the next one covers the same offsets.
  commit: ["warn", "failed to commit offsets"],
  acknowledge: ["warn", "failed to acknowledge a record, which may be delivered again"],
  group: ["error", "consumer group operation failed"],
  "dead-letter": ["warn", "sent a record to the dead-letter topic"],
  stall: ["warn", "a message or a queue is not making progress"],
  process: ["error", "failed to process a record"],
};

const OUTCOMES: Readonly<Record<TransactionEvent["outcome"], readonly [LogLevel, string]>> = {
  committed: ["debug", "committed a transaction"],
  aborted: ["warn", "aborted a transaction"],
  fenced: ["error", "the producer is fenced"],
  unknown: ["error", "the outcome of a transaction is unknown"],
};

export const LOG_LINES: {
  readonly [Name in EventName]: (event: AllEvents[Name]) => readonly [LogLevel, string];
} = {
  connection: ({ state }) =>
    state === "connected" ? ["info", "connected to broker"] : ["warn", "no connection to broker"],
  error: ({ operation }) => FAILURES[operation],
  rebalance: ({ type }) => [type === "lost" ? "warn" : "info", `partitions ${type}`],
  commit: () => ["debug", "committed offsets"],
  gap: () => ["error", "records were deleted before they were read"],
  transaction: ({ outcome }) => OUTCOMES[outcome],
};

/** The error's code, or else its class, for metric labels and span attributes. */
export function errorType(error: unknown): string {
  if (!(error instanceof Error)) return "_OTHER";
  const { code } = error as { readonly code?: unknown };
  return typeof code === "string" ? code : error.name;
}

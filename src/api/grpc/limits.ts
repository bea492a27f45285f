/** The limits of one gRPC listener. docs/request-limits.md states them. */
const MIB = 1024 * 1024;

export const GRPC_LIMITS = {
  /** Fields of one request, nested ones and the values of lists included. */
  fieldsCount: 400_000,
  /** Messages and strings among those fields. */
  elementsCount: 100_000,
  /** One string, and all strings of a request. The longest legal one is a configuration value. */
  stringBytes: 128 * 1024,
  textBytes: 8 * MIB,
  /** Entries of a response that only repeat earlier ones, because the request repeats a name. */
  repeatedEntriesCount: 20_000,
  /** The part of the free request memory that clients are allowed to send ahead. */
  windowsShare: 1 / 6,
  /** Open calls of all connections. */
  callsCount: 10_000,
  /** Unread responses. grpc-js copies the message that it is sending, so they may take twice this. */
  answersBytes: 96 * MIB,
  /** Unread unary responses of one connection, above which its calls are refused. */
  connectionAnswersBytes: 32 * MIB,
} as const;

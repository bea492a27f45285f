import { inspect } from "node:util";
import {
  type DestinationStream,
  destination,
  type Logger as Pino,
  pino,
  stdTimeFunctions,
} from "pino";
import type { LogFields, Logger } from "../../ports/logger.ts";
import { Repeats } from "./repeats.ts";

type LogLevel = "debug" | "info" | "warn" | "error";

export interface PinoLoggerOptions {
  /** Lines below it are dropped. Default "info". */
  readonly level?: LogLevel;
  /** Fields of every line. Default: none. */
  readonly fields?: LogFields;
  /** Where the lines go. Default: the process's standard output. */
  readonly destination?: DestinationStream;
}

/** The buffer for lines that could not be written. Further lines are dropped once it is full. */
const KEPT_BYTES = 1024 * 1024;
const WHOLE = { depth: null, maxArrayLength: null, maxStringLength: null };
const RETRY_MS = 100;
/** How long an exiting process waits for its remaining log lines to be read. */
const EXIT_FLUSH_MS = 1_000;

/**
 * Writes are synchronous, because the last line before a crash matters most and lines are rare.
 * Lines that a full disk or a stalled collector refuses are buffered and retried. On its own, pino
 * would throw inside the logging caller, or block the process until the output is read.
 */
function standardOutput(): DestinationStream {
  // Once Node has opened the pipe, a full pipe returns an error instead of blocking the process.
  process.stdout.on("error", () => undefined);
  let waitsUntilMs = 0;
  const output = destination({
    dest: 1,
    sync: true,
    maxLength: KEPT_BYTES,
    retryEAGAIN: () => performance.now() < waitsUntilMs,
  });
  let retries = false;
  output.on("error", () => {
    if (retries) return;
    retries = true;
    setTimeout(() => {
      retries = false;
      output.write("");
    }, RETRY_MS).unref();
  });
  process.once("exit", () => {
    waitsUntilMs = performance.now() + EXIT_FLUSH_MS;
    output.write("");
  });
  return output;
}

/** One JSON object a line: `level`, `time` (ISO 8601, UTC), `message`, then the fields. */
export class PinoLogger implements Logger {
  readonly #pino: Pino;
  /** Shared with the children. */
  readonly #repeats: Repeats;

  private constructor(logger: Pino, repeats: Repeats) {
    this.#pino = logger;
    this.#repeats = repeats;
  }

  static create(options: PinoLoggerOptions = {}): PinoLogger {
    return new PinoLogger(
      pino(
        {
          level: options.level ?? "info",
          base: options.fields === undefined ? null : plain(options.fields),
          messageKey: "message",
          timestamp: stdTimeFunctions.isoTime,
          formatters: { level: (label) => ({ level: label }) },
        },
        options.destination ?? standardOutput(),
      ),
      new Repeats(),
    );
  }

  debug(message: string, fields?: LogFields): void {
    if (this.#pino.isLevelEnabled("debug")) this.#pino.debug(plain(fields), message);
  }

  info(message: string, fields?: LogFields): void {
    this.#pino.info(plain(fields), message);
  }

  warn(message: string, fields?: LogFields): void {
    this.#problem("warn", message, plain(fields));
  }

  error(message: string, fields?: LogFields): void {
    this.#problem("error", message, plain(fields));
  }

  child(fields: LogFields): Logger {
    return new PinoLogger(this.#pino.child(plain(fields)), this.#repeats);
  }

  #problem(level: "warn" | "error", message: string, fields: Record<string, unknown>): void {
    const line = inspect([level, message, this.#pino.bindings(), fields], WHOLE);
    const occurrence = this.#repeats.count(line, performance.now());
    if (occurrence === undefined) return;
    this.#pino[level](occurrence > 1 ? { ...fields, occurrence } : fields, message);
  }
}

/**
 * JSON would show an `Error` as empty, because its properties are not enumerable. A field named
 * `message` would repeat the line's own key, and a JSON parser keeps only one of the two.
 */
function plain(fields: LogFields = {}): Record<string, unknown> {
  const out: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(fields)) {
    out[name === "message" ? "detail" : name] = value instanceof Error ? describe(value) : value;
  }
  return out;
}

const CAUSES_DEPTH = 5;

function describe(error: Error, depth = 0): Record<string, unknown> {
  const { code } = error as { readonly code?: unknown };
  const { cause } = error;
  return {
    name: error.name,
    ...(code === undefined ? {} : { code }),
    message: error.message,
    stack: error.stack,
    ...(cause === undefined
      ? {}
      : {
          cause:
            cause instanceof Error && depth < CAUSES_DEPTH
              ? describe(cause, depth + 1)
              : String(cause),
        }),
  };
}

/** What the runner gives to a connector, and what it expects of one. */
import type { Admin, ClientOptions } from "../client/index.ts";
import type { SchemaRegistry } from "../client/schema/index.ts";
import type { ConnectorProgress, ConnectorType } from "../core/model/connectors.ts";
import { OttlaError } from "../core/model/errors.ts";

export interface Connector {
  readonly name: string;
  readonly type: ConnectorType;
  /** Tries the rights and the settings. It changes nothing. */
  check(context: Context): Promise<Finding[]>;
  /**
   * Works from the stored position until `context.signal` aborts. After a failure the runner calls
   * `check` and `run` again, so this is the only way to recover, as it is after a crash.
   */
  run(context: Context): Promise<void>;
}

/** Of one attempt. */
export interface Context {
  readonly client: ClientOptions;
  readonly admin: Admin;
  /** Opens the registry at the first call. Rejects if its address is not known. */
  readonly registry: () => Promise<SchemaRegistry>;
  /** Aborts at a shutdown, and when the attempt has ended. */
  readonly signal: AbortSignal;
  /** The connector writes to it. Setting the state to anything but `retrying` ends an error. */
  readonly progress: ConnectorProgress;
  readonly log: (text: string) => void;
}

export interface Finding {
  /** A `problem` keeps the connector from starting. `advice` does not. */
  readonly kind: "problem" | "advice";
  readonly text: string;
  /** The statements that resolve it. */
  readonly sql?: string;
}

export function problem(text: string, sql?: string): Finding {
  return { kind: "problem", text, ...(sql && { sql }) };
}

export function advice(text: string, sql?: string): Finding {
  return { ...problem(text, sql), kind: "advice" };
}

export function describeFinding({ sql, text }: Finding): string {
  return sql === undefined ? text : `${text}. Run:\n${sql.replace(/^/gm, "    ")}`;
}

/** An error that needs a person. The runner retries all others. */
export function stopped(message: string): OttlaError {
  return new OttlaError("CONNECTOR_STOPPED", message);
}

export function stopAtProblems(findings: readonly Finding[]): void {
  const problems = findings.filter(({ kind }) => kind === "problem");
  if (problems.length > 0) throw stopped(problems.map(describeFinding).join("\n"));
}

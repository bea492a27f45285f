/** The audit log: one line for each login, denial and administrative change, and optionally for reads. */
import type { Timers } from "../../../ports/clock.ts";
import type { LogFields } from "../../../ports/logger.ts";
import type { Caller } from "../../operations/caller.ts";

export interface LoginEvent {
  readonly event: "login";
  readonly outcome: "succeeded" | "failed";
  /** A SASL mechanism, `Basic`, `Bearer` or `certificate`. */
  readonly mechanism: string;
  /** The name that a failed login claimed. Never a password or a token. */
  readonly user?: string | undefined;
  readonly reason?: string | undefined;
}

export interface DenialEvent {
  readonly event: "denial";
  /** `would-deny` with `authorizer.mode=audit`, which lets the request pass. */
  readonly outcome: "denied" | "would-deny";
  readonly request: string;
  readonly operation: string;
  readonly resourceType: string;
  readonly resourceName: string;
  /** The deciding ACL, or the reason why none decided. */
  readonly rule: string;
}

/** By the name of a setting or quota. Null stands for a removal. */
export type ChangedValues = Readonly<Record<string, string | number | null>>;

export interface ChangeEvent {
  readonly event: "change";
  readonly outcome: "succeeded" | "failed";
  readonly request: string;
  /** What was changed. Never a secret setting's value, a credential or the content of a record. */
  readonly resources: readonly string[];
  /** The new values of each resource, if the change has any. */
  readonly values?: readonly ChangedValues[];
  /** The error code of a failed change. */
  readonly error?: string | undefined;
}

export interface ReadEvent {
  readonly event: "read";
  readonly outcome: "allowed";
  readonly request: string;
  readonly resourceType: string;
  readonly resourceName: string;
}

export type AuditEvent = LoginEvent | DenialEvent | ChangeEvent | ReadEvent;

export interface Audit {
  /** `audit.reads.enable` */
  readonly includesReads?: boolean | undefined;
  record(caller: Caller, event: AuditEvent): void;
}

export const NO_AUDIT: Audit = { record: () => {} };

/** Repeats of a login, denial or read within this time become one line with a count. */
export const FOLD_MS = 10_000;
/** Clients can invent names freely. Beyond this many different lines per period, they are counted. */
export const DISTINCT_LINES_COUNT = 1_000;
const TEXT_LENGTH = 512;

export class AuditLog implements Audit {
  readonly #timers: Timers;
  readonly #write: (line: LogFields) => void;
  readonly #recent = new Map<string, { readonly line: LogFields; repeats: number }>();
  /** By event and outcome, so that a flood of one kind does not hide the other kinds. */
  readonly #distinct = new Map<string, number>();
  #timer: { cancel(): void } | undefined;

  constructor(timers: Timers, write: (line: LogFields) => void) {
    this.#timers = timers;
    this.#write = write;
  }

  record(caller: Caller, event: AuditEvent): void {
    const { principal, host, protocol, listenerName: listener, clientId } = caller;
    const { groups, subject } = caller;
    const token = {
      ...(subject !== undefined && { subject }),
      ...(groups.length > 0 && { groups }),
    };
    const line = shortened({ ...event, principal, ...token, host, protocol, listener, clientId });
    if (event.event === "change") {
      this.#write({ ...line, count: 1 });
      return;
    }
    this.#timer ??= this.#timers.after(FOLD_MS, () => this.flush());
    const key = JSON.stringify(line);
    const recent = this.#recent.get(key);
    if (recent !== undefined) {
      recent.repeats++;
      return;
    }
    const kind = `${event.event} ${event.outcome}`;
    const distinct = (this.#distinct.get(kind) ?? 0) + 1;
    this.#distinct.set(kind, distinct);
    if (distinct > DISTINCT_LINES_COUNT) return;
    this.#recent.set(key, { line, repeats: 0 });
    this.#write({ ...line, count: 1 });
  }

  /** Writes the counts of the current period, and begins a new one. */
  flush(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    for (const { line, repeats } of this.#recent.values()) {
      if (repeats > 0) this.#write({ ...line, count: repeats });
    }
    for (const [kind, distinct] of this.#distinct) {
      const count = distinct - DISTINCT_LINES_COUNT;
      if (count > 0) this.#write({ event: "overflow", omitted: kind, count });
    }
    this.#recent.clear();
    this.#distinct.clear();
  }
}

export function shortText(text: string): string {
  return text.length > TEXT_LENGTH ? `${text.slice(0, TEXT_LENGTH)}...` : text;
}

function shortened(line: LogFields): LogFields {
  const short = (value: unknown): unknown => (typeof value === "string" ? shortText(value) : value);
  return Object.fromEntries(Object.entries(line).map(([key, value]) => [key, short(value)]));
}

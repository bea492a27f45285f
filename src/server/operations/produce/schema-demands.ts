/**
 * Checks records against this broker's copy of the registry, for topics that demand a schema. A known
 * schema passes without a wait. A refusal for an unknown one counts only after the copy has caught up.
 */

import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import { RECORD_PARTS, type SchemaDemand } from "../../../core/model/schema-demand.ts";
import type { SchemaRule } from "../../../core/record/schema-rule.ts";
import { FrameCheck, type RecordNames } from "../../../core/registry/frame-check.ts";
import type { RegistryState } from "../../../core/registry/state.ts";
import type { Version } from "../../../core/registry/types.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { Caller } from "../caller.ts";

export interface RegistryCopy {
  known(): RegistryState;
  /** Resolves with every change that was acknowledged before the call. */
  current(): Promise<RegistryState>;
  /** Returns a promise until the schema is parsed. */
  recordNames(version: Version): RecordNames | Promise<unknown>;
}

export interface SchemaWrite {
  readonly topic: string;
  readonly demand: SchemaDemand;
  readonly caller: Caller;
}

/** The client's later requests wait too, so it is told to retry after this time. */
const WAIT_MS = 3_000;
/** Between two reads of `_schemas`, however many unknown ids arrive. */
const PAUSE_MS = 10;

export class SchemaDemands {
  /** Set by the process that runs the broker. It is called at the first record that names a schema. */
  loadRegistry: () => Promise<RegistryCopy> = () => Promise.reject(new Error("it is not loaded"));
  readonly #ports: Ports;
  readonly #mayRead: (caller: Caller, subject: string) => boolean;
  #registry: RegistryCopy | undefined;
  /** The read that has not begun, which all new callers share. */
  #next: PromiseWithResolvers<void> | undefined;
  /** While a read is late, callers fail at once, so that they do not delay others again and again. */
  #state: "idle" | "reading" | "late" = "idle";

  constructor(ports: Ports, mayRead: (caller: Caller, subject: string) => boolean) {
    this.#ports = ports;
    this.#mayRead = mayRead;
  }

  /**
   * Runs `pass`, which applies the rule to records, and repeats it until its refusals are final. The
   * result is a promise only if it had to wait, and rejects with a retriable error if the registry cannot be read.
   */
  check<Result>(
    write: SchemaWrite,
    pass: (rule: SchemaRule) => Result | Promise<Result>,
    isCurrent = false,
  ): Result | Promise<Result> {
    const { caller, demand, topic } = write;
    const parsing: Promise<unknown>[] = [];
    const shared = {
      topic,
      state: this.#registry?.known(),
      mayRead: (subject: string) => this.#mayRead(caller, subject),
      namesOf: (version: Version) => {
        const names = this.#registry?.recordNames(version);
        if (!(names instanceof Promise)) return names;
        parsing.push(names);
        // The pass may outlast a rejection.
        names.catch(() => undefined);
        return undefined;
      },
    };
    const [key, value] = RECORD_PARTS.map(
      (part) => demand[part] && new FrameCheck({ part, strategy: demand[part], ...shared }),
    );
    const settle = (result: Result): Result | Promise<Result> => {
      const needsRead = !isCurrent && (key?.hasMissed || value?.hasMissed);
      if (!needsRead && parsing.length === 0) return result;
      return Promise.all([needsRead && this.#catchUp(), ...parsing]).then(
        () => this.check(write, pass, true),
        (thrown: unknown) => {
          const message = `topic ${topic} demands a schema, and the registry cannot tell now whether the record has one: ${toOttlaError(thrown).message}`;
          throw new OttlaError("LEADER_NOT_AVAILABLE", message);
        },
      );
    };
    const result = pass({ key, value });
    return result instanceof Promise ? result.then(settle) : settle(result);
  }

  /** Counts refusals that are final. */
  count(recordsCount: number): void {
    if (recordsCount > 0)
      this.#ports.meter.count("ottla_registry_refused_records_total", {}, recordsCount);
  }

  #catchUp(): Promise<void> {
    if (this.#state === "late") return Promise.reject(late());
    this.#next ??= Promise.withResolvers();
    const { promise } = this.#next;
    if (this.#state === "idle") void this.#read();
    return promise;
  }

  async #read(): Promise<void> {
    const { timers } = this.#ports;
    for (let round = this.#next; round !== undefined; round = this.#next) {
      const { reject, resolve } = round;
      this.#next = undefined;
      this.#state = "reading";
      const timer = timers.after(WAIT_MS, () => {
        this.#state = "late";
        reject(late());
        this.#next?.reject(late());
        this.#next = undefined;
      });
      try {
        this.#registry ??= await this.loadRegistry();
        await this.#registry.current();
        resolve();
      } catch (thrown) {
        reject(thrown);
      }
      timer.cancel();
      this.#state = "reading";
      await timers.sleep(PAUSE_MS);
    }
    this.#state = "idle";
  }
}

function late(): Error {
  return new Error(`it has not answered within ${WAIT_MS} ms`);
}

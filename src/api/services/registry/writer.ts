/**
 * Makes changes on the leader of `_schemas`, one at a time: catch up, decide, append if the log has
 * not moved, and answer after the commit.
 */

import { OttlaError } from "../../../core/model/errors.ts";
import { SchemaError } from "../../../core/model/schema-types.ts";
import { checkMode, decide, register } from "../../../core/registry/decisions.ts";
import { RegistryError } from "../../../core/registry/errors.ts";
import { propertyOf, VERSION_PROPERTY, withProperty } from "../../../core/registry/identity.ts";
import { REGISTRY_LIMITS } from "../../../core/registry/limits.ts";
import {
  effectiveConfig,
  effectiveMode,
  first,
  latestOf,
  versionsToCheck,
} from "../../../core/registry/queries.ts";
import type { RegistryState } from "../../../core/registry/state.ts";
import { contextOf } from "../../../core/registry/subjects.ts";
import type { Change, Decision, Submission, Version } from "../../../core/registry/types.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { Caller } from "../../../server/operations/caller.ts";
import { SCHEMAS_TOPIC, type SchemaLog } from "../../../server/operations/schema-log.ts";
import { ownerOf } from "../gateway/reader.ts";
import type { LogFollower } from "./log-follower.ts";
import { type Candidate, refersWithin, type SchemaChecks } from "./schema-checks.ts";

export interface WriterOptions {
  readonly ports: Ports;
  readonly log: SchemaLog;
  readonly follower: LogFollower;
  readonly checks: SchemaChecks;
}

const CONFLICT_RETRY_MS = 10;
/** Of a request's time, so that the refusal reaches the client before its timeout. */
const REHEARSAL_SHARE = 0.9;

export class Writer {
  readonly #options: WriterOptions;
  #last: Promise<unknown> = Promise.resolve();
  #queuedCount = 0;

  constructor(options: WriterOptions) {
    this.#options = options;
  }

  async run(caller: Caller, change: Change, timeoutMs: number): Promise<unknown> {
    const deadlineMs = this.#options.ports.clock.monotonicMs() + timeoutMs;
    const checks = this.#options.checks.remembering(this.#options.follower.state.hash);
    if (change.kind === "register")
      await this.#rehearse(caller, change.submission, checks, timeoutMs);
    if (this.#queuedCount >= REGISTRY_LIMITS.queuedChangesCount) {
      const message = `${this.#queuedCount} changes are waiting, which is the limit; try again`;
      throw new OttlaError("THROTTLING_QUOTA_EXCEEDED", message);
    }
    this.#queuedCount++;
    const done = this.#last.then(() => this.#make(caller, change, checks, deadlineMs));
    this.#last = done.catch(() => undefined).then(() => this.#queuedCount--);
    return await done;
  }

  /**
   * Parses and compares a schema before its turn, in which that work would delay all other changes.
   * `checks` remembers the answers. A schema that is too costly is refused here. Any other fault may
   * pass with the changes before this one, so it is left to the turn.
   */
  async #rehearse(
    caller: Caller,
    submission: Submission,
    checks: SchemaChecks,
    timeoutMs: number,
  ): Promise<void> {
    const { follower, ports } = this.#options;
    const late = new AbortController();
    const timer = ports.timers.after(timeoutMs * REHEARSAL_SHARE, () => late.abort());
    const owned = checks.for(ownerOf(caller, late.signal, Symbol()));
    try {
      await follower.catchUp();
      await this.#register(follower.state, submission, owned);
    } catch (thrown) {
      const kind = thrown instanceof SchemaError ? thrown.kind : undefined;
      if (kind === "TOO_COSTLY" || kind === "BUSY") throw thrown;
    } finally {
      timer.cancel();
    }
  }

  async #make(
    caller: Caller,
    change: Change,
    checks: SchemaChecks,
    deadlineMs: number,
  ): Promise<unknown> {
    const { follower, log, ports } = this.#options;
    while (ports.clock.monotonicMs() < deadlineMs) {
      await follower.catchUp();
      const { isWritable, position, state } = follower;
      if (position === undefined || !log.isLeader) {
        throw new OttlaError(
          "NOT_LEADER_OR_FOLLOWER",
          `this broker does not lead ${SCHEMAS_TOPIC}`,
        );
      }
      const { records, result } = await this.#decide(state, change, checks);
      if (change.kind !== "adopt" && records.length === 0) return result;
      checkNotMirrored(log);
      if (change.kind !== "adopt" && !isWritable) {
        const message = `the registry is read-only, because Ottla did not create ${SCHEMAS_TOPIC}; stop the registry that writes to it, then POST /registry/adopt`;
        throw new RegistryError("notPermitted", message);
      }
      if (await log.append(position, records, deadlineMs)) {
        ports.meter.count("ottla_registry_changes_total", { change: change.kind }, 1);
        const fields = {
          change: change.kind,
          key: records.at(-1)?.[0],
          principal: caller.principal,
        };
        ports.logger.info("the schema registry was changed", fields);
        return result;
      }
      await ports.timers.sleep(CONFLICT_RETRY_MS);
    }
    throw new OttlaError("REQUEST_TIMED_OUT", "earlier changes did not commit in time");
  }

  async #decide(state: RegistryState, change: Change, checks: SchemaChecks): Promise<Decision> {
    if (change.kind === "register") return await this.#register(state, change.submission, checks);
    if (change.kind !== "adopt") return decide(state, change);
    return {
      records: [],
      result: { subjects: state.subjects.size, versions: state.versionsCount },
    };
  }

  async #register(
    state: RegistryState,
    submission: Submission,
    checks: SchemaChecks,
  ): Promise<Decision> {
    const { id, subject, version } = submission;
    const candidate = await checks.prepare(state, submission);
    const same = (await this.#sameAs(state, submission, candidate, checks)).filter(
      (each) => !each.deleted && (version ?? each.version) === each.version,
    );
    const existing = same.find((each) => (id ?? each.id) === each.id);
    if (existing !== undefined) return { records: [], result: { ...existing, existed: true } };
    if (same[0] !== undefined && effectiveMode(state, subject) !== "IMPORT") {
      throw new RegistryError(
        "idMismatch",
        `id is ${id}, but the schema is registered with the id ${same[0].id}`,
      );
    }
    await checks.validate(state, candidate);
    checkMode(state, submission);
    if (id !== undefined) {
      const imported = await this.#asImported(state, candidate, id, checks);
      const { records, result } = register(state, imported);
      return { records, result: { ...result, warning: candidate.fault } };
    }
    const lines = await checks.differences(
      state,
      candidate,
      versionsToCheck(state, subject, candidate),
    );
    if (lines.length === 0) return register(state, renumbered(state, candidate));
    const { compatibilityLevel } = effectiveConfig(state, subject);
    const message = `the schema is incompatible with subject '${subject}', whose compatibility level is ${compatibilityLevel}. ${lines.join(" ")}`;
    throw new RegistryError("incompatible", message);
  }

  /** The versions that make the registration needless, the best match first. */
  async #sameAs(
    state: RegistryState,
    sent: Submission,
    candidate: Candidate,
    checks: SchemaChecks,
  ): Promise<Version[]> {
    const inherits = sent.schema !== "" && !isAnnotated(sent);
    const [same, alike]: [Version[], Version[]] = [[], []];
    for (const annotations of inherits ? [candidate, candidate.sent] : [candidate]) {
      same.push(...(await checks.find(state, candidate, annotations)));
      alike.push(...(await checks.findByMeaning(state, candidate, annotations)));
    }
    if (sent.id !== undefined) return same;
    // A reference that the stored version lacks must be recorded, so it makes a new version.
    for (const each of alike.filter((version) => refersWithin(candidate, version))) {
      // Protobuf texts with one meaning can number their messages differently, and records depend on that.
      if (candidate.type !== "PROTOBUF" || (await checks.hasSameKey(state, candidate, each)))
        same.push(each);
    }
    return same;
  }

  /** An id keeps its stored text if the import only spells the schema differently. */
  async #asImported(
    state: RegistryState,
    candidate: Candidate,
    id: number,
    checks: SchemaChecks,
  ): Promise<Submission> {
    const holder = first(state.withId(contextOf(candidate.subject), id));
    const isSame = holder !== undefined && (await checks.isSame(state, candidate, holder));
    return isSame ? { ...candidate, schema: holder.schema } : candidate;
  }
}

export function checkNotMirrored({ readOnlyReason }: SchemaLog): void {
  if (readOnlyReason === undefined) return;
  throw new RegistryError("notPermitted", `the registry is read-only: ${readOnlyReason}`);
}

/** A version that inherits the number of its predecessor gets its own. */
function renumbered(state: RegistryState, candidate: Candidate): Submission {
  const has = (annotations: Candidate["sent"]) =>
    propertyOf(annotations, VERSION_PROPERTY) !== undefined;
  if (has(candidate.sent) || !has(candidate)) return candidate;
  const next = (latestOf(state, candidate.subject, true)?.version ?? 0) + 1;
  return { ...candidate, ...withProperty(candidate, VERSION_PROPERTY, String(next)) };
}

function isAnnotated({ metadata, ruleSet }: Submission): boolean {
  return (metadata ?? ruleSet) !== undefined;
}

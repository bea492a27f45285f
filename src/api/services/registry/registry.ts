/**
 * The schema registry of one broker. It answers from its own copy of `_schemas`, and forwards
 * changes to the partition's leader, which is the only writer.
 */

import type { TopicImage } from "../../../core/metadata/image.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { SchemaError, type SchemaSource } from "../../../core/model/schema-types.ts";
import { checkMode, decide } from "../../../core/registry/decisions.ts";
import { RegistryError } from "../../../core/registry/errors.ts";
import type { RecordNames } from "../../../core/registry/frame-check.ts";
import { REGISTRY_LIMITS } from "../../../core/registry/limits.ts";
import {
  isContextOpen,
  requireVersion,
  schemaNotFound,
  sourceOf,
  usesOfId,
} from "../../../core/registry/queries.ts";
import { checkRevision } from "../../../core/registry/revision.ts";
import { RegistryState } from "../../../core/registry/state.ts";
import { qualify } from "../../../core/registry/subjects.ts";
import type { Change, Version, VersionName } from "../../../core/registry/types.ts";
import type { Ports } from "../../../ports/ports.ts";
import { SchemaWorker } from "../../../schema/worker.ts";
import type { BrokerAccess } from "../../../server/access/caller-api.ts";
import type { Caller } from "../../../server/operations/caller.ts";
import type { RegistryCopy } from "../../../server/operations/produce/schema-demands.ts";
import {
  SCHEMAS_TOPIC,
  SCHEMAS_TOPIC_CONFIGS,
  type SchemaLog,
} from "../../../server/operations/schema-log.ts";
import {
  callLeader,
  type LeaderCall,
  type LeaderLinkOptions,
  type LeaderReply,
  retried,
  unavailable,
} from "./leader-link.ts";
import { hash, LogFollower } from "./log-follower.ts";
import { asRegistryError, SchemaChecks } from "./schema-checks.ts";
import { type Operation, SubjectRights } from "./subject-rights.ts";
import { checkNotMirrored, Writer } from "./writer.ts";

export interface RegistryOptions {
  readonly broker: BrokerAccess;
  readonly log: SchemaLog;
  readonly ports: Ports;
  readonly interBrokerListenerName: string;
  /** Default: one with a thread of its own. */
  readonly worker?: SchemaWorker;
}

export type { Operation };

/** Who asks for what. */
export interface Access {
  readonly caller: Caller;
  readonly operation: Operation;
  /** Undefined for a request that names no subject, or that only calls `version`. */
  readonly subject?: string | undefined;
}

/** The registry for one request. Its methods reject with a `RegistryError`. */
export interface RegistrySession {
  /** `current` and `known` have every subject, so a route filters what it takes from them. */
  readonly rights: SubjectRights;
  /** From memory. Only a miss asks the leader. `subject` selects the context. */
  byId(id: number, subject?: string): Promise<Version>;
  byGuid(guid: string): Promise<Version>;
  /** It checks the right itself, because a referenced version needs none on its subject. */
  version(subject: string, version: VersionName, withDeleted?: boolean): Promise<Version>;
  /** The schema with its references, for the worker. */
  source(version: Version): SchemaSource;
  /** The state with every change that was acknowledged before this call. */
  current(): Promise<RegistryState>;
  /** The state as this broker has it, without asking the leader. */
  known(): RegistryState;
  change(change: Change): Promise<unknown>;
}

export class Registry {
  readonly worker: SchemaWorker;
  readonly checks: SchemaChecks;
  readonly #options: RegistryOptions;
  readonly #link: LeaderLinkOptions;
  readonly #follower: LogFollower;
  readonly #writer: Writer;
  readonly #names = new WeakMap<Version, RecordNames | Promise<unknown>>();
  #closed = false;

  constructor(options: RegistryOptions) {
    const { log, ports } = options;
    this.#options = options;
    this.worker = options.worker ?? new SchemaWorker(ports.timers);
    this.checks = new SchemaChecks(this.worker);
    this.#link = { ...options, serve: (caller, call) => this.#serve(caller, call) };
    this.#follower = new LogFollower(this.#link, log);
    this.#writer = new Writer({ ports, log, follower: this.#follower, checks: this.checks });
    ports.meter.onCollect((set) => {
      const { state } = this.#follower;
      set("ottla_registry_subjects", {}, state.subjects.size);
      set("ottla_registry_versions", {}, state.versionsCount);
    });
  }

  /** The topic is a mirror, or another registry may be writing it. */
  get isForeign(): boolean {
    return !this.#follower.isWritable;
  }

  /** For the broker's own checks of records. It has every subject, whatever a caller's rights. */
  readonly copy: RegistryCopy = {
    known: () => this.#follower.state,
    current: () => this.#current(),
    recordNames: (version) => this.#names.get(version) ?? this.#parseNames(version),
  };

  /** Every request enters here, so a rule about callers belongs here and not in a route. */
  open({ caller, operation, subject: named }: Access): RegistrySession {
    this.#options.ports.meter.count("ottla_registry_requests_total", { operation }, 1);
    const rights = new SubjectRights(this.#options.broker.as(caller));
    if (named !== undefined) rights.require(operation, qualify(named));
    else if (operation !== "read") rights.require(operation, null);
    return {
      rights,
      byId: (id, subject) => this.#byId(rights, id, subject),
      byGuid: (guid) => this.#find(rights, guid, (state) => state.withGuid(guid.toLowerCase())),
      version: async (subject, version, withDeleted) => {
        const state = await this.#current();
        const resolved = rights.resolveVersion(state, qualify(subject), version);
        return requireVersion(state, resolved, version, withDeleted);
      },
      source: (version) => sourceOf(this.#follower.state, version),
      current: () => this.#current(),
      known: () => this.#follower.state,
      change: (change) =>
        rights.change(this.#follower.state, change, () => this.#change(caller, change)),
    };
  }

  /** Answers another broker's call to the leader. */
  async answer(caller: Caller, request: Uint8Array): Promise<Uint8Array> {
    const call = JSON.parse(new TextDecoder().decode(request)) as LeaderCall;
    const reply = await this.#serve(caller, call).then(
      (result): LeaderReply => ({ result }),
      (thrown: unknown): LeaderReply => {
        if (!(thrown instanceof RegistryError)) throw thrown;
        return { problem: thrown.problem, message: thrown.message };
      },
    );
    return Buffer.from(JSON.stringify(reply));
  }

  close(): void {
    this.#closed = true;
    this.#follower.close();
    this.worker.close();
  }

  /** A schema that cannot be parsed has no names. */
  #parseNames(version: Version): RecordNames | Promise<unknown> {
    let source: SchemaSource;
    try {
      source = sourceOf(this.#follower.state, version);
    } catch {
      // An import may still bring its references.
      return {};
    }
    const parsed = this.worker.describe(source, { lenient: true }).then(
      ({ messageNames, name }) => this.#names.set(version, { messageNames, name }),
      (thrown: unknown) => {
        this.#names.delete(version);
        if (!(thrown instanceof SchemaError) || thrown.kind === "BUSY") throw thrown;
        this.#names.set(version, {});
      },
    );
    this.#names.set(version, parsed);
    return parsed;
  }

  async #serve(caller: Caller, call: LeaderCall): Promise<unknown> {
    if ("read" in call) return await this.#options.log.read(call.read);
    return await this.#writer.run(caller, call.change, call.timeoutMs).catch((thrown: unknown) => {
      throw new SubjectRights(this.#options.broker.as(caller)).censored(asRegistryError(thrown));
    });
  }

  async #byId(rights: SubjectRights, id: number, subject = ""): Promise<Version> {
    // The subject may just have been registered in a context where the id has another meaning.
    if (isContextOpen(this.#follower.state, id, subject)) {
      await this.#follower.catchUp().catch(() => undefined);
    }
    return await this.#find(rights, id, (state) => usesOfId(state, id, subject));
  }

  async #find(
    rights: SubjectRights,
    name: number | string,
    uses: (state: RegistryState) => ReadonlySet<Version>,
  ): Promise<Version> {
    const known = uses(this.#follower.state);
    // A subject that the caller may read may have just registered a schema that others already have.
    const isKnown = [...known].some(({ subject }) => rights.reads(subject));
    const found = isKnown ? known : uses(await this.#current());
    if (found.size === 0) throw schemaNotFound(name);
    return rights.readable(name, found);
  }

  async #current(): Promise<RegistryState> {
    await this.#retried(() => this.#follower.catchUp());
    return this.#follower.state;
  }

  async #change(caller: Caller, change: Change): Promise<unknown> {
    const send = async (timeoutMs: number): Promise<unknown> => {
      const topic = (await this.#options.log.topic()) ?? (await this.#create(change));
      if (change.kind === "adopt") await this.#configure(caller, topic, timeoutMs);
      return await callLeader(this.#link, { caller, topic, timeoutMs }, { change, timeoutMs });
    };
    if (!change.kind.startsWith("delete")) return await this.#retried(send);
    // A repeated deletion could remove a second version, so it is sent once, to a leader that answers.
    const state = await this.#current();
    // The leader checks it again in its turn, unless it is of an older release.
    if ("revision" in change) checkRevision(state, change);
    return await send(REGISTRY_LIMITS.requestMs).catch((thrown: unknown) => {
      throw unavailable(thrown);
    });
  }

  /** A change that is refused anyway leaves no topic behind. */
  async #create(change: Change): Promise<TopicImage> {
    const state = new RegistryState(hash);
    if (change.kind === "adopt") {
      throw new RegistryError(
        "notPermitted",
        `topic ${SCHEMAS_TOPIC} does not exist; copy it to this cluster first`,
      );
    }
    if (change.kind === "register") {
      checkMode(state, change.submission);
      await this.checks
        .prepare(state, change.submission)
        .then((candidate) => this.checks.validate(state, candidate))
        .catch((thrown: unknown) => {
          throw asRegistryError(thrown);
        });
    } else decide(state, change);
    return await this.#options.log.create();
  }

  /** An adopted topic may have a retention time, which would delete schemas. */
  async #configure(caller: Caller, { partitions }: TopicImage, timeoutMs: number): Promise<void> {
    checkNotMirrored(this.#options.log);
    if (partitions.length > 1) {
      const message = `topic ${SCHEMAS_TOPIC} has ${partitions.length} partitions; copy it into a topic with one partition`;
      throw new RegistryError("notPermitted", message);
    }
    const operations = Object.entries(SCHEMAS_TOPIC_CONFIGS).map(([key, value]) => ({
      operation: "set" as const,
      key,
      value,
    }));
    const request = {
      resources: [{ resource: "topic" as const, name: SCHEMAS_TOPIC, operations }],
      validateOnly: false,
    };
    const { resources } = await this.#options.broker
      .as(caller)
      .controller("alter-configs", request, timeoutMs);
    const error = resources[0]?.error;
    if (error) throw new OttlaError(error.code, error.message);
  }

  #retried<Result>(attempt: (leftMs: number) => Promise<Result>): Promise<Result> {
    const patience = { timeoutMs: REGISTRY_LIMITS.requestMs, isClosed: () => this.#closed };
    return retried(this.#options.ports, patience, attempt);
  }
}

/** Decodes the keys and values that name a schema, for one request. */
import type { JobOwner } from "../../../../adapters/workers/job-queue.ts";
import type { RawRecord } from "../../../../client/index.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import { SchemaError } from "../../../../core/model/schema-types.ts";
import { usesOfGuid, usesOfId } from "../../../../core/registry/queries.ts";
import type { Version } from "../../../../core/registry/types.ts";
import type { Ports } from "../../../../ports/ports.ts";
import { type Framed, readMessageIndexes } from "../../../../schema/framing.ts";
import type { SchemaWorker } from "../../../../schema/worker.ts";
import { framedPart, typeOf } from "../../../services/gateway/filters/framed-part.ts";
import type { Decoded, Part, SearchDecoder } from "../../../services/gateway/filters/search.ts";
import type { ReadShare } from "../../../services/gateway/read/read-memory.ts";
import type { RegistrySession } from "../../../services/registry/registry.ts";
import type { RecordSchema } from "../subjects-contract.ts";

export type { Part };

export interface DecodedPart {
  readonly schema: RecordSchema;
  /** JSON text, unless `schema.error` says why there is none. */
  readonly json?: Buffer;
  /** Another attempt may succeed. */
  readonly isTransient?: boolean;
}
export type DecodedRecord = Partial<Record<Part, DecodedPart>>;

export interface SchemaAccess {
  readonly session: Pick<RegistrySession, "current" | "known" | "rights" | "source">;
  readonly worker: Pick<SchemaWorker, "decode" | "encode">;
}

interface Item {
  readonly part: Part;
  readonly framed: Framed;
  readonly into: DecodedRecord;
}

const PARTS = ["key", "value"] as const;
/** A read must not stall because the registry's partition has no leader. */
const CATCH_UP_MS = 2_000;
/** How long an unknown id is not asked for again. */
const MISS_MS = 5_000;
/** One job of the worker, which other requests share. */
const JOB = { count: 1_000, bytes: 256 * 1024 };
/** The JSON of one list of records. It can be far larger than their bytes. */
const DECODED_BYTES = 64 * 1024 * 1024;

export interface DecoderOptions {
  readonly topic: string;
  readonly ports: Pick<Ports, "clock" | "timers">;
  readonly owner: JobOwner;
  /** Counts the JSON of the last list of records. */
  readonly share: Pick<ReadShare, "add" | "set" | "signal">;
  /** Called at the first record that names a schema. */
  readonly open: () => Promise<SchemaAccess>;
}

export class RecordDecoder implements SearchDecoder {
  readonly #options: DecoderOptions;
  #access: Promise<SchemaAccess> | undefined;
  #misses = { names: new Set<number | string>(), untilMs: 0, outage: "" };

  constructor(options: DecoderOptions) {
    this.#options = options;
  }

  /** A part that cannot be decoded gets the reason, and fails alone. */
  async decode(
    records: readonly RawRecord[],
    parts: readonly Part[] = PARTS,
  ): Promise<readonly DecodedRecord[]> {
    const groups = new Map<string, Item[]>();
    const decoded = records.map((record) => {
      const into: DecodedRecord = {};
      for (const part of parts) {
        const framed = framedPart(record, part);
        if (framed === undefined) continue;
        const name = part + nameOf(framed);
        const items = groups.get(name) ?? [];
        if (items.push({ part, framed, into }) === 1) groups.set(name, items);
      }
      return into;
    });
    if (groups.size === 0) return decoded;
    this.#access ??= this.#options.open();
    const access = await this.#access;
    const samples = [...groups.values()].map((items) => items[0] as Item);
    await this.#catchUp(access, samples);
    const spent = { bytes: 0 };
    for (const items of groups.values()) await this.#decodeGroup(access, items, spent);
    return decoded;
  }

  async forSearch(records: readonly RawRecord[], part: Part): Promise<readonly Decoded[]> {
    if (records.every((record) => framedPart(record, part) === undefined)) return [];
    return (await this.decode(records, [part])).map(({ [part]: decoded }, index) => {
      if (decoded === undefined) return undefined;
      const { isTransient, json, schema } = decoded;
      if (json !== undefined) {
        const framed = framedPart(records[index] as RawRecord, part) as Framed;
        return { json: json.toString(), type: typeOf(framed, schema.type) };
      }
      if (!isTransient) return { error: String(schema.error) };
      const message = `the search cannot continue, because a ${part} cannot be decoded: ${schema.error}`;
      throw new OttlaError("LEADER_NOT_AVAILABLE", message, { field: "decode" });
    });
  }

  async respellKey(record: RawRecord, json: string): Promise<Decoded> {
    const { session, worker } = await (this.#access as Promise<SchemaAccess>);
    const framed = framedPart(record, "key") as Framed;
    const found = this.#find(session, { part: "key", framed, into: {} });
    if (found === undefined) return { error: "the schema has been deleted" };
    const [source, { owner }] = [session.source(found), this.#options];
    try {
      const encoded = (
        await worker.encode(source, [json], { like: new Uint8Array(framed.payload) }, owner)
      )[0]!;
      const decoded =
        "error" in encoded ? encoded : (await worker.decode(source, [encoded.value], owner))[0]!;
      return "error" in decoded ? { error: decoded.error.message } : { json: decoded.value };
    } catch (thrown) {
      if (!(thrown instanceof SchemaError)) throw thrown;
      throw new OttlaError(
        "LEADER_NOT_AVAILABLE",
        `the search cannot continue: ${thrown.message}`,
        { field: "key" },
      );
    }
  }

  /**
   * Asks the registry's leader once for all unknown names, unless each was missed lately. A schema
   * that only other subjects have counts too, since the topic's own may have just registered it.
   */
  async #catchUp({ session }: SchemaAccess, samples: readonly Item[]): Promise<void> {
    const { clock, timers } = this.#options.ports;
    const unknown = samples
      .filter((item) => this.#find(session, item)?.subject !== this.#ownSubject(item.part))
      .map(({ framed }) => nameOf(framed));
    const { names, untilMs } = this.#misses;
    const isRecent = clock.monotonicMs() < untilMs;
    if (unknown.every((name) => isRecent && names.has(name))) return;
    const outage = await new Promise<string>((resolve) => {
      const late = timers.after(CATCH_UP_MS, () => resolve(`no answer in ${CATCH_UP_MS} ms`));
      void session
        .current()
        .then(
          () => resolve(""),
          (error: Error) => resolve(error.message),
        )
        .finally(() => late.cancel());
    });
    this.#misses = { names: new Set(unknown), untilMs: clock.monotonicMs() + MISS_MS, outage };
  }

  #ownSubject(part: Part): string {
    return `${this.#options.topic}-${part}`;
  }

  /** Of the subjects that share a schema, the topic's own is preferred. */
  #find(session: SchemaAccess["session"], { framed, part }: Item): Version | undefined {
    const state = session.known();
    const own = this.#ownSubject(part);
    const uses = [
      ...("id" in framed ? usesOfId(state, framed.id, own) : usesOfGuid(state, framed.guid, own)),
    ].filter(({ subject }) => session.rights.reads(subject));
    return (
      uses.find(({ subject }) => subject === own) ?? uses.find(({ deleted }) => !deleted) ?? uses[0]
    );
  }

  async #decodeGroup(
    { session, worker }: SchemaAccess,
    items: readonly Item[],
    spent: { bytes: number },
  ): Promise<void> {
    const { owner, share } = this.#options;
    const sample = items[0] as Item;
    const found = this.#find(session, sample);
    const schema = schemaOf(sample.framed, found);
    const failRest = (error: string, isTransient: boolean): void => {
      const failure = { schema: { ...schema, error }, isTransient };
      for (const { into, part } of items) into[part] ??= failure;
    };
    if (found === undefined) {
      const { outage } = this.#misses;
      if (outage !== "") return failRest(`the schema registry is unavailable: ${outage}`, true);
      const name = nameOf(sample.framed);
      return failRest(`schema ${name} is not registered, or these bytes name no schema`, false);
    }
    try {
      const source = session.source(found);
      for (let at = 0; at < items.length && !share.signal.aborted;) {
        if (spent.bytes >= DECODED_BYTES) {
          const reason = `the decoded records exceed ${DECODED_BYTES} bytes; read fewer at a time`;
          return failRest(reason, true);
        }
        await share.add("decoded", 0, owner.signal ?? share.signal);
        for (const outcome of await worker.decode(source, payloadsOf(items, at), owner)) {
          const { framed, into, part } = items[at++] as Item;
          const json = "value" in outcome ? Buffer.from(outcome.value) : undefined;
          const error = "error" in outcome ? outcome.error.message : null;
          spent.bytes += json?.length ?? error?.length ?? 0;
          into[part] =
            json === undefined
              ? { schema: { ...schema, error } }
              : { schema: withMessage(schema, framed), json };
        }
        share.set("decoded", spent.bytes);
      }
    } catch (thrown) {
      if (!(thrown instanceof SchemaError || thrown instanceof OttlaError)) throw thrown;
      if (thrown instanceof OttlaError && thrown.code === "THROTTLING_QUOTA_EXCEEDED") throw thrown;
      failRest(thrown.message, thrown instanceof SchemaError && thrown.kind === "BUSY");
    }
    share.signal.throwIfAborted();
  }
}

function nameOf(framed: Framed): number | string {
  return "id" in framed ? framed.id : framed.guid;
}

function schemaOf(framed: Framed, found: Version | undefined): RecordSchema {
  return {
    id: found?.id ?? ("id" in framed ? framed.id : null),
    guid: found?.guid ?? ("guid" in framed ? framed.guid : null),
    subject: found?.subject ?? null,
    version: found?.version ?? null,
    type: found?.type ?? null,
    error: null,
  };
}

function withMessage(schema: RecordSchema, { payload }: Framed): RecordSchema {
  if (schema.type !== "PROTOBUF") return schema;
  return { ...schema, message: readMessageIndexes(payload).indexes.join(".") };
}

/** One job's payloads, from the item at `start`. */
function payloadsOf(items: readonly Item[], start: number): readonly Uint8Array[] {
  const payloads: Uint8Array[] = [];
  let bytes = 0;
  for (const { framed } of items.slice(start, start + JOB.count)) {
    payloads.push(framed.payload);
    bytes += framed.payload.length;
    if (bytes >= JOB.bytes) break;
  }
  return payloads;
}

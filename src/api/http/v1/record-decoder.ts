/** Decodes the keys and values that name a schema, for one request. */
import type { RawRecord } from "../../../client/index.ts";
import { OttlaError } from "../../../model/errors.ts";
import type { Ports } from "../../../ports/ports.ts";
import { usesOfId } from "../../../registry/queries.ts";
import type { Version } from "../../../registry/types.ts";
import type { RegistrySession } from "../../../registry-host/registry.ts";
import { type Framed, SCHEMA_ID_HEADERS, unframe } from "../../../schema/framing.ts";
import { SchemaError } from "../../../schema/types.ts";
import type { SchemaWorker } from "../../../schema/worker.ts";
import type { RecordSchema } from "./contract.ts";

export type Part = "key" | "value";

export interface DecodedPart {
  readonly schema: RecordSchema;
  /** JSON text, unless `schema.error` says why there is none. */
  readonly json?: string;
  /** Another attempt may succeed. */
  readonly isTransient?: boolean;
}
export type DecodedRecord = Partial<Record<Part, DecodedPart>>;

export interface SchemaAccess {
  readonly session: Pick<RegistrySession, "current" | "known" | "rights" | "source">;
  readonly worker: Pick<SchemaWorker, "decode">;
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
const DECODED_CHARACTERS = 64 * 1024 * 1024;

export class RecordDecoder {
  readonly #topic: string;
  readonly #ports: Pick<Ports, "clock" | "timers">;
  readonly #open: () => Promise<SchemaAccess>;
  #access: Promise<SchemaAccess> | undefined;
  #misses = { names: new Set<number | string>(), untilMs: 0, outage: "" };

  /** `open` is called at the first record that names a schema. */
  constructor(
    topic: string,
    ports: Pick<Ports, "clock" | "timers">,
    open: () => Promise<SchemaAccess>,
  ) {
    this.#topic = topic;
    this.#ports = ports;
    this.#open = open;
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
    this.#access ??= this.#open();
    const access = await this.#access;
    const samples = [...groups.values()].map((items) => items[0] as Item);
    await this.#catchUp(access, samples);
    const budget = { characters: DECODED_CHARACTERS };
    for (const items of groups.values()) await this.#decodeGroup(access, items, budget);
    return decoded;
  }

  /**
   * The records as a filter sees them. Rejects if a record cannot be decoded at present, because
   * the filter would skip it unnoticed.
   */
  async forFilter(filter: string, records: readonly RawRecord[]): Promise<readonly RawRecord[]> {
    const parts = PARTS.filter((part) => (part === "key" ? /key/ : /value|text/).test(filter));
    const decoded = await this.decode(records, parts);
    return records.map((record, index) => {
      const { key, value } = decoded[index] as DecodedRecord;
      const failed = [key, value].find((part) => part?.isTransient);
      if (failed !== undefined) {
        const message = `the filter cannot be applied: ${failed.schema.error}`;
        throw new OttlaError("LEADER_NOT_AVAILABLE", message);
      }
      if (key?.json === undefined && value?.json === undefined) return record;
      // A filter compares a key as text, so a string loses its quotes.
      const keyText = key?.json?.startsWith('"') ? (JSON.parse(key.json) as string) : key?.json;
      return {
        ...record,
        key: keyText === undefined ? record.key : Buffer.from(keyText),
        value: value?.json === undefined ? record.value : Buffer.from(value.json),
      };
    });
  }

  /**
   * Asks the registry's leader once for all unknown names, unless each was missed lately. A schema
   * that only other subjects have counts too, since the topic's own may have just registered it.
   */
  async #catchUp({ session }: SchemaAccess, samples: readonly Item[]): Promise<void> {
    const { clock, timers } = this.#ports;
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
    return `${this.#topic}-${part}`;
  }

  /** Of the subjects that share a schema, the topic's own is preferred. */
  #find(session: SchemaAccess["session"], { framed, part }: Item): Version | undefined {
    const state = session.known();
    const own = this.#ownSubject(part);
    const uses = [
      ...("id" in framed ? usesOfId(state, framed.id, own) : state.withGuid(framed.guid)),
    ].filter(({ subject }) => session.rights.reads(subject));
    return (
      uses.find(({ subject }) => subject === own) ?? uses.find(({ deleted }) => !deleted) ?? uses[0]
    );
  }

  async #decodeGroup(
    { session, worker }: SchemaAccess,
    items: readonly Item[],
    budget: { characters: number },
  ): Promise<void> {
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
      for (const job of jobsOf(items)) {
        if (budget.characters <= 0) {
          const reason = `the decoded records exceed ${DECODED_CHARACTERS} characters; read fewer at a time`;
          return failRest(reason, true);
        }
        const payloads = job.map(({ framed }) => framed.payload);
        for (const [index, outcome] of (await worker.decode(source, payloads)).entries()) {
          const { into, part } = job[index] as Item;
          if ("value" in outcome) budget.characters -= outcome.value.length;
          into[part] =
            "value" in outcome
              ? { schema, json: outcome.value }
              : { schema: { ...schema, error: outcome.error.message } };
        }
      }
    } catch (thrown) {
      if (!(thrown instanceof SchemaError || thrown instanceof OttlaError)) throw thrown;
      failRest(thrown.message, thrown instanceof SchemaError && thrown.kind === "BUSY");
    }
  }
}

/** Ids start at 1, so a small big-endian number is never taken for a frame. */
function framedPart(record: RawRecord, part: Part): Framed | undefined {
  const data = record[part];
  if (data === null) return undefined;
  const header = record.headers.findLast(({ key }) => key === SCHEMA_ID_HEADERS[part]);
  const framed = unframe(data, header?.value);
  return framed !== undefined && "id" in framed && framed.id < 1 ? undefined : framed;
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

function* jobsOf(items: readonly Item[]): Generator<readonly Item[]> {
  let [start, bytes] = [0, 0];
  for (const [index, { framed }] of items.entries()) {
    bytes += framed.payload.length;
    const end = index + 1;
    if (bytes < JOB.bytes && end - start < JOB.count && end < items.length) continue;
    yield items.slice(start, end);
    [start, bytes] = [end, 0];
  }
}

/** `--key`, `--filter` and the two times of `ottla consume`. They select the same records as the HTTP API. */
import type { Command } from "commander";
import { compileFilter } from "../../api/services/gateway/filters/filter-expression.ts";
import { framedPart, typeOf } from "../../api/services/gateway/filters/framed-part.ts";
import {
  checkTimes,
  type Decoded,
  matching,
  type Search,
  type SearchDecoder,
  type SearchTools,
  searchKey,
  searchRecords,
} from "../../api/services/gateway/filters/search.ts";
import type { RawRecord } from "../../client/index.ts";
import { addUnchecked, describeUnchecked, type Unchecked } from "../../core/record/search-notes.ts";
import { count, note, UsageError } from "../output.ts";
import { registryOf } from "../schema/connection.ts";
import type { RecordDecoder } from "../schema/record-codec.ts";
import type { FromPosition, UntilPosition } from "./positions.ts";

export interface SearchOptions {
  readonly from: FromPosition;
  readonly until?: UntilPosition;
  readonly key?: string;
  readonly keyEncoding: "text" | "base64";
  readonly filter?: string;
  readonly bytesLengthPrefix?: boolean;
}

export class ConsumeSearch {
  readonly #search: Search;
  readonly #tools: SearchTools;
  #scannedCount = 0;
  #matchesCount = 0;
  #unchecked: Unchecked | null = null;

  /** Throws UsageError. */
  constructor(options: SearchOptions, command: Command) {
    const { from, key, keyEncoding, until } = options;
    const filter = options.filter?.trim() || undefined;
    const untilMs = until?.type === "timestamp" ? until.timestampMs : undefined;
    const sinceMs = from.type === "timestamp" ? from.timestampMs : undefined;
    const wanted = key === undefined ? key : usage(() => searchKey(key, keyEncoding, "--key"));
    this.#search = { key: wanted, filter, sinceMs, untilMs };
    usage(() => checkTimes(this.#search, "--until"));
    const test = usage(() => compileFilter(filter ?? "true"), "--filter is not valid: ");
    this.#tools = {
      decoder: lazyDecoder(options, command),
      evaluate: async (records, inputAt) => records.map((_, index) => test(inputAt(index))),
    };
  }

  /** Returns the first `mostCount` matches. */
  async select(all: readonly RawRecord[], mostCount: number): Promise<readonly RawRecord[]> {
    const verdicts = await searchRecords(this.#search, all, this.#tools);
    const found = matching(all, verdicts);
    const records = found.records.slice(0, mostCount);
    const last = records.length === mostCount ? records.at(-1) : undefined;
    const scanned = last === undefined ? all : all.slice(0, all.indexOf(last) + 1);
    const { unchecked } = last === undefined ? found : matching(scanned, verdicts);
    // A search that follows the topic may never reach its summary.
    if (unchecked !== null && this.#unchecked === null) {
      const { offset, partition, reason } = unchecked;
      note(`warning: cannot check ${all[0]?.topic}-${partition} at offset ${offset}: ${reason}`);
    }
    this.#unchecked = addUnchecked(this.#unchecked, unchecked);
    this.#scannedCount += scanned.length;
    this.#matchesCount += records.length;
    return records;
  }

  /** Says how far the search has looked. */
  summarize(partitionsCount: number, isAtEnd: boolean): void {
    if (this.#unchecked !== null) note(`warning: ${describeUnchecked(this.#unchecked)}`);
    const where = `${count(this.#scannedCount, "record")} in ${count(partitionsCount, "partition")}`;
    const end = isAtEnd ? "reached its end" : "was stopped, so more may match";
    note(`Found ${this.#matchesCount} of ${where}. The search ${end}.`);
  }
}

function usage<Result>(work: () => Result, prefix = ""): Result {
  try {
    return work();
  } catch (thrown) {
    throw new UsageError(prefix + (thrown as Error).message);
  }
}

/** Opens the registry at the first record that names a schema, so other topics need none. */
function lazyDecoder(options: SearchOptions, command: Command): SearchDecoder {
  let opened: Promise<RecordDecoder | UsageError> | undefined;
  const open = async (): Promise<RecordDecoder | UsageError> => {
    const { RecordDecoder } = await import("../schema/record-codec.ts");
    const bytesLengthPrefix = options.bytesLengthPrefix === true;
    try {
      return new RecordDecoder(await registryOf(command), { notes: false, bytesLengthPrefix });
    } catch (thrown) {
      // Binary data can look as if it named a schema, so a cluster without a registry is no error.
      if (thrown instanceof UsageError) return thrown;
      throw thrown;
    }
  };
  return {
    respellKey: async (record, json) => ((await opened) as RecordDecoder).respellKey(record, json),
    async forSearch(records, part) {
      const framed = records.filter((record) => framedPart(record, part) !== undefined);
      if (framed.length === 0) return [];
      opened ??= open();
      const decoder = await opened;
      const other = part === "key" ? { value: null } : { key: null };
      const decoded: Decoded[] = [];
      if (decoder instanceof UsageError)
        decoded.push(...framed.map(() => ({ error: decoder.message })));
      else {
        const all = await decoder.decode(framed.map((record) => ({ ...record, ...other })));
        for (const [index, record] of framed.entries()) {
          const { error, json } = all[index]?.decoded?.[part] ?? {};
          const schema = json === undefined ? undefined : await decoder.schemaOf(record, part);
          decoded.push({
            json,
            error,
            type: schema && typeOf(framedPart(record, part)!, schema.type),
          });
        }
      }
      let at = 0;
      return records.map((record) => (record === framed[at] ? decoded[at++] : undefined));
    },
  };
}

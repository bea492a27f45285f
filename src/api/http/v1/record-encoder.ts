/** Encodes the JSON keys or values of a produce request with the schema of a subject. */
import type { z } from "zod";
import { OttlaError } from "../../../model/errors.ts";
import { frame, SCHEMA_ID_HEADERS } from "../../../schema/framing.ts";
import { SchemaError } from "../../../schema/types.ts";
import { invalid } from "../errors.ts";
import type { Exchange } from "../exchange.ts";
import type { ProduceQuery } from "./contract.ts";
import type { Part } from "./record-decoder.ts";
import type { InputRecord } from "./record-input.ts";
import { asApiError, openRegistry } from "./subjects.ts";

/** One job of the worker, which other requests share. */
const JOB_COUNT = 1_000;

/** Rejects at the first record that does not fit, so that nothing is written. */
export async function encodeRecords(
  exchange: Exchange,
  query: z.output<typeof ProduceQuery>,
  part: Part,
  records: readonly InputRecord[],
): Promise<readonly InputRecord[]> {
  const field = `${part}Subject` as const;
  const subject = query[field];
  if (subject === undefined) {
    const stray = ([`${part}Version`, `${part}Message`] as const).find((name) => name in query);
    if (stray !== undefined) throw invalid(stray, query[stray], `it needs ${field}`);
    return records;
  }
  const fieldOf = ({ place }: InputRecord): string => (place === "" ? part : `${place}.${part}`);
  const given = records.filter((record) => record[part] !== null);
  const binary = given.find((record) => typeof record[part] !== "string");
  if (binary !== undefined) {
    throw invalid(`${fieldOf(binary)}Encoding`, "base64", `expected JSON, because of ${field}`);
  }
  const encoded = new Map<InputRecord, Buffer>();
  try {
    const { session, worker } = await openRegistry(exchange, subject);
    const version = await session.version(subject, query[`${part}Version`] ?? "latest");
    const source = session.source(version);
    const options = { messageName: query[`${part}Message`] };
    for (let start = 0; start < given.length; start += JOB_COUNT) {
      exchange.signal.throwIfAborted();
      const job = given.slice(start, start + JOB_COUNT);
      const texts = job.map((record) => record[part] as string);
      for (const [index, outcome] of (await worker.encode(source, texts, options)).entries()) {
        const record = job[index] as InputRecord;
        if ("error" in outcome) {
          const message = `${fieldOf(record)} does not fit version ${version.version} of subject ${version.subject}: ${outcome.error.message}`;
          throw new OttlaError("INVALID_REQUEST", message, { field: fieldOf(record) });
        }
        encoded.set(record, frame(version.id, outcome.value));
      }
    }
  } catch (thrown) {
    if (!(thrown instanceof SchemaError)) throw asApiError(thrown, field);
    const code = thrown.kind === "BUSY" ? "THROTTLING_QUOTA_EXCEEDED" : "INVALID_REQUEST";
    throw new OttlaError(code, thrown.message, { field });
  }
  return records.map((record) => {
    const bytes = encoded.get(record);
    if (bytes === undefined) return record;
    // A reader would prefer the header to the id in the bytes.
    const headers = record.headers?.filter(({ key }) => key !== SCHEMA_ID_HEADERS[part]);
    return { ...record, [part]: bytes, headers };
  });
}

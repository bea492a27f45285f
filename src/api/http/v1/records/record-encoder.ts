/** Encodes the JSON keys or values of a produce request with the schema of a subject. */
import type { z } from "zod";
import { OttlaError } from "../../../../core/model/errors.ts";
import { frame, SCHEMA_ID_HEADERS } from "../../../../schema/framing.ts";
import { HttpError, invalid } from "../../errors.ts";
import type { Exchange } from "../../exchange.ts";
import type { ProduceQuery } from "../produce-contract.ts";
import { asApiError, openRegistry } from "../routes/subjects.ts";
import type { Part } from "./record-decoder.ts";
import type { InputRecord } from "./record-input.ts";

/** One job of the worker, which other requests share. */
const JOB = { count: 1_000, characters: 256 * 1024 };
/** The defaults of a schema can make records far larger than their JSON. */
const ENCODED_BYTES = 32 * 1024 * 1024;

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
    for (let at = 0, bytes = 0; at < given.length;) {
      exchange.signal.throwIfAborted();
      const texts = textsOf(given.slice(at, at + JOB.count), part);
      for (const outcome of await worker.encode(source, texts, options, exchange.owner)) {
        const record = given[at++] as InputRecord;
        if ("error" in outcome) {
          const message = `${fieldOf(record)} does not fit version ${version.version} of subject ${version.subject}: ${outcome.error.message}`;
          throw new OttlaError("INVALID_REQUEST", message, { field: fieldOf(record) });
        }
        bytes += outcome.value.length;
        if (bytes > ENCODED_BYTES) {
          const message = `the encoded ${part}s have more than ${ENCODED_BYTES} bytes, which is the limit; split the request`;
          throw new HttpError(413, "LIMIT_EXCEEDED", message, "body");
        }
        exchange.holdBytes(outcome.value.length);
        encoded.set(record, frame(version.id, outcome.value));
      }
    }
  } catch (thrown) {
    throw asApiError(thrown, field);
  }
  return records.map((record) => {
    const bytes = encoded.get(record);
    if (bytes === undefined) return record;
    // A reader would prefer the header to the id in the bytes.
    const headers = record.headers?.filter(({ key }) => key !== SCHEMA_ID_HEADERS[part]);
    return { ...record, [part]: bytes, headers };
  });
}

function textsOf(records: readonly InputRecord[], part: Part): readonly string[] {
  const texts: string[] = [];
  let characters = 0;
  for (const record of records) {
    const text = record[part] as string;
    texts.push(text);
    characters += text.length;
    if (characters >= JOB.characters) break;
  }
  return texts;
}

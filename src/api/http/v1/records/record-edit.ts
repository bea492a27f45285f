/** Encodes the edited JSON of a stored key or value, and keeps the way in which it names its schema. */
import { OttlaError } from "../../../../core/model/errors.ts";
import { readMessageIndexes, unframe } from "../../../../schema/framing.ts";
import type { Outcome } from "../../../../schema/jobs.ts";
import { invalid } from "../../errors.ts";
import type { Exchange } from "../../exchange.ts";
import { asApiError, openRegistry } from "../routes/subjects.ts";
import type { Edit, Edited } from "../subjects-contract.ts";

export async function encodeEdit(exchange: Exchange, subject: string, edit: Edit): Promise<Edited> {
  const original = Buffer.from(edit.original, "base64");
  const header = edit.header === undefined ? undefined : Buffer.from(edit.header, "base64");
  const payload = unframe(original, header)?.payload;
  if (payload === undefined) {
    throw invalid("original", edit.original, "expected bytes that name a schema");
  }
  try {
    const { session, worker } = await openRegistry(exchange, subject);
    const version = await session.version(subject, edit.version, true);
    const [source, like, { owner }] = [session.source(version), new Uint8Array(payload), exchange];
    const encode = async (json: string): Promise<Outcome<Uint8Array>> =>
      (await worker.encode(source, [json], { like }, owner))[0]!;
    const fitting = <Value>(outcome: Outcome<Value>, field: string): Value => {
      if ("value" in outcome) return outcome.value;
      const message = `${field} does not fit version ${version.version} of subject ${version.subject}: ${outcome.error.message}`;
      throw new OttlaError("INVALID_REQUEST", message, { field });
    };
    // The original keeps its id and its Protobuf indexes, whether they are in its bytes or its header.
    const bodyOf = (bytes: Uint8Array): Uint8Array =>
      bytes.subarray(version.type === "PROTOBUF" ? readMessageIndexes(bytes).length : 0);
    const start = original.subarray(0, Math.max(0, original.length - bodyOf(payload).length));
    const framed = (bytes: Uint8Array): string =>
      Buffer.concat([start, bodyOf(bytes)]).toString("base64");
    const edited = fitting(await encode(edit.json), "json");
    if (version.type === "JSON") return { bytes: framed(Buffer.from(edit.json)), isExact: true };
    const unedited = await encode(
      fitting((await worker.decode(source, [like], owner))[0]!, "original"),
    );
    const isExact =
      "value" in unedited && Buffer.compare(bodyOf(unedited.value), bodyOf(payload)) === 0;
    return { bytes: framed(edited), isExact };
  } catch (thrown) {
    throw asApiError(thrown, "subject");
  }
}

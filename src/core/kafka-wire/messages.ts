/**
 * Encodes and decodes Kafka requests and responses. A frame to decode excludes its four size bytes;
 * an encoded frame includes them.
 *
 * Decoding returns a value or a reason, and never throws on a peer's input. Trailing bytes are
 * ignored, as in Kafka: librdkafka sends three after a Metadata request for all topics. Encoding
 * drops fields that the version lacks, so a handler need not know the request's version.
 */

import {
  REQUEST_READERS,
  REQUEST_WRITERS,
  RESPONSE_READERS,
  RESPONSE_WRITERS,
  type RequestInputs,
  type Requests,
  type ResponseInputs,
  type Responses,
} from "../../gen/kafka/messages.ts";
import { EMPTY_BYTES, writeInt32 } from "../base/bytes.ts";
import type { Piece } from "../base/file-range.ts";
import { APIS, type ApiName, apiOfKey, hasVersion, isFlexible } from "./api-keys.ts";
import { MalformedFrame, type WireLimits, WireReader, WireUsage } from "./reader.ts";
import { WireWriter } from "./writer.ts";

/** A response begins with its size and the id of its request. */
const CORRELATION_AT = 4;
const HEAD_BYTES = 8;
/** No request header has a tagged field yet. */
const HEADER_LIMITS: WireLimits = { elementsCount: 1_000, textBytes: Infinity };

export type { RequestInputs, Requests, ResponseInputs, Responses };

/** `reason` says what is wrong with the frame, for a log line. */
export type Decoded<Value> =
  { readonly ok: true; readonly value: Value } | { readonly ok: false; readonly reason: string };

export interface RequestHeader {
  readonly apiKey: number;
  readonly apiVersion: number;
  readonly correlationId: number;
  /** The API of that key, or undefined for one that has no codec. */
  readonly api: ApiName | undefined;
  /** Whether its codec has the version. If not, the rest of the frame cannot be read. */
  readonly supported: boolean;
  /** null where the client gave none, or an unsupported request has none that can be read. */
  readonly clientId: string | null;
  /** Where the body begins in the frame. */
  readonly bodyAt: number;
}

export interface RequestFrame<Name extends ApiName> {
  readonly api: Name;
  /** One that the codec has (`hasVersion`). */
  readonly version: number;
  readonly correlationId: number;
  readonly clientId: string | null;
  readonly body: RequestInputs[Name];
}

export interface ResponseFrame<Name extends ApiName> {
  readonly api: Name;
  /** That of the request. */
  readonly version: number;
  readonly correlationId: number;
  readonly body: ResponseInputs[Name];
}

/** The header alone: what an answer to a request that cannot be read needs. */
export function decodeRequestHeader(frame: Uint8Array): Decoded<RequestHeader> {
  return attempt(() => {
    const reader = new WireReader(frame, 0, new WireUsage(HEADER_LIMITS));
    const apiKey = reader.int16();
    const apiVersion = reader.int16();
    const correlationId = reader.int32();
    const api = apiOfKey(apiKey);
    const supported = api !== undefined && hasVersion(api, apiVersion);
    // The client id keeps its old form in flexible headers, so that a broker can read it from any.
    const clientId = supported ? reader.nullableString() : readableString(reader);
    if (supported && isFlexible(api, apiVersion)) reader.skipTags();
    return { supported, clientId, bodyAt: reader.position, apiKey, apiVersion, correlationId, api };
  });
}

function readableString(reader: WireReader): string | null {
  const read = attempt(() => reader.nullableString());
  return read.ok ? read.value : null;
}

/** The body of a request whose header is `supported`. Byte fields are views of the frame. */
export function decodeRequest<Name extends ApiName>(
  api: Name,
  version: number,
  frame: Uint8Array,
  bodyAt: number,
  usage?: WireUsage,
): Decoded<Requests[Name]> {
  if (!hasVersion(api, version)) return { ok: false, reason: `${api} has no version ${version}` };
  return attempt(() => REQUEST_READERS[api](new WireReader(frame, bodyAt, usage), version));
}

/** The whole frame, its size first, in pieces; records are the views that were given. */
export function encodeResponse<Name extends ApiName>(
  { api, version, correlationId, body }: ResponseFrame<Name>,
  writer: WireWriter = new WireWriter(),
): Piece[] {
  checkVersion(api, version);
  writer.beginFrame();
  writer.int32(correlationId);
  if (hasTaggedHeader(api, version)) writer.uvarint(0);
  RESPONSE_WRITERS[api](writer, version, body);
  writer.endFrame();
  return writer.finish();
}

/** Reuses an encoded response for another request. Only the head is copied. */
export function readdressResponse(
  frame: readonly Piece[],
  correlationId: number,
): readonly Piece[] {
  const [first = EMPTY_BYTES, ...rest] = frame as readonly [Uint8Array?, ...Piece[]];
  const head = first.slice(0, HEAD_BYTES);
  writeInt32(head, CORRELATION_AT, correlationId);
  return [head, first.subarray(HEAD_BYTES), ...rest];
}

/** A client's side of `decodeRequest`. */
export function encodeRequest<Name extends ApiName>({
  api,
  version,
  correlationId,
  clientId,
  body,
}: RequestFrame<Name>): Uint8Array[] {
  checkVersion(api, version);
  const writer = new WireWriter();
  writer.beginFrame();
  writer.int16(APIS[api].key);
  writer.int16(version);
  writer.int32(correlationId);
  writer.nullableString(clientId);
  if (isFlexible(api, version)) writer.uvarint(0);
  REQUEST_WRITERS[api](writer, version, body);
  writer.endFrame();
  return writer.finish() as Uint8Array[];
}

/** A client's side of `encodeResponse`: the correlation id says which request, and so which API. */
export function decodeResponse<Name extends ApiName>(
  api: Name,
  version: number,
  frame: Uint8Array,
): Decoded<{ readonly correlationId: number; readonly body: Responses[Name] }> {
  if (!hasVersion(api, version)) return { ok: false, reason: `${api} has no version ${version}` };
  return attempt(() => {
    const reader = new WireReader(frame);
    const correlationId = reader.int32();
    if (hasTaggedHeader(api, version)) reader.skipTags();
    return { correlationId, body: RESPONSE_READERS[api](reader, version) };
  });
}

/** ApiVersions always uses the oldest header, because the client does not know the versions yet. */
function hasTaggedHeader(api: ApiName, version: number): boolean {
  return api !== "ApiVersions" && isFlexible(api, version);
}

function checkVersion(api: ApiName, version: number): void {
  if (hasVersion(api, version)) return;
  const { lowest, highest } = APIS[api];
  throw new RangeError(`${api} version ${version}: ${lowest} to ${highest} are allowed`);
}

function attempt<Value>(read: () => Value): Decoded<Value> {
  try {
    return { ok: true, value: read() };
  } catch (thrown) {
    if (thrown instanceof MalformedFrame) return { ok: false, reason: thrown.message };
    throw thrown;
  }
}

/** Reads S3's responses. A proxy may answer in its place with any status, so a status alone proves nothing. */
import type { ByteRange, ObjectPage } from "../../../ports/object-store.ts";
import type { HttpResponse } from "./exchange.ts";
import { errorCodeOf, failureOfResponse, notS3 } from "./failures.ts";
import type { Outcome } from "./s3-requests.ts";
import { elementsOf, textOf } from "./xml.ts";

export interface Listing extends ObjectPage {
  readonly folders: readonly string[];
}

export interface ReadObject {
  readonly bytes: Uint8Array;
  /** The size of a body that may be a proxy's page instead of the object. */
  readonly doubtfulBytes?: number;
}

/** Web servers send an ETag too, but S3 sends no body with it. */
export function storedOf(response: HttpResponse): Outcome<undefined> {
  if (isFailure(response) || response.status !== 200) return failureOfResponse(response);
  return response.headers.etag === undefined ? notS3("has no ETag") : emptyOf(response);
}

export function deletedOf(response: HttpResponse): Outcome<undefined> {
  if (isMissing(response)) return { result: undefined };
  return isFailure(response) ? failureOfResponse(response) : emptyOf(response);
}

/** S3 may send its status before it has done the work, and then report a failure in the body. */
function isFailure(response: HttpResponse): boolean {
  return response.status >= 300 || errorCodeOf(response) !== undefined;
}

function emptyOf({ body }: HttpResponse): Outcome<undefined> {
  return body.toString().trim() === "" ? { result: undefined } : notS3("has an unexpected body");
}

/** A missing bucket, and a server that is not S3, also answer 404. */
function isMissing(response: HttpResponse): boolean {
  return response.status === 404 && errorCodeOf(response) === "NoSuchKey";
}

/** A document begins with "ottla", and a log object with the high byte of an offset. */
function looksStored({ body, headers }: HttpResponse): boolean {
  if (body[0] === 0 || body.toString("latin1", 0, 6) === "ottla ") return true;
  return headers.etag !== undefined && headers["content-type"] === "application/octet-stream";
}

export function objectOf(
  response: HttpResponse,
  range?: ByteRange,
): Outcome<ReadObject | undefined> {
  const { status, body, headers } = response;
  const bytes = new Uint8Array(body.buffer, body.byteOffset, body.length);
  if (status === 200) {
    // A server may ignore the range, and send the whole object.
    const read = { bytes: bytes.subarray(range?.start, range?.end) };
    return { result: looksStored(response) ? read : { doubtfulBytes: body.length, ...read } };
  }
  // A web server applies the range to its maintenance page.
  if ((status === 206 || status === 416) && headers["content-type"]?.startsWith("text/html")) {
    return notS3("is a web page");
  }
  if (status === 206 && range !== undefined) {
    if (!headers["content-range"]?.startsWith(`bytes ${range.start}-`))
      return notS3("has another range");
    return { result: { bytes: bytes.subarray(0, Math.max(0, range.end - range.start)) } };
  }
  if (status === 416) return { result: { bytes: new Uint8Array(0) } };
  return isMissing(response) ? { result: undefined } : failureOfResponse(response);
}

/** A listing that looked complete but was not could get objects deleted, so every doubt is a failure. */
export function listingOf(
  response: HttpResponse,
  prefix: string,
  token?: string,
): Outcome<Listing> {
  if (response.status !== 200) return failureOfResponse(response);
  const text = response.body.toString();
  const [xml] = elementsOf(text, "ListBucketResult");
  if (xml === undefined) {
    // S3 documents that a listing with the status 200 may hold invalid XML.
    const isCut = /<(ListBucketResult|Error)\b/.test(text);
    return isCut
      ? { kind: "transient", reason: "the listing is incomplete" }
      : notS3("is no listing");
  }
  const isTruncated = textOf(xml, "IsTruncated") === "true";
  const continuation = isTruncated ? textOf(xml, "NextContinuationToken") : undefined;
  if (isTruncated && (!continuation || continuation === token)) return notS3("names no next page");
  const objects = elementsOf(xml, "Contents").map((entry) => ({
    key: textOf(entry, "Key")?.slice(prefix.length) ?? "",
    sizeBytes: Number(textOf(entry, "Size")),
    modifiedMs: Date.parse(textOf(entry, "LastModified") ?? ""),
  }));
  if (objects.some(({ sizeBytes, modifiedMs }) => Number.isNaN(sizeBytes + modifiedMs))) {
    return notS3("lists an object without its size or time");
  }
  const folders = elementsOf(xml, "CommonPrefixes").map(
    (entry) => textOf(entry, "Prefix")?.slice(prefix.length) ?? "",
  );
  // Consoles create a folder as an empty object whose key ends with a slash.
  const files = objects.filter(({ key }) => key !== "" && !key.endsWith("/"));
  return { result: { objects: files, folders, continuation } };
}

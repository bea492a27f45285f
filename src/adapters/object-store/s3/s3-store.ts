/**
 * An object store behind S3's API. It uses only PutObject, GetObject, ListObjectsV2 and DeleteObject,
 * and only `Content-MD5` as a checksum, because compatible stores differ in the rest.
 */
import { createHash } from "node:crypto";
import type { S3Location } from "../../../config/remote/store-url.ts";
import type { ByteRange, ObjectPage, ObjectStore } from "../../../ports/object-store.ts";
import { checkFolder, checkKey, listing, PAGE_COUNT, sizeOf } from "../store-calls.ts";
import { type HttpResponse, stepsOf } from "./exchange.ts";
import { errorCodeOf, failureOfResponse, notS3 } from "./failures.ts";
import { type Outcome, type S3Options, S3Requests } from "./s3-requests.ts";
import { elementsOf, textOf } from "./xml.ts";

interface Listing extends ObjectPage {
  readonly folders: readonly string[];
}

const OBJECT_BYTES = 2 ** 30;
const XML_BYTES = 8 * 2 ** 20;
/** What the deadline of a read without a range allows for. */
const USUAL_OBJECT_BYTES = 64 * 2 ** 20;

export class S3Store implements ObjectStore {
  readonly url: string;
  readonly #prefix: string;
  readonly #requests: S3Requests;

  constructor(location: S3Location, options: S3Options) {
    this.url = location.url;
    this.#prefix = location.prefix;
    this.#requests = new S3Requests(location, options);
  }

  async put(key: string, parts: readonly Uint8Array[]): Promise<void> {
    checkKey(key);
    const md5 = createHash("md5");
    for await (const step of stepsOf(parts)) md5.update(step);
    const bytes = sizeOf(parts);
    await this.#requests.call({
      what: `write ${key}`,
      method: "PUT",
      key: this.#prefix + key,
      headers: {
        "content-length": String(bytes),
        "content-md5": md5.digest("base64"),
        "content-type": "application/octet-stream",
      },
      body: parts,
      bytes,
      responseBytes: XML_BYTES,
      read: (response) => {
        if (response.status !== 200) return failureOfResponse(response);
        return response.headers.etag === undefined ? notS3("has no ETag") : { result: undefined };
      },
    });
  }

  async get(key: string, range?: ByteRange): Promise<Uint8Array | undefined> {
    checkKey(key);
    // HTTP has no empty range.
    const last = range && Math.max(range.start, range.end - 1);
    return this.#requests.call({
      what: `read ${key}`,
      method: "GET",
      key: this.#prefix + key,
      headers: range === undefined ? {} : { range: `bytes=${range.start}-${last}` },
      bytes: range === undefined ? USUAL_OBJECT_BYTES : range.end - range.start,
      responseBytes: OBJECT_BYTES,
      read: (response) => objectOf(response, range),
    });
  }

  async list(folder: string, continuation?: string): Promise<ObjectPage> {
    const page = await this.#list(folder, continuation, {});
    return { objects: page.objects, continuation: page.continuation };
  }

  async folders(folder: string): Promise<readonly string[]> {
    const names = new Set<string>();
    let continuation: string | undefined;
    do {
      const page = await this.#list(folder, continuation, { delimiter: "/" });
      for (const path of page.folders) names.add(path.slice(folder.length, -1));
      ({ continuation } = page);
    } while (continuation !== undefined);
    return [...names];
  }

  async delete(key: string): Promise<void> {
    checkKey(key);
    await this.#requests.call({
      what: `delete ${key}`,
      method: "DELETE",
      key: this.#prefix + key,
      bytes: 0,
      responseBytes: XML_BYTES,
      read: (response) =>
        response.status < 300 || isMissing(response)
          ? { result: undefined }
          : failureOfResponse(response),
    });
  }

  #list(
    folder: string,
    token: string | undefined,
    query: Record<string, string>,
  ): Promise<Listing> {
    checkFolder(folder);
    return this.#requests.call({
      what: listing(folder),
      method: "GET",
      key: "",
      query: {
        "list-type": "2",
        "max-keys": String(PAGE_COUNT),
        prefix: this.#prefix + folder,
        ...(token === undefined ? {} : { "continuation-token": token }),
        ...query,
      },
      bytes: 0,
      responseBytes: XML_BYTES,
      read: (response) => listingOf(response, this.#prefix, token),
    });
  }
}

/** A missing bucket, and a server that is not S3, also answer 404. */
function isMissing(response: HttpResponse): boolean {
  return response.status === 404 && errorCodeOf(response) === "NoSuchKey";
}

function objectOf(response: HttpResponse, range?: ByteRange): Outcome<Uint8Array | undefined> {
  const { status, body, headers } = response;
  const bytes = new Uint8Array(body.buffer, body.byteOffset, body.length);
  // A server may ignore the range, and send the whole object.
  if (status === 200) return { result: bytes.subarray(range?.start, range?.end) };
  if (status === 206 && range !== undefined) {
    if (!headers["content-range"]?.startsWith(`bytes ${range.start}-`))
      return notS3("has another range");
    return { result: bytes.subarray(0, Math.max(0, range.end - range.start)) };
  }
  if (status === 416) return { result: new Uint8Array(0) };
  return isMissing(response) ? { result: undefined } : failureOfResponse(response);
}

/** A listing that looked complete but was not could get objects deleted, so every doubt is a failure. */
function listingOf(response: HttpResponse, prefix: string, token?: string): Outcome<Listing> {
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

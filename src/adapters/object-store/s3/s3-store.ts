/**
 * An object store behind S3's API. It uses only PutObject, GetObject, ListObjectsV2 and DeleteObject,
 * and only `Content-MD5` as a checksum, because compatible stores differ in the rest.
 */
import { createHash } from "node:crypto";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { S3Location } from "../../../core/config/remote/store-url.ts";
import type {
  ByteRange,
  ObjectBody,
  ObjectPage,
  ObjectStore,
  Pace,
} from "../../../ports/object-store.ts";
import {
  checkFolder,
  checkKey,
  groupsOf,
  listing,
  PAGE_COUNT,
  sizeOf,
  unavailable,
} from "../store-calls.ts";
import { STEP_BYTES } from "./exchange.ts";
import { deletedOf, type Listing, listingOf, objectOf, storedOf } from "./responses.ts";
import { type S3Options, S3Requests } from "./s3-requests.ts";
import { ThreadedUploads } from "./threaded-uploads.ts";

const OBJECT_BYTES = 2 ** 30;
const XML_BYTES = 8 * 2 ** 20;

export class S3Store implements ObjectStore {
  readonly url: string;
  readonly #prefix: string;
  readonly #putHeaders: Readonly<Record<string, string>>;
  readonly #requests: S3Requests;
  readonly #uploads: ThreadedUploads;

  constructor(location: S3Location, options: S3Options) {
    this.url = location.url;
    this.#prefix = location.prefix;
    this.#putHeaders = putHeadersOf(location);
    this.#requests = new S3Requests(location, options);
    this.#uploads = new ThreadedUploads({ location, options });
  }

  async put(key: string, body: ObjectBody): Promise<void> {
    checkKey(key);
    await ("pieces" in body ? this.#uploads.put(key, body) : this.send(key, body));
  }

  /** Hashes and sends on the calling thread. */
  async send(key: string, parts: readonly Uint8Array[], pace?: Pace): Promise<void> {
    const md5 = await md5Of(parts);
    const bytes = sizeOf(parts);
    await this.#requests.call({
      what: `write ${key}`,
      method: "PUT",
      key: this.#prefix + key,
      headers: { "content-length": String(bytes), "content-md5": md5, ...this.#putHeaders },
      body: parts,
      pace,
      responseBytes: XML_BYTES,
      read: storedOf,
      // A locked bucket refuses the retry of a PUT whose response was lost.
      recover: async () => {
        const stored = await this.get(key).catch(() => undefined);
        return stored && (await md5Of([stored])) === md5 ? { result: undefined } : undefined;
      },
    });
  }

  async get(key: string, range?: ByteRange): Promise<Uint8Array | undefined> {
    checkKey(key);
    // HTTP has no empty range.
    const last = range && Math.max(range.start, range.end - 1);
    const read = await this.#requests.call({
      what: `read ${key}`,
      method: "GET",
      key: this.#prefix + key,
      headers: range === undefined ? {} : { range: `bytes=${range.start}-${last}` },
      responseBytes: OBJECT_BYTES,
      read: (response) => objectOf(response, range),
    });
    if (read?.doubtfulBytes === undefined) return read?.bytes;
    // A caller would take a proxy's page for a damaged object, so a listing has to confirm the size.
    const { objects } = await this.#list("", undefined, { prefix: this.#prefix + key });
    if (objects.find((one) => one.key === key)?.sizeBytes === read.doubtfulBytes) return read.bytes;
    throw unavailable(
      this.url,
      `read ${key}`,
      "the response is not the object that the store lists",
    );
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
      responseBytes: XML_BYTES,
      read: deletedOf,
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
      responseBytes: XML_BYTES,
      read: (response) => listingOf(response, this.#prefix, token),
    });
  }
}

async function md5Of(parts: readonly Uint8Array[]): Promise<string> {
  const md5 = createHash("md5");
  for (const step of groupsOf(parts, STEP_BYTES)) {
    for (const view of step) md5.update(view);
    if (sizeOf(step) === STEP_BYTES) await nextTurn();
  }
  return md5.digest("base64");
}

function putHeadersOf({ sse, kmsKeyId }: S3Location): Record<string, string> {
  return {
    "content-type": "application/octet-stream",
    ...(sse && { "x-amz-server-side-encryption": sse }),
    ...(kmsKeyId && { "x-amz-server-side-encryption-aws-kms-key-id": kmsKeyId }),
  };
}

/** Opens the object store that a URL names. An adapter's code is loaded only when it is needed. */
import { parseStoreUrl } from "../../core/config/remote/store-url.ts";
import type { ObjectStore } from "../../ports/object-store.ts";

export interface OpenStoreOptions {
  /** What errors call the URL. Default: `remote.log.storage.url`. */
  readonly field?: string;
  /** Where S3's keys are looked up. Default: `process.env`. */
  readonly environment?: NodeJS.ProcessEnv;
}

/** Sends no request. A wrong URL rejects with INVALID_CONFIG. The store needs no closing. */
export async function openObjectStore(
  url: string,
  options: OpenStoreOptions = {},
): Promise<ObjectStore> {
  const location = parseStoreUrl(url, options.field);
  if (location.kind === "s3") {
    const { S3Store } = await import("./s3/s3-store.ts");
    return new S3Store(location, { environment: options.environment ?? process.env });
  }
  const { DirectoryStore } = await import("./directory-store.ts");
  return new DirectoryStore(location.url);
}

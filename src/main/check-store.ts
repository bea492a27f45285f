/** Opens a broker's object store, and finds a wrong URL, key or bucket before anything is stored. */
import { openObjectStore } from "../adapters/object-store/open-object-store.ts";
import type { BrokerConfig } from "../core/config/broker-config.ts";
import { STORE_URL } from "../core/config/remote/store-url.ts";
import { OttlaError, toOttlaError } from "../core/model/errors.ts";
import type { ObjectStore } from "../ports/object-store.ts";
import type { Ports } from "../ports/ports.ts";
import { storedFormatVersion } from "../server/storage/directory/meta.ts";

/** The longest that a silent store delays the start of a new node. */
const CHECK_MS = 5_000;
/** No cluster has this id, so the listing is empty. */
const EMPTY_FOLDER = "start-check/";

/**
 * A new node rejects with INVALID_CONFIG if the store refuses it. A node that has data must serve it
 * whatever the store answers, so it only warns, and does not wait for the answer.
 */
export async function openCheckedStore(
  { files, logger, timers }: Pick<Ports, "files" | "logger" | "timers">,
  url: string,
  { logDirs, metadataLogDir }: Pick<BrokerConfig, "logDirs" | "metadataLogDir">,
): Promise<ObjectStore> {
  const store = await openObjectStore(url);
  const directories = logDirs.concat(metadataLogDir ?? []);
  const isNew = (await storedFormatVersion(files, directories)) === undefined;
  const checked = problemOf(store, timers).then((problem) => {
    if (problem === undefined) return;
    if (isNew && problem.code === "INVALID_CONFIG") {
      const message = `${STORE_URL} cannot be used: ${problem.message}`;
      throw new OttlaError("INVALID_CONFIG", message, { field: STORE_URL, cause: problem });
    }
    const fields = { url: store.url, code: problem.code, reason: problem.message };
    logger.warn("the object store does not answer; the broker starts, and keeps trying", fields);
  });
  if (isNew) await checked;
  return store;
}

function problemOf(store: ObjectStore, timers: Ports["timers"]): Promise<OttlaError | undefined> {
  return new Promise((resolve) => {
    const timer = timers.after(CHECK_MS, () => {
      resolve(new OttlaError("REMOTE_STORAGE_UNAVAILABLE", `no answer within ${CHECK_MS} ms`));
    });
    const settle = (error?: OttlaError): void => {
      timer.cancel();
      resolve(error);
    };
    store.list(EMPTY_FOLDER).then(
      () => settle(),
      (thrown: unknown) => settle(toOttlaError(thrown)),
    );
  });
}

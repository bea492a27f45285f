/** Opens a broker's object store, and finds a wrong URL, key or bucket before anything is stored. */
import { openObjectStore } from "../adapters/object-store/open-object-store.ts";
import { STORE_URL } from "../config/remote/store-url.ts";
import { OttlaError, toOttlaError } from "../core/model/errors.ts";
import type { ObjectStore } from "../ports/object-store.ts";
import type { Ports } from "../ports/ports.ts";

/** The longest that a silent store delays the start. */
const CHECK_MS = 5_000;
/** No cluster has this id, so the listing is empty. */
const EMPTY_FOLDER = "start-check/";

/** Rejects with INVALID_CONFIG. A store that is merely down only causes a warning. */
export async function openCheckedStore(
  { logger, timers }: Pick<Ports, "logger" | "timers">,
  url: string,
): Promise<ObjectStore> {
  const store = await openObjectStore(url);
  const problem = await new Promise<OttlaError | undefined>((resolve) => {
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
  if (problem?.code === "INVALID_CONFIG") {
    const message = `${STORE_URL} cannot be used: ${problem.message}`;
    throw new OttlaError("INVALID_CONFIG", message, { field: STORE_URL, cause: problem });
  }
  if (problem !== undefined) {
    const fields = { url: store.url, reason: problem.message };
    logger.warn("the object store does not answer; the broker starts, and keeps trying", fields);
  }
  return store;
}

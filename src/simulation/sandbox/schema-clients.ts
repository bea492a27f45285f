/** Connects schema clients to the run's registry, also those that a module created before the run. */
import { LookupCache } from "../../client/schema/cache.ts";
import { HttpClient } from "../../client/schema/http-client.ts";
import { currentGuest, type Guest } from "./guest.ts";
import type { Patches } from "./patches.ts";

type Cache = LookupCache<unknown, object>;

const copies = new WeakMap<Guest, WeakMap<Cache, Cache>>();

export function replaceSchemaClients(patches: Patches): void {
  patches.replace(
    HttpClient.prototype,
    "request",
    ({ guest }, ...request: Parameters<Guest["askRegistry"]>) => guest.askRegistry(...request),
  );
  for (const name of ["get", "set"]) {
    patches.intercept(LookupCache.prototype, name, {
      apply: (method, cache, args) => Reflect.apply(method, ownCopy(cache), args),
    });
  }
}

/** A shared cache would hold the ids of an earlier run, or the pending lookup of a crashed process. */
function ownCopy(cache: Cache): Cache {
  const guest = currentGuest();
  if (guest === undefined) return cache;
  const own = copies.get(guest) ?? new WeakMap<Cache, Cache>();
  const copy = own.get(cache) ?? new LookupCache(cache.capacity);
  copies.set(guest, own.set(cache, copy).set(copy, copy));
  return copy;
}

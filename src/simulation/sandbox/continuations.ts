/**
 * Keeps a crashed or frozen process from running when other code settles a promise that it awaits.
 * The world withholds only the process's own timers and I/O.
 */
import { runInThisContext } from "node:vm";
import { canRun, currentGuest, type Guest } from "./guest.ts";
import type { Patches } from "./patches.ts";

export function guardContinuations(patches: Patches): void {
  // In Jest, Node's own functions return the promises of another realm.
  for (const realm of new Set<PromiseConstructor>([Promise, runInThisContext("Promise")])) {
    routeAwaitThroughThen(patches, realm);
    patches.intercept(realm.prototype, "then", {
      apply(then, promise, handlers) {
        const guest = currentGuest();
        const given = guest?.isProcess
          ? handlers.map((each, at) => guarded(guest, each, at === 1))
          : handlers;
        return Reflect.apply(then, promise, given);
      },
    });
  }
}

/** `await` calls `then` only if the promise's `constructor` is not `Promise` (ECMA-262, PromiseResolve). */
function routeAwaitThroughThen(patches: Patches, realm: PromiseConstructor): void {
  const alias = Object.defineProperties(realm.bind(undefined), {
    name: { value: realm.name },
    prototype: { value: realm.prototype },
    [Symbol.species]: { value: realm },
  });
  Object.setPrototypeOf(alias, realm);
  patches.define(realm.prototype, "constructor", {
    get: () => (currentGuest()?.isProcess ? alias : realm),
    set(value) {
      Object.defineProperty(this, "constructor", { value, configurable: true, writable: true });
    },
  });
}

function guarded(guest: Guest, handler: unknown, isRejection: boolean): unknown {
  if (typeof handler !== "function") return handler;
  return (value: unknown): unknown => {
    if (isRejection) guest.pendingExit = undefined;
    return canRun(guest)
      ? handler(value)
      : guest.incarnation.promise(0, "compute", "continuation", () => handler(value));
  };
}

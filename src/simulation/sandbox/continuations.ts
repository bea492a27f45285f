/**
 * Keeps a crashed or frozen process from running when other code settles a promise that it awaits.
 * The world withholds only the process's own timers and I/O.
 */
import { EventEmitter } from "node:events";
import { runInThisContext } from "node:vm";
import { currentGuest, type Guest } from "./guest.ts";
import type { Patches } from "./patches.ts";

export function guardContinuations(patches: Patches): void {
  // In Jest, Node's own functions return the promises of another realm.
  for (const realm of new Set<PromiseConstructor>([Promise, runInThisContext("Promise")])) {
    routeAwaitThroughThen(patches, realm);
    patches.intercept(realm.prototype, "then", {
      apply(then, promise, handlers) {
        const guest = currentGuest();
        const given = guest?.isProcess ? handlers.map((each) => guarded(guest, each)) : handlers;
        return Reflect.apply(then, promise, given);
      },
    });
  }
  removeListenersAtEnd(patches);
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

function guarded({ incarnation }: Guest, handler: unknown): unknown {
  if (typeof handler !== "function") return handler;
  return (value: unknown): unknown =>
    incarnation.alive && !incarnation.node.paused
      ? handler(value)
      : incarnation.promise(0, "compute", "continuation", () => handler(value));
}

/** A shared emitter, or `process`, would otherwise call into a process that has ended. */
function removeListenersAtEnd(patches: Patches): void {
  for (const name of ["on", "addListener", "prependListener"]) {
    patches.replace(
      EventEmitter.prototype,
      name,
      ({ guest, original, receiver }, event: string, listener: () => void) => {
        const result = original();
        if (guest.isProcess)
          guest.cleanups.push(() => (receiver as EventEmitter).removeListener(event, listener));
        return result;
      },
    );
  }
}

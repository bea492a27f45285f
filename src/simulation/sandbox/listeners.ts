/** A listener runs as the process that added it, whichever code emits the event. */
import { EventEmitter } from "node:events";
import { bindTo, type Guest } from "./guest.ts";
import { type Patches, REAL_PROCESS } from "./patches.ts";

type Listener = (this: unknown, ...args: unknown[]) => unknown;

/** The method that each one comes down to. */
const ADDERS = {
  on: "on",
  addListener: "on",
  prependListener: "prependListener",
  once: "on",
  prependOnceListener: "prependListener",
} as const;
const OWN_EVENTS = /^(exit|SIG[A-Z\d]+)$/;

export function bindListeners(patches: Patches): void {
  bindEmitters(patches);
  bindTargets(patches);
  bindProcessEvents(patches);
}

function bindProcessEvents(patches: Patches): void {
  const listening = new Set<Guest>();
  for (const owner of new Set([process, REAL_PROCESS])) {
    for (const name of [
      ...Object.keys(ADDERS),
      "off",
      "removeListener",
      "removeAllListeners",
      "listeners",
      "rawListeners",
      "listenerCount",
    ]) {
      patches.replace(owner, name, ({ guest, original }, ...args: unknown[]) => {
        if (!guest.isProcess || !OWN_EVENTS.test(String(args[0]))) return original();
        if (!listening.has(guest)) guest.cleanups.push(() => listening.delete(guest));
        listening.add(guest);
        const result: unknown = Reflect.apply(Reflect.get(guest.events, name), guest.events, args);
        return result === guest.events ? owner : result;
      });
    }
    // A signal that the test emits reaches all of its processes.
    patches.replace(owner, "emit", ({ guest, original }, event: string, ...args: unknown[]) => {
      if (event === "exit" || !OWN_EVENTS.test(String(event))) return original();
      if (guest.isProcess) return guest.events.emit(event, ...args);
      const heard = [...listening].map((each) =>
        bindTo(each, () => each.events.emit(event, ...args))(),
      );
      return original() || heard.some(Boolean);
    });
  }
}

function bindEmitters(patches: Patches): void {
  const wrappers = new WeakMap<object, Guest>();
  // Several processes can add the same function, and each removes its own.
  for (const name of ["off", "removeListener"]) {
    patches.replace(
      EventEmitter.prototype,
      name,
      ({ guest, original, receiver }, event: string, listener: Listener) => {
        const own = EventEmitter.prototype.rawListeners
          .call(receiver, event)
          .findLast(
            (each) => wrappers.get(each) === guest && Reflect.get(each, "listener") === listener,
          );
        return original([event, own ?? listener]);
      },
    );
  }
  for (const [name, add] of Object.entries(ADDERS)) {
    const isOnce = /once/i.test(name);
    patches.replace(
      EventEmitter.prototype,
      name,
      ({ guest, original, receiver }, event: string, listener: Listener) => {
        if (!guest.isProcess || typeof listener !== "function" || wrappers.has(listener))
          return original();
        const emitter = receiver as EventEmitter;
        const bound = bindTo(guest, listener);
        const remove = (): void => void emitter.removeListener(event, wrapper);
        let callsCount = 0;
        const wrapper: Listener = (...args) => {
          if (isOnce && callsCount++ > 0) return undefined;
          if (isOnce) remove();
          return bound.apply(emitter, args);
        };
        // `removeListener` and `listeners` know a wrapper by this property.
        wrappers.set(Object.assign(wrapper, { listener }), guest);
        guest.cleanups.push(remove);
        return isOnce ? emitter[add](event, wrapper) : original([event, wrapper]);
      },
    );
  }
}

function bindTargets(patches: Patches): void {
  type Given = Listener | { handleEvent: Listener };
  const byTarget = new WeakMap<object, WeakMap<Given, { guest: Guest; bound: Listener }>>();
  const { prototype } = EventTarget;
  patches.replace(
    prototype,
    "addEventListener",
    ({ guest, original, receiver }, type: string, given: Given, options: unknown) => {
      if (!guest.isProcess || Object(given) !== given) return original();
      const known = byTarget.get(receiver as object) ?? new WeakMap();
      byTarget.set(receiver as object, known);
      if (known.get(given)?.guest !== guest) {
        const listener: Listener =
          typeof given === "function" ? given : (event) => given.handleEvent(event);
        known.set(given, { guest, bound: bindTo(guest, listener) });
      }
      return original([type, known.get(given)?.bound, options]);
    },
  );
  patches.replace(
    prototype,
    "removeEventListener",
    ({ original, receiver }, type: string, given: Given, options: unknown) => {
      const bound = byTarget.get(receiver as object)?.get(given)?.bound;
      if (bound !== undefined) original([type, bound, options]);
      return original();
    },
  );
}

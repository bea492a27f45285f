/** Replaces global functions for guests only. Other code, such as the test runner, gets the originals. */
import { runInThisContext } from "node:vm";
import { currentGuest, type Guest } from "./guest.ts";

/** Jest gives each test file a copy of `process`, which gets no events and which Node does not call. */
export const REAL_PROCESS: NodeJS.Process = runInThisContext("process");

export interface Call {
  readonly guest: Guest;
  readonly receiver: unknown;
  /** Calls the replaced function, by default with the same arguments. */
  readonly original: (args?: readonly unknown[]) => unknown;
}

export class Patches {
  readonly #undo: (() => void)[] = [];

  /** Does nothing if this version of Node lacks the function. */
  replace<Args extends unknown[]>(
    owner: object,
    name: string,
    replacement: (call: Call, ...args: Args) => unknown,
  ): void {
    this.intercept(owner, name, {
      apply(target, receiver, args) {
        const guest = currentGuest();
        if (guest === undefined) return Reflect.apply(target, receiver, args);
        const original: Call["original"] = (given = args) => Reflect.apply(target, receiver, given);
        return replacement({ guest, receiver, original }, ...(args as Args));
      },
    });
  }

  /** A proxy keeps the function's own properties, such as `hrtime.bigint`. */
  intercept(owner: object, name: string, handler: ProxyHandler<() => unknown>): void {
    const target: unknown = Reflect.get(owner, name);
    if (typeof target !== "function") return;
    this.define(owner, name, { value: new Proxy(target, handler), writable: true });
  }

  define(owner: object, name: PropertyKey, descriptor: PropertyDescriptor): void {
    const before = Object.getOwnPropertyDescriptor(owner, name);
    Reflect.defineProperty(owner, name, { configurable: true, ...descriptor });
    this.onRestore(() => {
      if (before === undefined) Reflect.deleteProperty(owner, name);
      else Reflect.defineProperty(owner, name, before);
    });
  }

  onRestore(undo: () => void): void {
    this.#undo.push(undo);
  }

  restore(): void {
    for (const undo of this.#undo.splice(0).reverse()) undo();
  }
}

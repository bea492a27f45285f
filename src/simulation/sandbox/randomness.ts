/** Gives guests random values that depend only on the seed. */
import crypto from "node:crypto";
import nodeModule from "node:module";
import { type Call, Patches, REAL_PROCESS } from "./patches.ts";

/** As `replaceClocksForGood`, for code such as `const { randomUUID } = require("node:crypto")`. */
export function replaceRandomnessForGood(): void {
  if (process !== REAL_PROCESS) new Patches().replace(Math, "random", fraction);
  else {
    replaceRandomness(new Patches());
    nodeModule.syncBuiltinESMExports();
  }
}

export function replaceRandomness(patches: Patches): void {
  patches.replace(Math, "random", fraction);
  patches.replace(crypto, "randomUUID", uuid);
  patches.replace(crypto.webcrypto, "randomUUID", uuid);
  patches.replace(crypto.webcrypto, "getRandomValues", fill);
  patches.replace(crypto, "randomFillSync", fill);
  // The forms with a callback use the thread pool, and are reported as escapes.
  patches.replace(crypto, "randomBytes", (call, size: number, callback: unknown) =>
    callback === undefined ? fill(call, Buffer.alloc(size)) : call.original(),
  );
  patches.replace(crypto, "randomInt", (call, ...args: number[]) => {
    const [min = 0, max = 0] = args.length === 1 ? [0, ...args] : args;
    if (!args.every(Number.isSafeInteger) || min >= max) return call.original();
    return min + Math.floor(fraction(call) * (max - min));
  });
}

/** 53 random bits, from 0 to below 1. */
function fraction({ guest: { prng } }: Call): number {
  return ((prng.uint32() >>> 11) * 2 ** 32 + prng.uint32()) / 2 ** 53;
}

function uuid({ guest: { prng } }: Call): string {
  const hex = (digits: number): string =>
    Array.from({ length: digits }, () => prng.below(16).toString(16)).join("");
  return `${hex(8)}-${hex(4)}-4${hex(3)}-${prng.pick([..."89ab"])}${hex(3)}-${hex(12)}`;
}

/** `offset` and `size` count elements, as in `randomFillSync`. */
function fill(
  { guest }: Call,
  target: ArrayBuffer | ArrayBufferView,
  offset = 0,
  size = Number.POSITIVE_INFINITY,
): unknown {
  const whole = ArrayBuffer.isView(target)
    ? new Uint8Array(target.buffer, target.byteOffset, target.byteLength)
    : new Uint8Array(target);
  const width = (target as Partial<Uint8Array>).BYTES_PER_ELEMENT ?? 1;
  const part = whole.subarray(offset * width, (offset + size) * width);
  part.set(guest.prng.bytes(part.length));
  return target;
}

import { randomFillSync, randomInt } from "node:crypto";
import type { Random } from "../../ports/random.ts";

/** The operating system's cryptographic source. */
export const systemRandom: Random = {
  // `randomBytes` would return a Buffer, whose `slice` shares bytes instead of copying them.
  bytes: (size) => randomFillSync(new Uint8Array(size)),
  below: (bound) => (bound <= 1 ? 0 : randomInt(bound)),
};

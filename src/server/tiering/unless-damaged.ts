/** Tells a missing or damaged object from a store that does not answer. */
import { OttlaError } from "../../core/model/errors.ts";

/** Resolves with the error if an object is missing or damaged. Any other failure rejects. */
export async function orDamage<Value>(read: Promise<Value>): Promise<Value | OttlaError> {
  try {
    return await read;
  } catch (thrown) {
    if (thrown instanceof OttlaError && thrown.code === "REMOTE_OBJECT_DAMAGED") return thrown;
    throw thrown;
  }
}

/** Like `orDamage`, with undefined in place of the error. */
export async function unlessDamaged<Value>(read: Promise<Value>): Promise<Value | undefined> {
  const value = await orDamage(read);
  return value instanceof OttlaError ? undefined : value;
}

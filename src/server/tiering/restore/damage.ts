/** Tells a missing or damaged object from a store that does not answer. */
import { OttlaError } from "../../../core/model/errors.ts";

/** Resolves with the error if an object is missing or damaged. Any other failure rejects. */
export async function orDamage<Value>(read: Promise<Value>): Promise<Value | OttlaError> {
  try {
    return await read;
  } catch (thrown) {
    if (thrown instanceof OttlaError && thrown.code === "REMOTE_OBJECT_DAMAGED") return thrown;
    throw thrown;
  }
}

export function needsAllowMissing(problem: string): OttlaError {
  const advice = "put the object back, or add --allow-missing to restore everything else";
  return new OttlaError("REMOTE_OBJECT_DAMAGED", `${problem}; ${advice}`);
}

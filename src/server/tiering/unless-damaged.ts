import { OttlaError } from "../../core/model/errors.ts";

/** Resolves with undefined if the read finds an object missing or damaged. */
export function unlessDamaged<Value>(read: Promise<Value>): Promise<Value | undefined> {
  return read.catch((thrown: unknown) => {
    if (thrown instanceof OttlaError && thrown.code === "REMOTE_OBJECT_DAMAGED") return undefined;
    throw thrown;
  });
}

/** The client id that a gRPC client may send with each call, as Kafka clients do in each header. */
import type { Metadata } from "@grpc/grpc-js";
import { LIMITS } from "../../../core/model/limits.ts";

/** UTF-8 in a binary entry, because other gRPC metadata must be ASCII. */
const CLIENT_ID_KEY = "ottla-client-id-bin";

/** Returns "" if the call has none. A longer id than the SDK accepts is truncated. */
export function clientIdOf(metadata: Metadata): string {
  const [value] = metadata.get(CLIENT_ID_KEY);
  return value?.toString().slice(0, LIMITS.groupIdCharacters) ?? "";
}

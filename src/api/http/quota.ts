/** Client quotas over HTTP, where a client that is above its quota is asked to come back later. */
import type { ByteRateKey } from "../../core/security/quota/rates.ts";
import { HttpError } from "./errors.ts";
import type { Exchange } from "./exchange.ts";

/** A write that a partition's leader would hold back is refused like one above this broker's own count. */
export async function requireQuota(
  { caller, context, response }: Exchange,
  key: ByteRateKey,
): Promise<void> {
  const leadersMs =
    key === "producer_byte_rate" ? (await context.gateway()).throttles.waitMs(caller) : 0;
  const seconds = Math.ceil(Math.max(leadersMs, context.broker.as(caller).throttleMs(key)) / 1_000);
  if (seconds === 0) return;
  response.setHeader("retry-after", seconds);
  throw new HttpError(
    429,
    "THROTTLING_QUOTA_EXCEEDED",
    `the client is above its ${key}; retry in ${seconds} s`,
  );
}

/** Client quotas over HTTP, where a client that is above its quota is asked to come back later. */
import type { ByteRateKey } from "../../core/security/quota/rates.ts";
import { HttpError } from "./errors.ts";
import type { Exchange } from "./exchange.ts";

export function requireQuota({ caller, context, response }: Exchange, key: ByteRateKey): void {
  const seconds = Math.ceil(context.broker.as(caller).throttleMs(key) / 1_000);
  if (seconds === 0) return;
  response.setHeader("retry-after", seconds);
  throw new HttpError(
    429,
    "THROTTLING_QUOTA_EXCEEDED",
    `the client is above its ${key}; retry in ${seconds} s`,
  );
}

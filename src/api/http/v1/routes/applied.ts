/** Lets a response wait for its change to reach this broker. */
import type { MetadataImage } from "../../../../core/metadata/image.ts";
import type { Exchange } from "../../exchange.ts";

/** How long a change may take to reach this broker's metadata before the response leaves anyway. */
const APPLIED_MS = 1_000;
const POLL_MS = 5;

/** Waits until this broker's metadata has a change, so that the client's next request sees it. */
export async function applied(
  exchange: Exchange,
  holds: (image: MetadataImage) => boolean,
): Promise<void> {
  const { clock, timers } = exchange.context.ports;
  const deadlineMs = clock.monotonicMs() + APPLIED_MS;
  while (!holds(exchange.broker.image()) && clock.monotonicMs() < deadlineMs) {
    await timers.sleep(POLL_MS);
  }
}

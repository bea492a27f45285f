/** A new leader's read of the stored state, which first lets the previous leader store its locks. */
import type { MetadataImage } from "../../../core/metadata/image.ts";
import type { ShareStateReadResult, ShareStateRequest } from "../../../core/model/share-state.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { ShareStore } from "./share-store.ts";

/** The longest wait for a handover, by the new leader and by a broker that shuts down. */
export const HANDOVER_MS = 3_000;
const POLL_MS = 20;

interface ReadContext {
  readonly ports: Pick<Ports, "clock" | "timers">;
  readonly store: Pick<ShareStore, "read">;
  readonly image: () => MetadataImage;
}

/** A result without an error has fenced every earlier leader. */
export async function readState(
  { image, ports, store }: ReadContext,
  request: () => ShareStateRequest,
): Promise<ShareStateReadResult> {
  let untilMs: number | undefined;
  for (;;) {
    const result = await store.read({ awaitsHandover: true, ...request() });
    const { lockingBrokerEpoch } = result.state;
    if (lockingBrokerEpoch === undefined) return result;
    untilMs ??= ports.clock.monotonicMs() + HANDOVER_MS;
    const brokers = [...image().brokers.values()];
    const isAlive = brokers.some(({ epoch, fenced }) => epoch === lockingBrokerEpoch && !fenced);
    if (!isAlive || ports.clock.monotonicMs() >= untilMs) break;
    await ports.timers.sleep(POLL_MS);
  }
  return await store.read(request());
}

/** Wires the check for a full stop to this machine's disk, which it leaves untouched. */
import { UntouchedStores } from "../adapters/leveldb/untouched-stores.ts";
import type { BrokerConfig } from "../core/config/broker-config.ts";
import type { Ports } from "../ports/ports.ts";
import { requireFullStop } from "../server/recovery/full-stop.ts";

export async function checkFullStop(
  ports: Ports,
  config: BrokerConfig,
  markedLevel: number,
): Promise<void> {
  const stores = new UntouchedStores();
  try {
    await requireFullStop({ ...ports, stores }, config, markedLevel);
  } finally {
    await stores.close();
  }
}

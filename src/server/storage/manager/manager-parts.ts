/** What `LevelLogs` shares with the classes that load, remove and maintain its replicas. */

import type { Ports } from "../../../ports/ports.ts";
import type { LogCleaner } from "../cleaner/log-cleaner.ts";
import type { DataDirectory } from "../directory/data-directory.ts";
import type { DiskReserves } from "../directory/disk-reserves.ts";
import type { Quarantine } from "../directory/quarantine.ts";
import type { SharedResources } from "../log/log-context.ts";
import type { PendingOperations } from "../pending-operations.ts";
import type { StorePool } from "../segments/store-pool.ts";
import type { ReplicaSlots } from "./replica-slots.ts";

export interface LogManagerParts {
  readonly ports: Ports;
  readonly reserves: DiskReserves;
  readonly directories: readonly DataDirectory[];
  readonly pool: StorePool;
  readonly pending: PendingOperations;
  readonly quarantine: Quarantine;
  readonly slots: ReplicaSlots;
  readonly shared: SharedResources;
  readonly cleaner: LogCleaner;
}

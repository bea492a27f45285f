/** Wires `ottla cluster recover` to this machine's disk and network, and to the object store. */

import { UntouchedStores } from "../adapters/leveldb/untouched-stores.ts";
import { createNodePorts } from "../adapters/node-ports.ts";
import { openObjectStore } from "../adapters/object-store/open-object-store.ts";
import type { BrokerConfig } from "../core/config/broker-config.ts";
import { STORE_URL } from "../core/config/remote/store-url.ts";
import {
  executeRecovery,
  type PlanOptions,
  planRecovery,
  type RecoveryPlan,
} from "../server/recovery/recovery.ts";
import { directoriesOf } from "../server/recovery/stored-metadata.ts";
import { storedFormatVersion } from "../server/storage/directory/meta.ts";
import { loadTls } from "./listener-tls.ts";

export interface RecoverOptions extends PlanOptions {
  readonly execute: boolean;
}

export interface Recovery {
  readonly plan: RecoveryPlan;
  /** Where the old metadata log is kept. Undefined if nothing was changed. */
  readonly backup: string | undefined;
}

/** Changes nothing unless `execute` is set and the plan has no objection. */
export async function recoverCluster(
  config: BrokerConfig,
  options: RecoverOptions,
): Promise<Recovery> {
  const url = config.properties.get(STORE_URL);
  const objects = url === undefined ? undefined : await openObjectStore(url);
  const stores = new UntouchedStores();
  const log = { level: "error", destination: process.stderr } as const;
  const ports = { ...createNodePorts({ brokerId: config.nodeId, log }), stores, objects };
  try {
    // Refuses the directories of a newer release before any of them is opened.
    await storedFormatVersion(ports.files, directoriesOf(config));
    for (const path of config.logDirs) await stores.lock(path);
    const internal = config.listeners.filter(({ protocol }) => protocol === "INTERNAL");
    await loadTls({ ...config, listeners: internal }, ports);
    const plan = await planRecovery(ports, config, options);
    if (!options.execute || plan.isDone || plan.objection !== undefined) {
      return { plan, backup: undefined };
    }
    return { plan, backup: await executeRecovery(ports, plan) };
  } finally {
    ports.network.close();
    await stores.close();
  }
}

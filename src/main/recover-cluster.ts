/** Wires `ottla cluster recover` to this machine's disk and network. */
import { cp } from "node:fs/promises";
import { join } from "node:path";
import { storageError } from "../adapters/durable-directory.ts";
import { createNodePorts } from "../adapters/node-ports.ts";
import { UntouchedStores } from "../adapters/untouched-stores.ts";
import { planRecovery, type RecoveryPlan } from "../broker/recovery/recovery.ts";
import {
  directoriesOf,
  replaceStoredMetadata,
  type StoredMetadata,
} from "../broker/recovery/stored-metadata.ts";
import type { BrokerConfig } from "../config/broker-config.ts";
import type { BrokerId } from "../model/ids.ts";
import { refuseNewerDirectory } from "../storage/directory/meta.ts";
import { MARK_NAME } from "../storage/raft/mark.ts";
import { loadTls } from "./listener-tls.ts";

export interface RecoverOptions {
  readonly execute: boolean;
  readonly survivingVoters: readonly BrokerId[];
}

export interface Recovery {
  readonly plan: RecoveryPlan;
  /** The copy of the old metadata log. Undefined if nothing was changed. */
  readonly backup: string | undefined;
}

/** Changes nothing unless `execute` is set and the plan has no objection. */
export async function recoverCluster(
  config: BrokerConfig,
  options: RecoverOptions,
): Promise<Recovery> {
  const stores = new UntouchedStores();
  const log = { level: "error", destination: process.stderr } as const;
  const ports = { ...createNodePorts({ brokerId: config.nodeId, log }), stores };
  try {
    for (const path of directoriesOf(config)) await refuseNewerDirectory(ports.files, path);
    for (const path of config.logDirs) await stores.lock(path);
    const internal = config.listeners.filter(({ protocol }) => protocol === "INTERNAL");
    await loadTls({ ...config, listeners: internal }, ports);
    const plan = await planRecovery(ports, config, options.survivingVoters);
    if (!options.execute || plan.isDone || plan.objection !== undefined) {
      return { plan, backup: undefined };
    }
    const backup = await backUp(plan.before);
    await replaceStoredMetadata(ports, plan.before, plan.image);
    return { plan, backup };
  } finally {
    ports.network.close();
    await stores.close();
  }
}

async function backUp({ directory, image }: StoredMetadata): Promise<string> {
  const backup = join(directory, `raft-before-recovery-${image.index}`);
  try {
    for (const part of ["raft", "snapshots", MARK_NAME]) {
      await cp(join(directory, part), join(backup, part), { recursive: true });
    }
  } catch (thrown) {
    throw storageError(thrown, `cannot copy the metadata log to ${backup}`);
  }
  return backup;
}

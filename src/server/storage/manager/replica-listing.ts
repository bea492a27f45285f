/** Finds the replicas in the log directories at the start, and those that are missing. */

import { partitionKey } from "../../../core/model/ids.ts";
import { chooseCopy, type ReplicaCopy } from "../directory/replica-copies.ts";
import { DELETED_SUFFIX, parseDirectoryName } from "../directory/replica-names.ts";
import { assertNothingLeftBehind } from "../journal/moved-replica.ts";
import type { ReplicaName } from "../log-api.ts";
import type { LogManagerParts } from "./manager-parts.ts";

export async function listReplicas(parts: LogManagerParts): Promise<void> {
  const { directories, ports, quarantine, slots } = parts;
  for (const directory of directories) {
    const root = `${directory.path}/logs`;
    for (const name of await ports.files.list(root)) {
      if (name.endsWith(DELETED_SUFFIX)) await ports.files.remove(`${root}/${name}`);
      const replica = parseDirectoryName(name);
      if (replica !== undefined)
        await addCopy(parts, replica, { directory, path: `${root}/${name}` });
      else quarantine.add(directory, name);
    }
  }
  for (const directory of directories) {
    const { states } = directory;
    for (const key of states.replicas()) {
      // The broker crashed between removing the log and removing its state.
      const { directory: home, spares = [] } = slots.get(key) ?? {};
      if (home !== directory && !spares.some((spare) => spare.directory === directory)) {
        if (home !== undefined) assertNothingLeftBehind(key, directory, home);
        await states.forget(key, () => Promise.resolve());
        directory.journal.release(key);
      }
    }
    for (const key of directory.marks.replicas()) {
      if (slots.get(key) !== undefined) continue;
      // The replica has a durable mark but no directory, so it must be reported as lost.
      const at = key.lastIndexOf("-");
      const topicId = key.slice(0, at);
      slots.lost.set(key, { topicId, partition: Number(key.slice(at + 1)) });
    }
  }
}

async function addCopy(
  { ports, slots }: LogManagerParts,
  replica: ReplicaName,
  copy: ReplicaCopy,
): Promise<void> {
  const key = partitionKey(replica.topicId, replica.partition);
  const known = slots.get(key);
  if (known === undefined) {
    slots.add(replica, copy.directory, copy.path);
    return;
  }
  const first = { directory: known.directory, path: known.path };
  const { chosen, spare } = await chooseCopy(ports.files, key, [first, copy]);
  slots.remove(known);
  slots.add(replica, chosen.directory, chosen.path).spares = [...known.spares, spare];
  ports.logger.warn("a replica is in two log directories; the more recent copy is used", {
    used: chosen.path,
    unused: spare.path,
  });
}

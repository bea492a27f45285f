/**
 * Disks lose, corrupt and refuse data. The faults stay survivable: only one broker per run loses or
 * corrupts synced data. A power loss removes only unsynced data, on any broker.
 */

import {
  closeSync,
  fstatSync,
  openSync,
  readFileSync,
  readSync,
  statSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { join, relative } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { crc32c } from "../../../src/adapters/codecs/codec-packages.ts";
import type { Prng } from "../../../src/core/base/prng.ts";
import { parseFileName } from "../../../src/server/storage/journal/file-names.ts";
import { decodeFrames } from "../../../src/server/storage/journal/frames.ts";
import { emptyDirectory, filesBelow, losePower } from "../shim-control.ts";
import type { FaultStage } from "../stage.ts";
import { someBroker, someVictim } from "../stage.ts";
import { ALL_SLOW_MS, type FaultKind, type InjectedFault } from "./fault-kind.ts";

const HOLD_MS = [2_000, 10_000] as const;
const FILES_MOST = 3;
const BITS_MOST = 8;
const TAIL_BYTES = [1, 64 * 1024] as const;
/** The damaged byte is among the last of the journal, which no other file has yet. */
const JOURNAL_END_BYTES = [0, 20_000] as const;
const STAGGER_MS = [0, 1_500] as const;

function fragileOf({ cluster }: FaultStage): number {
  if (cluster.small === undefined) throw new Error("no broker of this run is fragile");
  return cluster.small;
}

/** Kills the fragile broker, does something to its data, and starts it again when it is healed. */
function damaged(name: string, damage: (on: FaultStage, data: string) => string): FaultKind {
  return {
    name,
    group: "storage",
    // The data belongs to the broker's user.
    obstacle: ({ noMount }) => noMount,
    inject: async (on): Promise<InjectedFault> => {
      const { cluster, prng, stage } = on;
      const target = fragileOf(on);
      const holdMs = prng.between(...HOLD_MS);
      if (prng.chance(1, 2)) await cluster.stop(target);
      else await cluster.kill([target]);
      stage.damaged.add(target);
      const detail = damage(on, cluster.dataOf(target));
      const heal = async (): Promise<undefined> => {
        await cluster.start([target]);
      };
      return { targets: [target], detail, holdMs, heal };
    },
  };
}

export function slowSyncs(
  { cluster }: FaultStage,
  fault: { readonly targets: readonly number[]; readonly delayMs: number; readonly holdMs: number },
): InjectedFault {
  const { delayMs, holdMs, targets } = fault;
  for (const id of targets) cluster.shim(id).set("syncDelayUs", delayMs * 1_000);
  return {
    targets,
    detail: `a sync takes ${delayMs} ms longer`,
    holdMs,
    heal: async () => {
      for (const id of targets) cluster.shim(id).set("syncDelayUs", 0);
      return undefined;
    },
  };
}

/** Inverts one byte of the newest journal file, `backBytes` before the end of what was written. */
export function damageJournal(data: string, backBytes: number): string {
  for (const path of filesBelow(join(data, "journal")).toReversed()) {
    const bytes = readFileSync(path);
    const name = parseFileName(path);
    if (name === undefined) continue;
    const last = decodeFrames(bytes, crc32c, name.generation).intactBytes - 1;
    if (last < 0) continue;
    const at = Math.max(0, last - backBytes);
    bytes[at] = (bytes[at] as number) ^ 0xff;
    writeFileSync(path, bytes, { flag: "r+" });
    return `byte ${at} of the ${last + 1} in ${relative(data, path)}`;
  }
  throw new Error("the journal is empty");
}

function drawFiles(prng: Prng, files: readonly string[]): readonly string[] {
  const filled = files.filter((file) => statSync(file).size > 0);
  return prng.shuffle(filled).slice(0, prng.between(1, FILES_MOST));
}

function flipBits(prng: Prng, path: string): number {
  const file = openSync(path, "r+");
  try {
    const { size } = fstatSync(file);
    const count = prng.between(1, BITS_MOST);
    for (let flipped = 0; flipped < count; flipped++) {
      const at = prng.below(size);
      const byte = Buffer.alloc(1);
      readSync(file, byte, 0, 1, at);
      byte[0] = (byte[0] as number) ^ (1 << prng.below(8));
      writeSync(file, byte, 0, 1, at);
    }
    return count;
  } finally {
    closeSync(file);
  }
}

export const STORAGE_FAULTS: readonly FaultKind[] = [
  damaged("data-wiped", (_, data) => {
    const count = filesBelow(data).length;
    emptyDirectory(data);
    return `${count} files are gone`;
  }),
  damaged("bits-flipped", ({ prng }, data) => {
    const files = drawFiles(prng, filesBelow(data));
    const told = files.map((file) => `${flipBits(prng, file)} of ${relative(data, file)}`);
    return `bits: ${told.join(", ")}`;
  }),
  damaged("tail-truncated", ({ prng }, data) => {
    const logs = filesBelow(data).filter((file) => /(\.log|\/values)$/.test(file));
    const told = drawFiles(prng, logs).map((file) => {
      const cut = Math.min(statSync(file).size, prng.between(...TAIL_BYTES));
      truncateSync(file, statSync(file).size - cut);
      return `${cut} bytes of ${relative(data, file)}`;
    });
    return told.join(", ");
  }),
  {
    name: "fsync-fails",
    group: "storage",
    obstacle: ({ noShim }) => noShim,
    inject: async (on) => {
      const { cluster, prng } = on;
      const target = someVictim(on);
      const shim = cluster.shim(target);
      const before = shim.get("syncsFailed");
      const holdMs = prng.between(500, 8_000);
      shim.set("syncFails", 1);
      return {
        targets: [target],
        detail: "every sync fails with EIO",
        holdMs,
        heal: async () => {
          shim.set("syncFails", 0);
          return `${shim.get("syncsFailed") - before} syncs failed`;
        },
      };
    },
  },
  {
    name: "fsync-slow",
    group: "storage",
    obstacle: ({ noShim }) => noShim,
    inject: async (on) =>
      slowSyncs(on, {
        targets: [someVictim(on)],
        delayMs: on.prng.pick([50, 200, 1_000, 5_000]),
        holdMs: on.prng.between(...HOLD_MS),
      }),
  },
  {
    name: "fsync-slow-all",
    group: "storage",
    onlySlows: true,
    obstacle: ({ noShim }) => noShim,
    inject: async (on) =>
      slowSyncs(on, {
        targets: on.cluster.ids,
        delayMs: on.prng.pick([300, 1_000, 3_000]),
        holdMs: on.prng.between(...ALL_SLOW_MS),
      }),
  },
  {
    name: "damaged-journal-outage",
    group: "storage",
    obstacle: ({ noMount }) => noMount,
    inject: async (on) => {
      const { cluster, prng, stage } = on;
      const target = fragileOf(on);
      await cluster.kill(cluster.ids);
      stage.damaged.add(target);
      const where = damageJournal(cluster.dataOf(target), prng.between(...JOURNAL_END_BYTES));
      // The damaged broker starts first or second, so that it is a candidate in the first election.
      const order = prng
        .shuffle(cluster.ids.filter((id) => id !== target))
        .toSpliced(prng.below(2), 0, target);
      const staggerMs = prng.between(...STAGGER_MS);
      return {
        targets: order,
        detail: `broker ${target} has ${where} inverted; starts are ${staggerMs} ms apart`,
        holdMs: prng.between(500, 3_000),
        heal: async () => {
          for (const id of order) {
            await cluster.start([id]);
            await sleep(staggerMs);
          }
          return undefined;
        },
      };
    },
  },
  {
    name: "power-loss",
    group: "storage",
    obstacle: ({ noMount, noShim }) => noShim ?? noMount,
    inject: async (on) => {
      const { cluster, prng } = on;
      // Mostly everywhere at once; sometimes one machine alone.
      const targets = prng.chance(3, 4) ? cluster.ids : [someBroker(on)];
      await cluster.kill(targets);
      const told = targets.map((id) => {
        const { bytes, cut } = losePower(cluster.dataOf(id), cluster.shim(id).syncedBytes());
        return `${bytes} bytes of ${cut} files of broker ${id}`;
      });
      return {
        targets,
        detail: `not synced were ${told.join(", ")}`,
        holdMs: prng.between(500, 3_000),
        heal: async () => {
          await cluster.start(targets);
          return undefined;
        },
      };
    },
  },
];

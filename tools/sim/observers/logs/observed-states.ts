/**
 * What brokers remember beside their logs, as it lies on their disks: high watermarks, log starts,
 * truncation intents and checkpoints of each replica, and the durable marks.
 */
import { text } from "../../../../src/core/base/bytes.ts";
import type { Offset } from "../../../../src/core/model/ids.ts";
import { decodeChecked } from "../../../../src/server/storage/directory/checked-value.ts";
import {
  type DurableMark,
  decodeMarks,
} from "../../../../src/server/storage/directory/durable-marks.ts";
import type { ReplicaHead } from "../../../../src/server/storage/directory/replica-states.ts";
import type { Checkpoint } from "../../../../src/server/storage/log/checkpoint.ts";
import { LOG_DIR } from "../../../../src/simulation/cluster/broker-settings.ts";
import { crc32c } from "../../../../src/simulation/world/sim-codecs.ts";
import type { SimNode } from "../../../../src/simulation/world/sim-node.ts";

const STATES_PATH = `${LOG_DIR}/broker`;
const MARKS_PATH = `${LOG_DIR}/marks`;

/** `restored`: a loss of power brought an older value back. */
export interface StateObserver {
  onSavedHighWatermark?(node: string, key: string, offset: Offset, restored: boolean): void;
  /** `before`: what it replaces on this disk. */
  onHead?(
    node: string,
    key: string,
    head: ReplicaHead,
    restored: boolean,
    before: ReplicaHead | undefined,
  ): void;
  /** How far the log cleaner has come. */
  onCleaned?(node: string, key: string, offset: Offset, restored: boolean): void;
  onCheckpoint?(node: string, key: string, checkpoint: Checkpoint, restored: boolean): void;
}

/** What lies on one machine, by the keys of partitions. */
interface Saved {
  readonly machine: SimNode;
  readonly highWatermarks: Map<string, Offset>;
  readonly heads: Map<string, ReplicaHead>;
}

export class ObservedStates {
  readonly observers: StateObserver[] = [];
  readonly #machines = new Map<string, Saved>();

  attach(machine: SimNode): void {
    const { disk, name } = machine;
    const saved: Saved = { machine, highWatermarks: new Map(), heads: new Map() };
    this.#machines.set(name, saved);
    const { onStoreChange, onStoreGone } = disk;
    disk.onStoreChange = (path, key, before, after) => {
      onStoreChange(path, key, before, after);
      if (path === STATES_PATH) this.#changed(saved, text(key), after);
    };
    disk.onStoreGone = (path) => {
      onStoreGone(path);
      if (path !== STATES_PATH) return;
      saved.highWatermarks.clear();
      saved.heads.clear();
    };
  }

  savedHighWatermark(node: string, key: string): Offset {
    return this.#machines.get(node)?.highWatermarks.get(key) ?? 0;
  }

  head(node: string, key: string): ReplicaHead | undefined {
    return this.#machines.get(node)?.heads.get(key);
  }

  /** By key; empty if there is no file, or it is damaged. */
  marks(node: string): ReadonlyMap<string, DurableMark> {
    const file = this.#machines.get(node)?.machine.disk.node(MARKS_PATH);
    if (file?.type !== "file") return new Map();
    return decodeMarks(file.content, crc32c) ?? new Map();
  }

  #changed(
    { machine, highWatermarks, heads }: Saved,
    path: string,
    after: Uint8Array | undefined,
  ): void {
    const [family, key, kind] = path.split("/");
    if (key === undefined || kind === undefined) return;
    const node = machine.name;
    const value = after === undefined ? undefined : decodeChecked(after, crc32c);
    const restored = machine.incarnation === undefined;
    if (family === "c") {
      if (value === undefined) return;
      for (const observer of this.observers) {
        observer.onCheckpoint?.(node, key, value as Checkpoint, restored);
      }
    } else if (kind === "hw") {
      if (value === undefined) {
        highWatermarks.delete(key);
        return;
      }
      highWatermarks.set(key, value as Offset);
      for (const observer of this.observers) {
        observer.onSavedHighWatermark?.(node, key, value as Offset, restored);
      }
    } else if (kind === "cleaned") {
      if (value === undefined) return;
      for (const observer of this.observers) {
        observer.onCleaned?.(node, key, value as Offset, restored);
      }
    } else if (kind === "head") {
      if (value === undefined) {
        heads.delete(key);
        return;
      }
      const replaced = heads.get(key);
      heads.set(key, value as ReplicaHead);
      for (const observer of this.observers) {
        observer.onHead?.(node, key, value as ReplicaHead, restored, replaced);
      }
    }
  }
}

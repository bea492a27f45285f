/** A journal file on the simulated disk: an append can fail, tear, or be readable but not synced. */
import { assert } from "../../../core/base/assert.ts";
import type { Prng } from "../../../core/base/prng.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { JournalFile } from "../../../ports/files.ts";
import type { Incarnation } from "../sim-node.ts";
import type { PlainFileNode } from "./disk-tree.ts";
import type { SimDisk } from "./sim-disk.ts";

export class SimJournalFile implements JournalFile {
  readonly #incarnation: Incarnation;
  readonly #disk: SimDisk;
  readonly #path: string;
  readonly #node: PlainFileNode;
  /** Grows by doubling. The node's content is a view of it. */
  #buffer = new Uint8Array(0);
  #state: "idle" | "writing" | "failed" | "closed" = "idle";

  constructor(incarnation: Incarnation, path: string, node: PlainFileNode) {
    this.#incarnation = incarnation;
    this.#disk = incarnation.node.disk;
    this.#path = path;
    this.#node = node;
  }

  async append(bytes: Uint8Array): Promise<void> {
    assert(this.#state === "idle", `${this.#path} is appended to while it is ${this.#state}`);
    if (!this.#incarnation.alive) return new Promise(() => {});
    const path = this.#path;
    const copy = bytes.slice();
    this.#state = "writing";
    try {
      await this.#disk.operation(this.#incarnation, {
        latency: "syncMs",
        label: "journal write",
        path,
        point: "sync",
        isLogWrite: true,
        apply: () => this.#apply(copy),
        applyHalf: (prng) => this.#put(prng.chance(1, 2) ? copy : this.#torn(copy, prng), false),
      });
      this.#state = "idle";
    } catch (error) {
      this.#state = "failed";
      throw error;
    }
  }

  close(): Promise<void> {
    assert(this.#state !== "writing", `${this.#path} is closed during a write`);
    this.#state = "closed";
    return this.#incarnation.promise(0, "disk", "journal close", () => {});
  }

  #apply(bytes: Uint8Array): void {
    const disk = this.#disk;
    disk.refuseIfFull(`write ${this.#path}`);
    // A fault for the partitions' logs also hits the journal, which is where their writes go.
    const take = (fault: "write-error" | "sync-error") =>
      disk.takeFault(fault, this.#path.replace("/journal/", "/logs/journal/"));
    if (take("write-error") !== undefined) {
      this.#put(this.#torn(bytes, disk.prng), false);
      throw new OttlaError("KAFKA_STORAGE_ERROR", `write ${this.#path}: input/output error`);
    }
    const failing = take("sync-error");
    if (failing !== undefined) {
      if (failing.visible ?? disk.prng.chance(1, 2)) this.#put(bytes, false);
      throw new OttlaError("KAFKA_STORAGE_ERROR", `${this.#path}: sync failed`);
    }
    this.#put(bytes, true);
  }

  #put(bytes: Uint8Array, isSynced: boolean): void {
    const node = this.#node;
    const { content } = node;
    const end = content.length + bytes.length;
    if (content.buffer !== this.#buffer.buffer || end > this.#buffer.length) {
      this.#buffer = new Uint8Array(2 * end);
      this.#buffer.set(content);
    }
    this.#buffer.set(bytes, content.length);
    node.content = this.#buffer.subarray(0, end);
    if (!isSynced) {
      // Only the next process reads these bytes: see `SimDisk.onAtRest`.
      node.syncedBytes ??= content.length;
      return;
    }
    if (this.#disk.lying) node.honestBytes ??= content.length;
    this.#disk.onJournalChange(this.#path, content.length);
  }

  /** A part of the bytes is not written: their end, or a stretch in the middle. */
  #torn(bytes: Uint8Array, prng: Prng): Uint8Array {
    const from = prng.below(bytes.length);
    if (prng.chance(1, 2)) return bytes.slice(0, from);
    const { content, stale } = this.#node;
    const end = from + prng.between(1, 512);
    return bytes.map((byte, at) =>
      at < from || at >= end ? byte : (stale?.[content.length + at] ?? 0),
    );
  }
}

/**
 * Makes a partition's objects match its log again: it replaces those that are lost, and those that hold
 * deleted records. A replacement has a new name, so earlier points keep the objects that they name.
 */

import type { StoredRemoteLog } from "../../../core/metadata/remote-logs.ts";
import type { Offset } from "../../../core/model/ids.ts";
import { LeaderEpochs } from "../../../core/replica/leader-epochs.ts";
import type { PartitionObjectKind } from "../../../core/tier/keys.ts";
import {
  type Manifest,
  type ObjectEntry,
  type Span,
  spanOfPage,
} from "../../../core/tier/manifest.ts";
import { holdsRecordsBelow } from "../../../core/tier/upload-rules.ts";
import type { LeaderReplica } from "../../replication/leader-replica.ts";
import type { NamedRange } from "../manifest-reader.ts";
import { unlessDamaged } from "../unless-damaged.ts";
import { type Inventory, takeInventory } from "./copy-inventory.ts";
import { hasErasedRecords, trimObject } from "./erased-records.ts";
import { type CopyResources, LogCopy } from "./log-copy.ts";
import type { PinnedLog } from "./pinned-log.ts";

export interface RepairOptions {
  readonly leader: LeaderReplica;
  readonly local: PinnedLog;
  readonly remote: StoredRemoteLog;
  readonly startOffset: Offset;
  /** Whether the objects are a copy of a log that is or was compacted. */
  readonly isCompacted: boolean;
  /** Whether the cleaner may have changed the log since it was compared with the objects. */
  readonly mayBeCleaned: boolean;
  readonly nameOf: (kind: PartitionObjectKind, offset: Offset) => string;
}

export interface Repair {
  /** Above the given start if retention has dropped objects in spite of a pin. */
  readonly startOffset: Offset;
  /** The offsets whose objects the committed manifest has lost. */
  readonly missing: readonly NamedRange[];
  /** A manifest to commit, or that the whole log must be copied again. Undefined if nothing can be done. */
  readonly next: Manifest | "new-copy" | undefined;
}

export class CopyRepair {
  readonly #shared: CopyResources;
  readonly #options: RepairOptions;
  /** By the name of the manifest, page or log object that they replace. */
  readonly #replacements = new Map<string, readonly ObjectEntry[]>();
  readonly #epochs = new LeaderEpochs();

  constructor(shared: CopyResources, options: RepairOptions) {
    this.#shared = shared;
    this.#options = options;
  }

  /** Call it once. A new manifest may need another repair. */
  async run(): Promise<Repair> {
    const { leader, remote } = this.#options;
    const inventory = await takeInventory(this.#shared.bucket(), leader.name, remote);
    const lost = [...(await this.#trimFirst(inventory)), ...inventory.lost];
    const [first] = inventory.objects;
    const storedStart = Math.min(
      first?.trimmedOffset ?? first?.baseOffset ?? remote.endOffset,
      lost[0]?.baseOffset ?? remote.endOffset,
    );
    const startOffset = Math.max(this.#options.startOffset, storedStart);
    return { startOffset, missing: lost, next: await this.#next(inventory, lost) };
  }

  async #next(inventory: Inventory, lost: readonly NamedRange[]): Promise<Repair["next"]> {
    const { isCompacted, leader, local, mayBeCleaned, startOffset } = this.#options;
    if (lost.length > 0) {
      const { partition, topic } = leader.name;
      const fields = { topic, partition, count: lost.length, first: lost[0]?.name };
      this.#shared.ports.logger.warn("objects of a partition are missing or damaged", fields);
      // A part of a cleaned log may lack the tombstones for the values in the older objects.
      if (isCompacted) return "new-copy";
    }
    for (const range of lost) await this.#uploadAgain(range, inventory);
    if (this.#replacements.size > 0) return await this.#replaced(inventory);
    if (!mayBeCleaned) return undefined;
    const comparing = hasErasedRecords(this.#shared, leader, local, inventory.objects, startOffset);
    return (await unlessDamaged(comparing)) === false ? undefined : "new-copy";
  }

  /** Returns the first object if it turns out to be damaged. */
  async #trimFirst({ lost, objects: [first] }: Inventory): Promise<NamedRange[]> {
    const { leader, nameOf, startOffset: start } = this.#options;
    if (first === undefined || lost.includes(first) || !holdsRecordsBelow(first, start)) return [];
    const options = { start, halves: true, nameOf: (offset: Offset) => nameOf("log", offset) };
    const trimmed = await unlessDamaged(trimObject(this.#shared, leader.name, first, options));
    if (trimmed === undefined) return [first];
    this.#replacements.set(first.name, trimmed);
    return [];
  }

  /** Does nothing unless the local log has all of the range that is not deleted. */
  async #uploadAgain(range: NamedRange, { objects }: Inventory): Promise<void> {
    const { leader, local, nameOf, startOffset } = this.#options;
    const from = Math.max(range.baseOffset, startOffset);
    if (from < Math.min(range.endOffset, local.logStartOffset)) return;
    const listed = objects.find(({ endOffset }) => endOffset === from);
    const previous = listed && (this.#replacements.get(listed.name)?.at(-1) ?? listed);
    const footer =
      previous && (await unlessDamaged(this.#shared.bucket().readFooter(leader.name, previous)));
    const copy = new LogCopy(this.#shared, {
      leader,
      read: local.read,
      from,
      producers: footer?.producers,
      continues: from > startOffset,
      epochs: this.#epochs,
      nameOf: (offset) => nameOf("log", offset),
      onCompacted: () => undefined,
    });
    this.#replacements.set(range.name, await copy.run(range.endOffset, () => true));
  }

  /** Stores the pages that change. */
  async #replaced({ manifest, pages: listed }: Inventory): Promise<Manifest> {
    const { leader, nameOf } = this.#options;
    const replacements = this.#replacements;
    if (manifest === undefined) {
      return { pages: [], objects: [...replacements.values()].flat(), epochs: this.#epochs.starts };
    }
    const replace = (objects: readonly ObjectEntry[]): ObjectEntry[] =>
      objects.flatMap((object) => replacements.get(object.name) ?? object);
    const pages: Span[] = [];
    for (const page of manifest.pages) {
      const before = listed.get(page.name) ?? [];
      const objects = replacements.get(page.name) ?? replace(before);
      if (![page, ...before].some(({ name }) => replacements.has(name))) pages.push(page);
      else if (objects[0] !== undefined) {
        const name = nameOf("page", objects[0].baseOffset);
        await this.#shared.bucket().writePage(leader.name, name, { objects });
        pages.push(spanOfPage(name, objects));
      }
    }
    return { ...manifest, pages, objects: replace(manifest.objects) };
  }
}

/** In-memory brokers with the log directories `/one` and `/two`, and one partition on all of them. */
import { expect } from "vitest";
import type { PartitionState } from "../../src/core/metadata/records.ts";
import { clientWriter } from "../../tools/sim/clients/client-writer.ts";
import { MemoryBrokers, type Settings } from "./memory-brokers.ts";
import { makeBatch } from "./storage.ts";

export const PARTITION = { topic: "orders", partition: 0 };

export class TwoDrives extends MemoryBrokers {
  /** Each record is one batch, so this is also the offset after the last acknowledged one. */
  acknowledgedCount = 0;
  readonly #ids: readonly number[];

  private constructor(ids: readonly number[], settings: Settings) {
    const voters = ids.map((id) => `${id}@node-${id}:9392`).join();
    super({ "log.dirs": "/one,/two", "controller.quorum.voters": voters, ...settings });
    this.#ids = ids;
  }

  /** Unless `settings` say otherwise, the replicas are in `/one` and the metadata log is elsewhere. */
  static async withRecords(ids: readonly number[], settings: Settings = {}): Promise<TwoDrives> {
    const cluster = new TwoDrives(ids, { "metadata.log.dir": "/metadata", ...settings });
    await cluster.run(ids);
    await cluster.autoCreate(1, PARTITION.topic);
    await cluster.inSync();
    await cluster.produce(20);
    return cluster;
  }

  state(seenBy = this.#ids.at(-1) as number): PartitionState | undefined {
    return [...this.broker(seenBy).image().topics.values()][0]?.partitions[0];
  }

  async inSync(): Promise<void> {
    const isWhole = (id: number): boolean => {
      const state = this.state(id);
      return state?.isr.length === this.#ids.length && !state.directories.includes("");
    };
    await this.until(() => this.#ids.every(isWhole));
  }

  async produce(count: number): Promise<void> {
    for (let done = 0; done < count; done++) {
      const leader = this.broker(this.state()?.leader ?? -1);
      const { bytes: batch } = makeBatch({ baseOffset: 0 });
      const one = {
        ...PARTITION,
        batch,
        acks: -1,
        timeoutMs: 5_000,
        writer: clientWriter(),
      } as const;
      const { baseOffset, error } = await this.world.settle(leader.produce(one));
      expect([error, baseOffset]).toEqual([undefined, this.acknowledgedCount++]);
    }
  }

  /** The size of the broker's replica by directory. */
  async sizesOn(id: number): Promise<Record<string, number>> {
    const directories = await this.world.settle(this.broker(id).describeLogDirectories());
    return Object.fromEntries(
      directories.flatMap(({ path, replicas }) => replicas.map((one) => [path, one.sizeBytes])),
    );
  }

  /** Fails every read and write below `path`. Returns a function that repairs the drive. */
  kill(id: number, path: string): () => void {
    const { disk } = this.machine(id).node;
    const faults = ["read-error", "write-error", "open-error", "remove-error"] as const;
    const repairs = faults.map((fault) =>
      disk.arm(fault, { path, times: Number.POSITIVE_INFINITY }),
    );
    return () => {
      for (const repair of repairs) repair();
    };
  }
}

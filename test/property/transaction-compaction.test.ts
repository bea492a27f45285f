// A leader and a lagging follower compact a log with transactions, each on its own schedule and
// through crashes. The model is the uncompacted log with the outcome of each transaction.
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Offset } from "../../src/core/model/ids.ts";
import {
  asNonTransactional,
  type Batch,
  isControl,
  isTransactional,
  lastOffset,
  placeBatch,
  readBatchHeader,
  withTransactional,
  writeBatchHeader,
} from "../../src/core/record/batch.ts";
import { restOfBatch } from "../../src/core/record/dense-batches.ts";
import { buildMarker, readMarker } from "../../src/core/record/markers.ts";
import { FollowersCleaned } from "../../src/core/replica/cleaned-offsets.ts";
import { ProducerStates } from "../../src/core/replica/producer-states.ts";
import type { PartitionLog } from "../../src/server/storage/log-api.ts";
import { crc32c } from "../../src/simulation/world/sim-codecs.ts";
import { createMemoryPorts } from "../../tools/support/memory-ports.ts";
import { BACKOFF_MS, CompactedReplica, differenceOf } from "../support/compacted-replica.ts";
import {
  type FoundRecord,
  keyedBatch,
  lastValues,
  readDense,
  recordsOf,
} from "../support/compaction.ts";

type Who = "leader" | "follower";
/** Producer 0 writes plain batches, 1 keeps its epoch, and 2 and 3 raise it with each marker. */
type Write =
  | { readonly producer: number; readonly keys: readonly number[] }
  | { readonly producer: number; readonly committed: boolean };
type Step =
  | { readonly do: "write"; readonly writes: readonly Write[] }
  | { readonly do: "fetch"; readonly count: number }
  | { readonly do: "sleep"; readonly ms: number }
  | { readonly do: "delete"; readonly percent: number }
  | { readonly do: "power loss" | "lose state"; readonly who: Who; readonly afterMs: number };

interface Producer {
  epoch: number;
  sequence: number;
  open: FoundRecord[];
}

class Replicas {
  readonly leader: CompactedReplica;
  readonly follower: CompactedReplica;
  readonly history: Batch[] = [];
  /** The records that a `read_committed` consumer may see, by offset. */
  readonly #committed = new Map<Offset, FoundRecord>();
  readonly #producers = new Map<number, Producer>();

  constructor(seed: number, segmentBytes: number) {
    const memory = createMemoryPorts({ seed });
    const { world, network } = memory;
    const other = createMemoryPorts({ seed, world, network, name: "node-2" });
    const deleteRetentionMs = 500;
    this.leader = new CompactedReplica(memory, { deleteRetentionMs, segmentBytes });
    this.follower = new CompactedReplica(other, {
      deleteRetentionMs,
      segmentBytes: segmentBytes + 300,
    });
  }

  static async run(
    seed: number,
    segmentBytes: number,
    work: (replicas: Replicas) => Promise<void>,
  ): Promise<void> {
    const replicas = new Replicas(seed, segmentBytes);
    const { leader, follower } = replicas;
    try {
      await leader.start();
      await follower.start();
      await work(replicas);
      expect([...leader.memory.fatals, ...follower.memory.fatals]).toEqual([]);
    } finally {
      leader.memory.dispose();
      follower.memory.dispose();
    }
  }

  async step(step: Step): Promise<void> {
    if (step.do === "write") await this.write(step.writes);
    else if (step.do === "fetch") await this.fetch(step.count);
    else if (step.do === "sleep") await this.sleep(step.ms);
    else if (step.do === "delete") {
      const offset = Math.floor((this.follower.log.logEndOffset * step.percent) / 100);
      for (const { log } of [this.leader, this.follower]) await log.raiseLogStart(offset);
    } else {
      const replica = this[step.who];
      await this.sleep(step.afterMs);
      if (step.do === "power loss") return replica.restart("power loss");
      const { logStartOffset } = replica.log;
      await replica.logs.close({ cleanShutdownEpoch: 1 });
      // The log start is part of the state, and nothing could restore it.
      if (logStartOffset === 0) replica.memory.node.disk.remove("/data/broker");
      await replica.restart("crash");
    }
  }

  sleep(ms: number): Promise<void> {
    return this.leader.memory.ports.timers.sleep(ms);
  }

  /** The follower is out of sync, so the leader commits alone. */
  async write(writes: readonly Write[]): Promise<void> {
    const { log } = this.leader;
    for (const write of writes) {
      const batch = this.#batchOf(write, log.logEndOffset);
      log.append([batch]);
      this.history.push(batch);
    }
    await log.flush();
    this.leader.commit(log.logEndOffset);
  }

  #batchOf(write: Write, baseOffset: Offset): Batch {
    const { producer: producerId } = write;
    const producer = this.#producers.get(producerId) ?? { epoch: 0, sequence: 0, open: [] };
    this.#producers.set(producerId, producer);
    if ("committed" in write) {
      const { committed } = write;
      this.#commit(producer.open.splice(0).filter(() => committed));
      if (producerId > 1) Object.assign(producer, { epoch: producer.epoch + 1, sequence: 0 });
      const marker = { producerId, producerEpoch: producer.epoch, committed, coordinatorEpoch: 3 };
      return placeBatch(buildMarker(marker, 1_000 + baseOffset, crc32c), {
        baseOffset,
        leaderEpoch: 0,
      });
    }
    const records = write.keys.map((key) => ({ key: `k${key}`, value: `at ${baseOffset}` }));
    if (producerId === 0) {
      const batch = keyedBatch(records, { baseOffset });
      this.#commit(recordsOf([batch]));
      return batch;
    }
    const { epoch: producerEpoch, sequence: baseSequence } = producer;
    const batch = keyedBatch(records, { baseOffset, producerId, producerEpoch, baseSequence });
    writeBatchHeader(batch.bytes, withTransactional(batch.header, true), crc32c);
    producer.sequence += records.length;
    producer.open.push(...recordsOf([batch]));
    return { bytes: batch.bytes, header: readBatchHeader(batch.bytes) };
  }

  #commit(records: readonly FoundRecord[]): void {
    for (const record of records) this.#committed.set(record.offset, record);
  }

  /** Copies up to `count` batches and exchanges the cleaned offsets, as the replication stream does. */
  async fetch(count = Number.POSITIVE_INFINITY): Promise<void> {
    const { log } = this.follower;
    const source = this.leader.log;
    for (let left = count; left > 0 && log.logEndOffset < source.logEndOffset; left--) {
      const from = log.logEndOffset;
      const [batch] = (await source.read(from, { maxBytes: 1, upTo: source.logEndOffset })) as [
        Batch,
      ];
      log.append([
        batch.header.baseOffset < from ? restOfBatch(batch.header, from, crc32c) : batch,
      ]);
    }
    await log.flush();
    this.follower.commit(log.logEndOffset);
    const cleaned = new FollowersCleaned(1, [1, 2], source.compaction);
    cleaned.onReport(2, log.compaction.cleanedOffset);
    log.compaction.othersCleanedOffset = cleaned.allCleanedOffset;
  }

  /** Writes enough to roll a segment, and waits for the cleaners. */
  async churn(withFollower: boolean): Promise<void> {
    await this.write(Array.from({ length: 30 }, () => ({ producer: 0, keys: [99] })));
    if (withFollower) await this.fetch();
    await this.sleep(3 * BACKOFF_MS);
  }

  async check(): Promise<void> {
    for (const { log } of [this.leader, this.follower]) {
      const visible = await readCommitted(log);
      for (const record of visible) expect(record).toEqual(this.#committed.get(record.offset));
      if (log.logEndOffset < this.leader.log.logEndOffset) continue;
      const stable = log.lastStableOffset(log.logEndOffset);
      const wanted = [...this.#committed.values()]
        .filter(({ offset }) => offset >= log.logStartOffset && offset < stable)
        .sort((left, right) => left.offset - right.offset);
      const isOpen = [...this.#producers.values()].some(({ open }) => open.length > 0);
      if (!isOpen) expect(stable).toBe(log.logEndOffset);
      // With an open transaction, a key's last value may lie above the last stable offset.
      if (!isOpen || log === this.leader.log)
        expect(lastValues(visible)).toEqual(lastValues(wanted));
    }
  }

  async stop(): Promise<void> {
    for (const { logs } of [this.leader, this.follower])
      await logs.close({ cleanShutdownEpoch: 1 });
  }
}

async function readCommitted(log: PartitionLog): Promise<FoundRecord[]> {
  const { aborted } = log;
  const stable = log.lastStableOffset(log.logEndOffset);
  const batches = (await readDense(log)).filter(({ header }) => lastOffset(header) < stable);
  const hidden = aborted.match(batches.map(({ header }) => header));
  const shown = batches.filter(({ header }) => !isControl(header) && !hidden.has(header));
  return recordsOf(shown).filter(({ offset }) => offset >= log.logStartOffset);
}

async function markersOf(log: PartitionLog): Promise<Offset[]> {
  const markers = (await readDense(log)).filter((batch) => readMarker(batch) !== undefined);
  return markers.map(({ header }) => header.baseOffset);
}

function producersOf(batches: readonly Batch[]): unknown {
  const producers = new ProducerStates();
  for (const batch of batches) producers.apply(batch);
  return producers.entries().sort((left, right) => left.producerId - right.producerId);
}

const keys = fc.array(fc.integer({ min: 0, max: 7 }), { minLength: 1, maxLength: 3 });
const write: fc.Arbitrary<Write> = fc.oneof(
  { weight: 3, arbitrary: fc.record({ producer: fc.integer({ min: 0, max: 3 }), keys }) },
  {
    weight: 2,
    arbitrary: fc.record({ producer: fc.integer({ min: 1, max: 3 }), committed: fc.boolean() }),
  },
);
const step: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 12,
    arbitrary: fc.record({
      do: fc.constant("write" as const),
      writes: fc.array(write, { minLength: 3, maxLength: 15 }),
    }),
  },
  {
    weight: 8,
    arbitrary: fc.record({
      do: fc.constant("fetch" as const),
      count: fc.integer({ min: 0, max: 25 }),
    }),
  },
  {
    weight: 10,
    arbitrary: fc.record({ do: fc.constant("sleep" as const), ms: fc.constantFrom(1_010, 3_000) }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      do: fc.constant("delete" as const),
      percent: fc.integer({ min: 0, max: 90 }),
    }),
  },
  {
    weight: 4,
    arbitrary: fc.record({
      do: fc.constantFrom("power loss" as const, "lose state" as const),
      who: fc.constantFrom<Who>("leader", "follower"),
      // A cleaning begins after the cleaner's backoff.
      afterMs: fc.integer({ min: BACKOFF_MS - 10, max: BACKOFF_MS + 30 }),
    }),
  },
);

test("replicas show the last committed values and no aborted record, whenever they clean", async () => {
  const seeds = fc.integer({ min: 1, max: 2 ** 30 });
  const steps = fc.array(step, { minLength: 10, maxLength: 40, size: "max" });
  await fc.assert(
    fc.asyncProperty(seeds, fc.constantFrom(400, 1_200), steps, (seed, segmentBytes, all) =>
      Replicas.run(seed, segmentBytes, async (replicas) => {
        const { leader, follower, history } = replicas;
        for (const one of all) {
          await replicas.step(one);
          await replicas.check();
        }
        await replicas.write(
          [1, 2, 3].map((producer) => ({ producer, committed: producer === 2 })),
        );
        await replicas.fetch();
        await replicas.check();
        await replicas.stop();
        expect(await differenceOf(leader, follower)).toBeUndefined();
        for (const replica of [leader, follower]) await replica.restart("crash");
        for (let round = 0; round < 3; round++) await replicas.churn(true);
        await replicas.check();
        for (const { log } of [leader, follower]) {
          // Only each producer's last marker is left.
          expect(await markersOf(log)).toHaveLength(3);
          const left = await readDense(log);
          expect(left.filter(({ header }) => isTransactional(header))).toHaveLength(3);
          if (log.logStartOffset === 0) expect(producersOf(left)).toEqual(producersOf(history));
        }
      }),
    ),
    { numRuns: Number(process.env["STORAGE_RUNS"] ?? 30) },
  );
});

test("a marker stays while a replica that is away has the aborted records", () =>
  Replicas.run(1, 400, async (replicas) => {
    const { leader, follower } = replicas;
    await replicas.write([
      { producer: 0, keys: [1] },
      { producer: 1, keys: [1] },
    ]);
    await replicas.fetch();
    await replicas.write([
      { producer: 1, committed: false },
      { producer: 1, keys: [2] },
      { producer: 1, committed: true },
    ]);
    for (let round = 0; round < 3; round++) await replicas.churn(false);
    expect(await markersOf(leader.log)).toEqual([2, 4]);
    await replicas.fetch();
    const values = await readCommitted(follower.log);
    expect(values.slice(0, 2).map(({ offset }) => offset)).toEqual([0, 3]);
    for (let round = 0; round < 2; round++) await replicas.churn(true);
    expect(await markersOf(leader.log)).toEqual([4]);
    expect(await markersOf(follower.log)).toEqual([4]);
  }));

test("an open transaction stops the cleaner", () =>
  Replicas.run(1, 400, async (replicas) => {
    await replicas.write([
      { producer: 0, keys: [1] },
      { producer: 2, keys: [1] },
    ]);
    await replicas.churn(false);
    expect(replicas.leader.log.compaction.cleanedOffset).toBe(0);
    await replicas.write([{ producer: 2, committed: true }]);
    await replicas.churn(false);
    const [first] = await readCommitted(replicas.leader.log);
    expect(first).toMatchObject({ key: "k1", offset: 1 });
  }));

test.each([
  {
    copy: (data: Batch, marker: Batch) => [asNonTransactional(data, crc32c), marker],
    message: "the record at offset 0 is aborted in one and committed in the other",
  },
  {
    copy: (data: Batch, marker: Batch) => [data, restOfBatch(marker.header, 1, crc32c)],
    message: "only one has the marker at offset 1, whose transaction is not compacted",
  },
])("comparing replicas finds that $message", ({ copy, message }) =>
  Replicas.run(1, 400, async (replicas) => {
    await replicas.write([
      { producer: 1, keys: [1] },
      { producer: 1, committed: false },
    ]);
    replicas.follower.log.append(copy(...(replicas.history as [Batch, Batch])));
    await replicas.stop();
    expect(await differenceOf(replicas.leader, replicas.follower)).toMatchObject({ message });
  }),
);

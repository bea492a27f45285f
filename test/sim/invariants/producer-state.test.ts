import { expect, test } from "vitest";
import { type Batch, readBatchHeader } from "../../../src/core/record/batch.ts";
import { DenseBatches } from "../../../src/core/record/dense-batches.ts";
import { crc32c } from "../../../src/simulation/world/sim-codecs.ts";
import {
  bytesOf,
  type Fixture,
  type MadeBatch,
  play,
  TOPIC,
} from "../../../tools/sim/invariants/fixture.ts";
import { producerState } from "../../../tools/sim/invariants/producers/i5-producer-state.ts";

const of = (id: number, epoch: number, base: number, sequence: number): MadeBatch => ({
  base,
  epoch: 0,
  producer: { id, epoch, sequence },
});

test("I5: remembered producers that are not those of the log", async () => {
  const script = (baseSequence: number, baseOffset: number) => async (fixture: Fixture) => {
    await fixture.batch(1, of(7, 0, 0, 0));
    await fixture.batch(1, of(7, 0, 1, 1));
    const last = { baseSequence, lastSequence: baseSequence, baseOffset, lastOffset: baseOffset };
    const producers = [{ producerId: 7, epoch: 0, batches: [{ ...last, timestamp: 0 }] }];
    await fixture.checkpoint(1, 2, { epochs: [], producers });
  };
  expect(await play(producerState, script(0, 0))).toMatch(/^I5/);
  expect(await play(producerState, script(1, 1))).toBeUndefined();
});

test("I5: of a compacted log that has begun later since, a producer's state may be older", async () => {
  const made = [0, 1, 2].map((base) => of(base === 2 ? 8 : 7, 0, base, base % 2));
  const script = (rememberedOf7: number) => async (fixture: Fixture) => {
    await fixture.cluster3();
    const policy = { key: "cleanup.policy", value: "compact" };
    await fixture.commit({ type: "config", resource: "topic", name: TOPIC, ...policy });
    for (const each of made) await fixture.batch(1, each);
    const [, removed, last] = made.map((each): Batch => {
      const bytes = bytesOf(each);
      return { bytes, header: readBatchHeader(bytes) };
    }) as [Batch, Batch, Batch];
    const dense = new DenseBatches({ crc32c, isReferenced: () => false });
    for (const batch of [dense.remove(removed.header), dense.keep(last), dense.finish()]) {
      if (batch !== undefined) await fixture.stored(2, batch.bytes, 1);
    }
    const remembered = (producerId: number, sequence: number, offset: number) => {
      const place = { baseOffset: offset, lastOffset: offset, timestamp: 0 };
      const batches = [{ baseSequence: sequence, lastSequence: sequence, ...place }];
      return { producerId, epoch: 0, batches };
    };
    const producers = [remembered(7, rememberedOf7, rememberedOf7), remembered(8, 0, 2)];
    await fixture.checkpoint(2, 3, { epochs: [], producers });
  };
  expect(await play(producerState, script(0))).toBeUndefined();
  expect(await play(producerState, script(1))).toBeUndefined();
  expect(await play(producerState, script(5))).toMatch(/^I5/);
});

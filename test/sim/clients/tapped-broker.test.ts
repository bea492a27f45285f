import { expect, test } from "vitest";
import type { ListenerApi } from "../../../src/server/access/broker-api.ts";
import { ExposedWatermarks, tappedBroker } from "../../../tools/sim/clients/tapped-broker.ts";
import { bytesOf, type Fixture, play, TOPIC } from "../../../tools/sim/invariants/fixture.ts";
import { PositionMap } from "../../../tools/sim/observers/position-map.ts";

const CRC_RANGE = [17, 21] as const;

test("I3: a batch with an earlier batch's CRC is a retry only if it also has its sequence", async () => {
  const script = (sequences: readonly number[]) => async (fixture: Fixture) => {
    await fixture.cluster3();
    let offset = 0;
    const api = { image: () => fixture.image, produce: async () => ({ baseOffset: offset++ }) };
    const broker = tappedBroker(api as unknown as ListenerApi, {
      cluster: fixture.cluster,
      incarnation: fixture.process(1),
      placed: new PositionMap(),
      shown: new ExposedWatermarks(),
    });
    for (const sequence of sequences) {
      const producer = { id: 7, epoch: 0, sequence };
      const batch = bytesOf({ base: 0, epoch: 0, producer }).fill(0, ...CRC_RANGE);
      await broker.produce({ topic: TOPIC, partition: 0, acks: -1, timeoutMs: 1_000, batch });
    }
  };
  expect(await play(() => ({}), script([0, 0]))).toMatch(/^I3/);
  expect(await play(() => ({}), script([0, 1]))).toBeUndefined();
});

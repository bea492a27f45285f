import { expect, test } from "vitest";
import type { ListenerApi } from "../../../src/server/access/broker-api.ts";
import { clientWriter } from "../../../tools/sim/clients/client-writer.ts";
import { ExposedWatermarks, tappedBroker } from "../../../tools/sim/clients/tapped-broker.ts";
import { bytesOf, type Fixture, play, TOPIC } from "../../../tools/sim/invariants/fixture.ts";
import { InvariantHooks } from "../../../tools/sim/observers/observation.ts";
import { PositionMap } from "../../../tools/sim/observers/position-map.ts";
import { LateTopics } from "../../../tools/sim/observers/requests/late-topics.ts";

const CRC_RANGE = [17, 21] as const;

test("I3: a batch with an earlier batch's CRC is a retry only if it also has its sequence", async () => {
  const script = (sequences: readonly number[]) => async (fixture: Fixture) => {
    await fixture.cluster3();
    let offset = 0;
    const api = { image: () => fixture.image, produce: async () => ({ baseOffset: offset++ }) };
    const broker = tappedBroker(api as unknown as ListenerApi, {
      cluster: fixture.cluster,
      incarnation: fixture.process(1),
      late: new LateTopics({ brokerId: 1, image: api.image }, "broker-1", new InvariantHooks()),
      placed: new PositionMap(),
      shown: new ExposedWatermarks(),
    });
    for (const sequence of sequences) {
      const producer = { id: 7, epoch: 0, sequence };
      const batch = bytesOf({ base: 0, epoch: 0, producer }).fill(0, ...CRC_RANGE);
      await broker.produce({
        topic: TOPIC,
        partition: 0,
        acks: -1,
        timeoutMs: 1_000,
        batch,
        writer: clientWriter(),
      });
    }
  };
  expect(await play(() => ({}), script([0, 0]))).toMatch(/^I3/);
  expect(await play(() => ({}), script([0, 1]))).toBeUndefined();
});

test("a batch that waited for newer metadata is acknowledged in the topic that has its name by then", async () => {
  const keys: string[] = [];
  await play(
    () => ({}),
    async (fixture) => {
      await fixture.cluster3();
      let image = fixture.image;
      const old = image.topics.get(image.topicIds.get(TOPIC) as string);
      const topics = new Map([["new", { ...old, id: "new" }]]);
      const recreated = { ...image, topics, topicIds: new Map([[TOPIC, "new"]]) } as typeof image;
      const produce = async () => {
        image = recreated;
        return { baseOffset: 0 };
      };
      const api = { brokerId: 2, image: () => image, produce } as unknown as ListenerApi;
      const emit = (_hook: string, { key }: { key: string }) => keys.push(key);
      const broker = tappedBroker(api, {
        cluster: { emit } as never,
        incarnation: fixture.process(2),
        late: new LateTopics(api, "broker-2", new InvariantHooks()),
        placed: new PositionMap(),
        shown: new ExposedWatermarks(),
      });
      const batch = bytesOf({ base: 0, epoch: 0 });
      await broker.produce({
        topic: TOPIC,
        partition: 0,
        acks: -1,
        timeoutMs: 1_000,
        batch,
        writer: clientWriter(),
      });
    },
  );
  expect(keys).toEqual(["new-0"]);
});

/** R21: if two producers shared an id, one's records would be dropped as the other's retries. */
import { utf8 } from "../../../../src/core/base/bytes.ts";
import { NONE } from "../../../../src/core/model/ids.ts";
import { BatchBuilder } from "../../../../src/core/record/records.ts";
import { crc32c } from "../../../../src/simulation/world/sim-codecs.ts";
import { clientWriter } from "../../clients/client-writer.ts";
import { startSite } from "../../mirrors/sites.ts";
import { scenario, TOPIC } from "../script/script.ts";
import { IDS_COUNT } from "../script/scripted-clients.ts";
import { settle } from "../script/scripted-transactions.ts";

const ROUNDS_COUNT = 3;

export const producerIdBlocks = scenario(
  "producer-id-blocks",
  "brokers give out producer ids across restarts and changes of the controller: none is given twice",
  {},
  async (script) => {
    const ids: number[] = [];
    const take = async (brokerId: number): Promise<void> => {
      const called = script.clients.call(brokerId, "init producer id", (api) =>
        api.initProducerId(),
      );
      await script.until("there is a producer id", () => called.settled);
      if (called.value !== undefined) ids.push(called.value.producerId);
    };
    for (let round = 0; round < ROUNDS_COUNT; round++) {
      for (const id of [1, 2, 3]) await take(id);
      await script.until("there is a controller", () => script.controller !== NONE);
      const dies = script.controller;
      script.kill(dies);
      for (const id of [1, 2, 3]) if (id !== dies) await take(id);
      script.start(dies);
      await script.untilAtRest();
    }
    script.expect("ids were given", ids.length > 3 * ROUNDS_COUNT, `${ids.length};`);
    script.expectEqual("none twice", new Set(ids).size, ids.length);
  },
);

export const producerOfAnotherCluster = scenario(
  "producer-of-another-cluster",
  "producers outlive their cluster, and write to a new one; none is taken for one of its own",
  {},
  async (script) => {
    const old = await startSite(script.world, "old", { brokersCount: 1, votersCount: 1 });
    // Both clusters have then given out the same number of ids.
    const identities = Array.from({ length: IDS_COUNT }, () =>
      old.broker(1).running!.api.initProducerId(),
    );
    const given = await settle(script, "there are producer ids", Promise.all(identities));
    const producer = { ...given.at(-1)!, sequence: 0 };
    await script.deliver(script.send("of the old cluster", { producer }));
    await script.produce("of the new cluster");
    script.expectEqual("the log", await script.everything(), [
      "of the old cluster",
      "of the new cluster",
    ]);
  },
);

export const transactionOfAnotherCluster = scenario(
  "transaction-of-another-cluster",
  "a transactional producer writes to a cluster that has had no transaction; it soon learns that it is unknown",
  {},
  async (script) => {
    const write = async (): Promise<string | undefined> => {
      const builder = new BatchBuilder(256);
      builder.append({ timestamp: 0, key: null, value: utf8("old"), headers: [] });
      const identity = { producerId: 7, producerEpoch: 0, baseSequence: 0, transactional: true };
      const writing = script.broker(script.leader).running!.api.produce({
        topic: TOPIC,
        partition: 0,
        batch: builder.seal({ codec: "none", crc32c, ...identity }),
        acks: -1,
        timeoutMs: 2_000,
        transaction: { transactionalId: "t", version: 2 },
        writer: clientWriter(),
      });
      return (await settle(script, "the write is answered", writing)).error?.code;
    };
    await write();
    await script.wait(2_000);
    script.expectEqual("the retry's error", await write(), "INVALID_PRODUCER_ID_MAPPING");
  },
);

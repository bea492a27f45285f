/** R21: if two producers shared an id, one's records would be dropped as the other's retries. */
import { NONE } from "../../../../src/core/model/ids.ts";
import { scenario } from "../script/script.ts";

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

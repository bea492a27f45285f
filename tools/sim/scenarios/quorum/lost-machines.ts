/** Three machines run brokers 1 and 4, 2 and 5, and 3 and 6. Only the first machine survives. */
import type { Scenario } from "../scenario.ts";
import { Disaster } from "../tiering/disaster.ts";

const REPLICAS = { here: [5, 6, 1], beside: [6, 5, 4], mixed: [2, 6, 4] };

export const lostMachines: Scenario = {
  name: "recover-from-lost-machines",
  title: "after a recovery with --lost, one machine takes writes, and the lost brokers can return",
  run: () =>
    Disaster.play({ brokers: 6, voters: 3 }, async (it) => {
      const topics = Object.keys(REPLICAS);
      const writeAndRead = async (): Promise<void> => {
        for (const topic of topics) await it.write(topic, 3);
        for (const topic of topics) await it.expectLedger(topic);
      };
      for (const [topic, replicas] of Object.entries(REPLICAS))
        await it.create(topic, { "min.insync.replicas": "2" }, replicas);
      await writeAndRead();
      it.kill(1, 4, 2, 5);
      it.lose(3, 6);
      await it.recover(0, [5, 6]);
      await it.start(4);
      await writeAndRead();

      await it.start(2, 5, 3, 6);
      await it.world.runFor(5_000);
      it.expect("moves", await it.admin((admin) => admin.listPartitionReassignments()), []);
      it.lose(1, 4);
      await writeAndRead();
    }),
};

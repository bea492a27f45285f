/** Clients whose first request to a broker is late, or reaches a broker that has gone. */
import { Admin, Consumer, Producer, QueueConsumer } from "../../../../src/client/index.ts";
import { processOn } from "../../backups/restored-cluster.ts";
import type { Scenario } from "../scenario.ts";
import { scenario, TOPIC } from "../script/script.ts";
import { settle } from "../script/scripted-transactions.ts";

const distantWorker = scenario(
  "distant-worker",
  "a worker's round trip outlasts the coordinator's confirmation of the leader; it gets its jobs",
  {},
  async (script) => {
    const { node, options } = processOn(script.cluster, "worker");
    const links = [...script.cluster.brokers.values()].flatMap(({ node: broker }) => [
      [node.name, broker.name] as const,
      [broker.name, node.name] as const,
    ]);
    script.cluster.network.setQuality(links, { minMs: 600, meanMs: 0 });
    const group = { groupId: "g", topics: [TOPIC], autoOffsetReset: "earliest" } as const;
    const queue = new QueueConsumer({ ...options, ...group, connectTimeoutMs: 30_000 });
    let doneCount = 0;
    void queue.run({ eachMessage: () => void doneCount++ });
    await script.wait(25_000);
    await script.produce("job");
    await script.until("the job has run", () => doneCount === 1);
  },
);

const lookupAtStoppedLeader = scenario(
  "lookup-at-stopped-leader",
  "a consumer asks a leader that has stopped for its first offset; it finds the new leader",
  {},
  async (script) => {
    const { options, ports } = processOn(script.cluster, "reader");
    const assignment = [
      [1, 2, 3],
      [2, 3, 1],
    ];
    await settle(
      script,
      "there is a topic",
      new Admin(options).createTopics([{ name: "two", assignment }]),
    );
    const consumer = new Consumer(options);
    const [first, second] = [0, 1].map(
      (partition) => ({ topic: "two", partition, offset: "beginning" }) as const,
    );
    await settle(script, "it knows the leaders", consumer.assign([first!]));
    await script.wait(1_000);
    await script.stop(2);
    // Records keep the other leader's stream from looking stalled, which would refresh the metadata.
    const producer = new Producer(options);
    ports.timers.every(100, () => void producer.send({ topic: "two", partition: 0, value: "" }));
    await script.wait(1_000);
    let isAssigned = false;
    void consumer.assign([first!, second!]).then(() => {
      isAssigned = true;
    });
    await script.until("it has the offset", () => isAssigned);
  },
);

export const DISTANT_CLIENT_SCENARIOS: readonly Scenario[] = [distantWorker, lookupAtStoppedLeader];

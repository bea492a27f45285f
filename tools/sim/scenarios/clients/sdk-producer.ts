/** The SDK's retries write each record once and in send order, across leader changes. */
import { Producer } from "../../../../src/client/producer/producer.ts";
import { bootstrapServers } from "../../../../src/simulation/cluster/broker-settings.ts";
import { SimTransport } from "../../../../src/simulation/transport/sim-transport.ts";
import { SimNode } from "../../../../src/simulation/world/sim-node.ts";
import { createIncarnation } from "../../../../src/simulation/world/sim-ports.ts";
import { DEDICATED_CONTROLLER, type Script, scenario, TOPIC } from "../script/script.ts";

const [A, B, C] = [2, 3, 4];
const CLIENT = "client";

export const sdkProducer = scenario(
  "sdk-producer",
  "a producer has five batches under way as one leader dies, and as the answers of the next are lost",
  DEDICATED_CONTROLLER,
  async (script) => {
    const producer = producerOf(script);
    const sent: string[] = [];
    const failed: string[] = [];
    const burst = async (count: number): Promise<void> => {
      for (let one = 0; one < count; one++) {
        const value = `sdk ${sent.length}`;
        sent.push(value);
        producer.send({ topic: TOPIC, value }).then(
          () => script.clients.acknowledged.push(value),
          (thrown: unknown) => failed.push(`${value}: ${String(thrown)}`),
        );
        // Batches of one record and of several.
        if (one % 5 !== 0) await script.wait(2);
      }
    };
    await burst(15);
    script.kill(A);
    await burst(15);
    await script.untilLeader(B);
    await burst(5);
    const { network } = script.cluster;
    network.setLink(script.cluster.nodeOf(B), CLIENT, "hold");
    await burst(15);
    await script.wait(50);
    // What B has answered never arrives.
    script.losePower(B);
    script.start(A);
    await script.untilLeader(C);
    await burst(10);
    const settled = (): boolean =>
      script.clients.acknowledged.length + failed.length >= sent.length;
    await script.until("everything has its outcome", settled, 60_000);
    script.expectEqual("nothing failed", failed, []);
    script.start(B);
    await script.untilAtRest();
    script.expectEqual("each once, in order", await script.everything(), sent);
    // A wrong sequence costs a record only by chance; it always costs the producer its identity.
    const batches = script.log(script.leader)?.batches ?? [];
    const identities = new Set(batches.map((each) => `${each.producerId}/${each.producerEpoch}`));
    script.expectEqual("all under one identity", identities.size, 1);
  },
);

function producerOf(script: Script): Producer<string, string> {
  const { world, cluster } = script;
  const node = new SimNode({ world, name: CLIENT, prng: world.prng.fork(CLIENT) });
  cluster.network.attach(node);
  const { clock, codecs, random, timers, network } = createIncarnation(node, cluster.network).ports;
  const transport = new SimTransport({ clock, network, timers });
  return new Producer({
    bootstrapServers: bootstrapServers(cluster.shape),
    environment: { clock, timers, random, codecs, transport },
    acks: "all",
    enableIdempotence: true,
    maxInFlightRequests: 5,
    lingerMs: 0,
    batchSize: 1_024,
  });
}

// Uses each entry point that needs more than the SDK, and prints the result or the error of each.
import { randomUUID } from "node:crypto";
import { Admin, Consumer, Producer } from "ottla";
import { simulate } from "ottla/simulation";
import { codecs, Streams, Topology, topic } from "ottla/streams";
import { startCluster } from "ottla/testing";

async function streams() {
  const bootstrapServers = process.env.OTTLA_BOOTSTRAP_SERVERS;
  const id = randomUUID();
  const [words, counts] = [`words-${id}`, `counts-${id}`];
  const admin = new Admin({ bootstrapServers });
  await admin.createTopics([words, counts].map((name) => ({ name, partitions: 1 })));
  const producer = new Producer({ bootstrapServers });
  await producer.send({ topic: words, key: "a", value: "0" });
  const types = { key: codecs.string, value: codecs.json() };
  const topology = new Topology();
  topology.stream(topic(words, types)).count("seen").toStream().to(topic(counts, types));
  const app = new Streams(topology, { bootstrapServers, applicationId: id, stateDir: id });
  const consumer = new Consumer({ bootstrapServers, groupId: counts });
  await consumer.subscribe({ topics: [counts] });
  const first = async () => {
    for await (const { key, value } of consumer) return `${key}=${value}`;
  };
  try {
    return await Promise.race([first(), app.run()]);
  } finally {
    await Promise.all([app, admin, producer, consumer].map((each) => each.close()));
  }
}

async function testing() {
  // The certificates come from a process of their own.
  const cluster = await startCluster({ brokers: 1, secure: true, topics: ["orders"] });
  await cluster.stop();
  return "started";
}

async function simulation() {
  const results = await simulate({ seeds: 1, checkDeterminism: false }, (sim) => sim.runFor(50));
  return `${results.length} seed`;
}

for (const part of [streams, testing, simulation]) {
  console.log(`${part.name}: ${await part().catch((error) => `${error.code}: ${error.message}`)}`);
}

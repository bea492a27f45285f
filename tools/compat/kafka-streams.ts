/** Runs examples/kafka-streams. Each word's counts must be exactly 1, 2, 3 and so on. */
import { Producer } from "../../src/client/index.ts";
import { runWithKills, wrongCounts } from "./exactly-once.ts";
import { examplePath, installJars, JAVA, JAVAC } from "./jars.ts";
import { run } from "./programs.ts";
import { check, type Suite, type SuiteContext } from "./suite.ts";

const EXAMPLE = "kafka-streams";
const INTERNAL_TOPICS = ["word-count-words-repartition", "word-count-counts-changelog"];

const wordsOf = (line: number): readonly string[] => ["all", `a${line % 7}`, `b${line % 11}`];

async function countWords(context: SuiteContext, jars: string): Promise<readonly string[]> {
  const { admin, bootstrapServers, directory, kafkaServers } = context;
  await run([...JAVAC, "-cp", jars, "-d", directory, examplePath(EXAMPLE, "WordCount.java")]);
  await admin.createTopics(
    ["lines", "word-counts"].map((name) => ({ name, partitions: 3, replicationFactor: 3 })),
  );
  await using producer = new Producer({ bootstrapServers });
  const { inputs, records } = await runWithKills(context, {
    // RocksDB unpacks its library into the temporary directory, and a killed JVM leaves it there.
    command: [...JAVA, `-Djava.io.tmpdir=${directory}`, "-cp", `${jars}:${directory}`, "WordCount"],
    options: { directory, environment: { BOOTSTRAP_SERVERS: kafkaServers } },
    output: "word-counts",
    outputsPerInput: wordsOf(0).length,
    feed: (line) =>
      producer.send({ topic: "lines", key: String(line), value: wordsOf(line).join(" ") }),
  });

  const words = Array.from({ length: inputs }, (_, line) => wordsOf(line)).flat();
  const problems = wrongCounts(records, words);
  const topics = (await admin.listTopics()).map(({ name }) => name);
  const missing = INTERNAL_TOPICS.filter((name) => !topics.includes(name));
  return [...problems, ...missing.map((name) => `the topic ${name} does not exist`)];
}

export const kafkaStreams: Suite = {
  name: "Kafka Streams",
  install: async (context) => {
    const jars = await installJars(EXAMPLE, context.cacheDirectory);
    const name = "Kafka Streams: counts exactly once while brokers and the application are killed";
    return () => check(context, name, () => countWords(context, jars));
  },
};

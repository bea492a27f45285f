/** Runs an application under steady input while each broker, and then the application, is killed. */
import { Consumer, deserializers, Producer } from "../../src/client/index.ts";
import { eventually } from "../support/eventually.ts";
import { LongRun, type ProgramOptions } from "./programs.ts";
import { difference, type SuiteContext } from "./suite.ts";

const FEED_PERIOD_MS = 20;
const WITHIN_MS = 90_000;
const END = "end of the check";

export interface OutputRecord {
  readonly key: string | null;
  readonly value: string | null;
}

export interface Application {
  readonly command: readonly string[];
  readonly options: ProgramOptions;
  /** The topic that it writes, which must exist. */
  readonly output: string;
  /** How many output records each input yields. */
  readonly outputsPerInput: number;
  /** Only the application is killed. */
  readonly sparesBrokers?: boolean;
  /** Called once, after the first start. */
  configure?(): Promise<void>;
  /** Writes the input with this index. */
  feed(index: number): Promise<unknown>;
}

/** Returns the number of inputs and all committed output, which is in order within a partition. */
export async function runWithKills(
  context: SuiteContext,
  application: Application,
): Promise<{ readonly inputs: number; readonly records: readonly OutputRecord[] }> {
  const { bootstrapServers, brokerIds, cluster, judge, say } = context;
  const { command, options, output: topic, outputsPerInput } = application;
  const partitions = (await judge.leaders(topic)).map((_, partition) => ({ topic, partition }));
  const records: OutputRecord[] = [];
  const errors: unknown[] = [];
  const fail = (thrown: unknown): void => void errors.push(thrown);
  const until = (what: string, condition: () => boolean): Promise<void> =>
    eventually(
      what,
      () => {
        if (errors.length > 0) throw errors[0];
        return condition();
      },
      WITHIN_MS,
    );

  await using consumer = new Consumer({
    bootstrapServers,
    isolationLevel: "read_committed",
    keyDeserializer: deserializers.string,
    valueDeserializer: deserializers.string,
  });
  await consumer.assign(partitions.map((each) => ({ ...each, offset: "beginning" as const })));
  let ends = 0;
  void (async () => {
    for await (const { key, value } of consumer) {
      if (value === END) ends++;
      else records.push({ key, value });
    }
  })().catch(fail);

  let inputs = 0;
  const feeder = setInterval(() => application.feed(inputs++).catch(fail), FEED_PERIOD_MS);
  /** By default it waits for the next input too, which proves progress after a kill. */
  const catchUp = async (when: string, count = inputs + 1): Promise<void> => {
    const target = count * outputsPerInput;
    await until(`${target} records are committed ${when}`, () => records.length >= target);
    say(`${records.length} records committed ${when}`);
  };
  const start = (): LongRun => new LongRun(command, () => undefined, options);
  let program = start();
  try {
    await application.configure?.();
    await catchUp("after the start");
    // Killing each broker in turn hits every leader and both coordinators.
    for (const id of application.sparesBrokers ? [] : brokerIds) {
      await cluster.killBroker(id);
      try {
        await catchUp(`without broker ${id}`);
      } finally {
        await cluster.startBroker(id);
      }
      await allReplicasInSync(context);
    }
    await program.kill();
    program = start();
    await catchUp("after kill -9 of the application");
    clearInterval(feeder);
    await catchUp("in all", inputs);
    await program.stop();
    // Reading up to a last record in each partition shows duplicates that came late.
    await using producer = new Producer({ bootstrapServers });
    await Promise.all(partitions.map((each) => producer.send({ ...each, value: END })));
    await until("the output is read to its end", () => ends === partitions.length);
    return { inputs, records };
  } catch (thrown) {
    throw new Error(`${thrown} (${records.length} records read). Its log ends:\n${program.stderr}`);
  } finally {
    clearInterval(feeder);
    await program.kill();
  }
}

/** The counts of each word must be exactly 1, 2, 3 and so on, up to its number in `words`. */
export function wrongCounts(
  records: readonly OutputRecord[],
  words: readonly string[],
): readonly string[] {
  return [...new Set([...words, ...records.map(({ key }) => key)])].flatMap((word) =>
    difference(
      `the counts of "${word}"`,
      records.filter(({ key }) => key === word).map(({ value }) => String(value)),
      words.filter((each) => each === word).map((_, index) => String(index + 1)),
    ),
  );
}

export function allReplicasInSync({ admin }: SuiteContext): Promise<void> {
  return eventually("every replica is in sync", async () =>
    (await admin.listTopics()).every(({ partitions }) =>
      partitions.every(({ isr, replicas }) => isr.length === replicas.length),
    ),
  );
}

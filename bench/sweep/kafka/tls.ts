/**
 * The CPU of the client and the brokers with TLS, a login and ACLs. The baseline is the same load in
 * plain text, plus what bare Node TLS adds for those bytes on each connection that they cross.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { Admin, Consumer, Producer } from "../../../src/client/index.ts";
import type { Cluster } from "../../../src/testing/index.ts";
import { KafkaLink } from "../../peers/readers/kafka-link.ts";
import type { Figure } from "../../report.ts";
import { produceFrame } from "../../workloads/overload/clients.ts";
import { compare } from "../compare.ts";
import type { Sweep } from "../sweep.ts";
import { bareTlsMicros } from "./bare-tls.ts";
import {
  builderOf,
  microsPerCall,
  type Operation,
  orders,
  seal,
  TARGET,
  withClient,
} from "./load.ts";

/** One partition with three replicas, whose first batch is `LARGE`. */
interface Target {
  readonly cluster: Cluster;
  readonly topic: string;
  readonly openLink: () => Promise<KafkaLink>;
  readonly stack: AsyncDisposableStack;
}

interface Load {
  readonly recordsCount: number;
  /** A write crosses the client's connection, and one to each follower. */
  readonly hopsCount: number;
  readonly open: (target: Target, recordsCount: number) => Promise<Operation>;
}

const SAMPLE_MS = 1_000;
/** About 750 KB. */
const LARGE = 3_000;
const LOADS: Readonly<Record<string, Load>> = {
  "Kafka write of 1 record": { recordsCount: 1, hopsCount: 3, open: kafkaWrite },
  "Kafka write of 750 KB": { recordsCount: LARGE, hopsCount: 3, open: kafkaWrite },
  "Kafka fetch of 750 KB": { recordsCount: LARGE, hopsCount: 1, open: kafkaFetch },
  "SDK write of 1 record": { recordsCount: 1, hopsCount: 3, open: sdkWrite },
  "SDK write of 750 KB": { recordsCount: LARGE, hopsCount: 3, open: sdkWrite },
  "SDK read of 750 KB": { recordsCount: LARGE, hopsCount: 1, open: sdkRead },
};

export async function tlsCosts(secure: Cluster, plain: Cluster, sweep: Sweep): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const [name, { hopsCount, open, recordsCount }] of Object.entries(LOADS)) {
    await using stack = new AsyncDisposableStack();
    const costOn = async (cluster: Cluster): Promise<() => Promise<number>> => {
      const operation = await open(await targetOn(cluster, stack), recordsCount);
      return () => microsPerCall(withClient(cluster), SAMPLE_MS * sweep.scale, [operation]);
    };
    const [secureCost, plainCost] = [await costOn(secure), await costOn(plain)];
    const { sizeBytes } = builderOf(orders(recordsCount));
    const baseline = async (): Promise<number> =>
      (await plainCost()) + hopsCount * (await bareTlsMicros(secure.security, sizeBytes));
    const compared = await compare({
      title: `client and broker CPU per ${name}`,
      unit: "µs",
      target: TARGET,
      runs: sweep.runs,
      ours: ["TLS", secureCost],
      theirs: ["plain text + bare TLS", baseline],
    });
    figures.push(...compared);
  }
  return figures;
}

async function targetOn(cluster: Cluster, stack: AsyncDisposableStack): Promise<Target> {
  const topic = crypto.randomUUID();
  const admin = stack.use(new Admin(cluster.clientOptions));
  await admin.createTopics([{ name: topic, partitions: 1 }]);
  stack.defer(async () => void (await admin.deleteTopics([topic])));
  const [described] = await admin.describeTopics([topic]);
  const leader = described?.partitions[0]?.leader as number;
  const address = cluster.kafkaBootstrapServers[cluster.brokerIds.indexOf(leader)] as string;
  const login = cluster.clientOptions.tls && {
    ...cluster.security.auth,
    ca: readFileSync(cluster.security.caFile, "utf8"),
  };
  const openLink = async () =>
    stack.adopt(await KafkaLink.open(address, login), (link) => link.close());
  const target = { cluster, topic, openLink, stack };
  await (await kafkaWrite(target, LARGE))();
  return target;
}

async function kafkaWrite({ openLink, topic }: Target, recordsCount: number): Promise<Operation> {
  const link = await openLink();
  const frame = produceFrame(topic, 0, seal(builderOf(orders(recordsCount))));
  return () => link.produce(frame);
}

async function kafkaFetch({ openLink, topic }: Target): Promise<Operation> {
  const link = await openLink();
  return async () => assert.equal(await link.fetch(topic, new Map([[0, 0]])), LARGE);
}

async function sdkWrite(
  { cluster, stack, topic }: Target,
  recordsCount: number,
): Promise<Operation> {
  const producer = stack.use(new Producer({ ...cluster.clientOptions, lingerMs: 0 }));
  const records = orders(recordsCount);
  return () => producer.sendBatch(topic, records);
}

async function sdkRead({ cluster, stack, topic }: Target): Promise<Operation> {
  const consumer = stack.use(new Consumer(cluster.clientOptions));
  await consumer.assign([{ topic, partition: 0 }]);
  const batches = consumer.batches();
  stack.defer(async () => void (await batches.return?.()));
  return async () => {
    for (let left = LARGE; left > 0;) left -= (await batches.next()).value.messages.length;
    consumer.seek({ topic, partition: 0, offset: 0 });
  };
}

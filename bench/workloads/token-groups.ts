/**
 * The write rate with 200 groups in the token, against none, under 10,000 ACLs. Small requests make the
 * cost of a check visible. The two tokens take short turns on one broker, so both see the same machine.
 */
import { randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import kafkajs from "kafkajs";
import { Admin, type NewAcl, Producer } from "../../src/client/index.ts";
import { compareText } from "../../src/core/base/text.ts";
import { startTokenCluster, type TokenCluster } from "../../tools/support/token-cluster.ts";
import type { Figure } from "../report.ts";

const TOPIC = "shop.orders";
const VALUE = "x".repeat(100);
const GROUPS_COUNT = 200;
const ACLS_COUNT = 10_000;
const SENDERS_COUNT = 16;
const TURN_MS = 200;
const ROUNDS_COUNT = 50;

interface Writer extends AsyncDisposable {
  send(): Promise<unknown>;
}

export async function tokenGroups(runs: number, scale: number): Promise<Figure[]> {
  await using tokens = await startTokenCluster(1);
  await using admin = new Admin(tokens.cluster.clientOptions);
  const groups = Array.from({ length: GROUPS_COUNT }, () => randomUUID()).sort(compareText);
  await admin.createTopics([{ name: TOPIC, partitions: 1 }]);
  await admin.createAcls(aclsOf(groups));
  const roundsCount = Math.ceil(ROUNDS_COUNT * scale);
  const figures: Figure[] = [];
  for (const [client, open] of Object.entries({ SDK: sdkWriter, kafkajs: kafkaWriter })) {
    await using plain = await open(tokens, await tokens.token([], { sub: "bob" }));
    await using member = await open(tokens, await tokens.token(groups));
    // Warms up the JIT.
    await compare(plain, member, Math.ceil(roundsCount / 4));
    const rates: Rates[] = [];
    for (let run = 0; run < runs; run++) rates.push(await compare(plain, member, roundsCount));
    const add = (name: string, unit: string, of: (each: Rates) => number) =>
      figures.push({ name: `${client}: ${name}`, unit, values: rates.map(of) });
    add("no groups", "records/s", ([none]) => none);
    add(`${GROUPS_COUNT} groups`, "records/s", ([, many]) => many);
    add(`${GROUPS_COUNT} groups / none`, "x", ([none, many]) => many / none);
  }
  return figures;
}

/** Every group has ACLs, and only the last one may write to the topic. */
function aclsOf(groups: readonly string[]): NewAcl[] {
  const write = (principal: string, resourceName: string): NewAcl => ({
    principal,
    resourceName,
    resourceType: "topic",
    patternType: "prefixed",
    operation: "write",
  });
  const others = Array.from({ length: ACLS_COUNT - 2 }, (_, at) =>
    write(`Group:${groups[at % groups.length]}`, `team-${at}.`),
  );
  return [...others, write("User:bob", "shop."), write(`Group:${groups.at(-1)}`, "shop.")];
}

type Rates = [first: number, second: number];

async function compare(first: Writer, second: Writer, roundsCount: number): Promise<Rates> {
  const rates: Rates = [0, 0];
  for (let round = 0; round < roundsCount; round++) {
    for (const side of round % 2 === 0 ? ([0, 1] as const) : ([1, 0] as const)) {
      rates[side] += (await rateOf(side === 0 ? first : second)) / roundsCount;
    }
  }
  return rates;
}

async function rateOf(writer: Writer): Promise<number> {
  const startedMs = performance.now();
  let count = 0;
  const send = async (): Promise<void> => {
    for (; performance.now() < startedMs + TURN_MS; count++) await writer.send();
  };
  await Promise.all(Array.from({ length: SENDERS_COUNT }, send));
  return (count * 1_000) / (performance.now() - startedMs);
}

async function sdkWriter({ cluster }: TokenCluster, token: string): Promise<Writer> {
  const producer = new Producer({ ...cluster.clientOptions, auth: { token }, lingerMs: 0 });
  return {
    send: () => producer.send({ topic: TOPIC, value: VALUE }),
    [Symbol.asyncDispose]: () => producer.close(),
  };
}

async function kafkaWriter({ cluster }: TokenCluster, value: string): Promise<Writer> {
  const producer = new kafkajs.Kafka({
    brokers: [...cluster.kafkaBootstrapServers],
    ssl: { ca: readFileSync(cluster.security.caFile) },
    sasl: { mechanism: "oauthbearer", oauthBearerProvider: async () => ({ value }) },
    logLevel: kafkajs.logLevel.NOTHING,
  }).producer();
  await producer.connect();
  return {
    send: () => producer.send({ topic: TOPIC, messages: [{ value: VALUE }] }),
    [Symbol.asyncDispose]: () => producer.disconnect(),
  };
}

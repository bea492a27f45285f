/** Runs examples/nestjs in a copy, with the packages of its lock file. */
import { cpSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "../support/eventually.ts";
import { allReplicasInSync } from "./exactly-once.ts";
import { examplePath } from "./jars.ts";
import { LongRun, run } from "./programs.ts";
import { check, difference, type Suite, type SuiteContext } from "./suite.ts";

const TOPICS = ["orders.price", "orders.price.reply", "orders.placed"];
const ORDERS_PER_ROUND = 10;
const REQUEST_MS = 60_000;

async function placeOrders(context: SuiteContext, directory: string): Promise<readonly string[]> {
  const { admin, brokerIds, cluster, judge, kafkaServers, say } = context;
  await run(["npm", "run", "build"], { directory });
  await admin.createTopics(TOPICS.map((name) => ({ name, partitions: 3, replicationFactor: 3 })));
  for (const topic of TOPICS) await judge.leaders(topic, 3);
  // Delivery is at least once, so a line may repeat after a kill.
  const billed = new Set<string>();
  let url: string | undefined;
  const onLine = (line: string): void => {
    if (line.startsWith("billed ")) billed.add(line);
    url ??= /^listening on (.+)/.exec(line)?.[1];
  };
  const environment = { BOOTSTRAP_SERVERS: kafkaServers, PORT: "0" };
  const app = new LongRun([process.execPath, "dist/main.js"], onLine, { directory, environment });
  const expected: string[] = [];
  async function round(when: string): Promise<void> {
    for (let index = 0; index < ORDERS_PER_ROUND; index++) {
      const order = { customer: "alice", quantity: expected.length + 1 };
      const response = await fetch(`${url}/orders`, {
        method: "POST",
        headers: { "content-type": "application/json" },
        body: JSON.stringify(order),
        signal: AbortSignal.timeout(REQUEST_MS),
      });
      const answer = await response.text();
      if (answer !== JSON.stringify({ ...order, totalCents: order.quantity * 450 })) {
        throw new Error(`order ${order.quantity} ${when} got ${answer}`);
      }
      expected.push(`billed alice for ${order.quantity}`);
    }
    await eventually(`every order is billed ${when}`, () => billed.size >= expected.length);
    say(`${expected.length} orders billed ${when}`);
  }
  try {
    await eventually("the application listens", () => url !== undefined);
    await round("after the start");
    for (const id of brokerIds) {
      await cluster.killBroker(id);
      try {
        await round(`without broker ${id}`);
      } finally {
        await cluster.startBroker(id);
      }
      await allReplicasInSync(context);
    }
    return difference("billed orders", [...billed], expected);
  } catch (thrown) {
    throw new Error(`${thrown}. Its log ends:\n${app.stderr}`);
  } finally {
    await app.stop();
  }
}

export const nestjs: Suite = {
  name: "NestJS",
  onRequest: true,
  install: async (context) => {
    const directory = join(context.directory, "nestjs");
    const filter = (path: string): boolean => !/nestjs.(?:node_modules|dist)$/.test(path);
    cpSync(examplePath("nestjs", "."), directory, { recursive: true, filter });
    const flags = ["--ignore-scripts", "--no-audit", "--no-fund", "--prefer-offline"];
    await run(["npm", "ci", ...flags], { directory });
    const name = "NestJS: answers requests and handles events in order while brokers are killed";
    return () => check(context, name, () => placeOrders(context, directory));
  },
};

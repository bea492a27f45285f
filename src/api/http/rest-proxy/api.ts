/** The stateless part of Confluent's REST Proxy v2, at the root of the listener. */

import type { TopicImage } from "../../../core/metadata/image.ts";
import { isDefaultLetterTopic } from "../../../core/model/dead-letters.ts";
import { isInternalTopic } from "../../../core/model/internal-topics.ts";
import type { Gateway } from "../../services/gateway/gateway.ts";
import { noSuchPartition } from "../../services/gateway/no-such-partition.ts";
import { HttpError, shown } from "../errors.ts";
import type { Exchange } from "../exchange.ts";
import { V2_TYPE } from "./errors.ts";
import { produce } from "./produce.ts";
import { integer, read } from "./read.ts";

interface Call {
  readonly exchange: Exchange;
  readonly gateway: Gateway;
  /** "" or 0 if the path has none. */
  readonly topic: string;
  readonly partition: number;
}

/** Each returns the JSON of its response, or undefined if it has sent the response. */
export const ROUTES: Readonly<Record<string, (call: Call) => unknown>> = {
  "GET /brokers": ({ exchange }) => ({
    brokers: exchange.broker
      .liveBrokers()
      .map(({ id }) => id)
      .sort((left, right) => left - right),
  }),
  "GET /topics": ({ exchange }) => {
    const { topics } = exchange.broker.image();
    return [...topics.values()]
      .map(({ name }) => name)
      .filter((name) => !isInternalTopic(name) && !isDefaultLetterTopic(name))
      .sort((left, right) => (left < right ? -1 : 1));
  },
  "GET /topics/{topic}": async (call) => {
    const topic = await topicOf(call);
    return { name: topic.name, configs: await configsOf(call), partitions: partitionsOf(topic) };
  },
  "GET /topics/{topic}/partitions": async (call) => partitionsOf(await topicOf(call)),
  "GET /topics/{topic}/partitions/{partition}": async (call) => {
    const partitions = partitionsOf(await topicOf(call));
    const found = partitions[call.partition];
    if (found === undefined) throw noSuchPartition(call.topic, call.partition, partitions.length);
    return found;
  },
  "GET /topics/{topic}/partitions/{partition}/records": ({ exchange, gateway, partition, topic }) =>
    read(exchange, gateway, topic, partition),
  "POST /topics/{topic}": ({ exchange, gateway, topic }) => produce(exchange, gateway, topic),
  "POST /topics/{topic}/partitions/{partition}": ({ exchange, gateway, partition, topic }) =>
    produce(exchange, gateway, topic, partition),
};

export async function serve(exchange: Exchange): Promise<void> {
  const segments = exchange.path.replace(/\/$/, "").split("/");
  const [, first, topic = "", , partition = "0"] = segments;
  if (first === "consumers") {
    exchange.route = "/consumers";
    const message =
      "consumer instances are not supported; follow a topic with GET /api/v1/topics/{topic}/records and Accept: text/event-stream, read from /topics/{topic}/partitions/{partition}/records?offset=0, or join a group with the gRPC method Records/Subscribe";
    throw new HttpError(501, "INVALID_REQUEST", message);
  }
  const template = segments
    .map((text, index) => (index === 2 ? "{topic}" : index === 4 ? "{partition}" : text))
    .join("/");
  const route = `${exchange.method === "HEAD" ? "GET" : exchange.method} ${template}`;
  const handle = ROUTES[route];
  if (handle === undefined) throw noRoute(exchange, template);
  exchange.route = route;
  const gateway = await exchange.context.gateway();
  // A valid topic name has no character that a client would escape.
  const call = { exchange, gateway, topic, partition: integer("partition", partition) };
  const result = await handle(call);
  if (result === undefined) return;
  const wantsPlain = exchange.accepts("application/json") && !exchange.accepts(V2_TYPE);
  const headers = { "content-type": wantsPlain ? "application/json" : V2_TYPE };
  await exchange.send(200, headers, `${JSON.stringify(result)}\n`);
}

function noRoute({ method, path, response }: Exchange, template: string): HttpError {
  const allowed = ["GET", "POST"].filter((each) => `${each} ${template}` in ROUTES).join(", ");
  if (allowed === "") {
    const message = `the path ${shown(path)} does not exist; the routes are ${Object.keys(ROUTES).join(", ")}`;
    return new HttpError(404, "INVALID_REQUEST", message);
  }
  response.setHeader("allow", allowed);
  return new HttpError(405, "INVALID_REQUEST", `the method is ${method}; expected ${allowed}`);
}

function topicOf({ exchange, gateway, topic }: Call): Promise<TopicImage> {
  return gateway.topic(exchange.caller, topic);
}

async function configsOf({ exchange, gateway, topic }: Call): Promise<unknown> {
  const [described] = await gateway.withLocalAdmin(exchange.caller, (admin) =>
    admin.describeConfigs([{ type: "topic", name: topic }]),
  );
  return Object.fromEntries(described?.entries.map(({ key, value }) => [key, value]) ?? []);
}

function partitionsOf({ partitions }: TopicImage) {
  return partitions.map(({ isr, leader, replicas }, partition) => ({
    partition,
    leader,
    replicas: replicas.map((broker) => ({
      broker,
      leader: broker === leader,
      in_sync: isr.includes(broker),
    })),
  }));
}

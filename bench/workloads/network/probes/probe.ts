/**
 * The probe of `../vanished-host.ts` on Node: `probe.js CLIENT SERVERS TOPIC GROUPS [KEY=VALUE]...`
 * CLIENT is `sdk`, `kafkajs`, or `kafkajs-closing`, which closes sockets as docs/networks.md shows.
 */
import { connect, type Socket } from "node:net";
import kafkajs, { type ISocketFactory, type RequestTimeoutEvent } from "kafkajs";
import { Consumer, Producer } from "../../../../src/client/index.ts";
import { wait } from "../../../peers/programs.ts";

const PERIOD_MS = 500;

const [client, list = "", topic = "", groups = "", ...pairs] = process.argv.slice(2);
const servers = list.split(",");
const settings: Readonly<Record<string, number>> = Object.fromEntries(
  pairs.map((pair) => pair.split("=")).map(([key, value]) => [key, Number(value)]),
);

type Send = () => Promise<unknown>;

async function startSdk(groupId: string, onRead: () => void): Promise<Send> {
  const producer = new Producer({ bootstrapServers: servers });
  const consumer = new Consumer({ bootstrapServers: servers, groupId, autoOffsetReset: "latest" });
  await consumer.subscribe({ topics: [topic] });
  void consumer.run({ eachBatch: onRead, onError: console.error });
  return () => producer.send({ topic, value: "probe" });
}

/** The client, the producer and the consumer each take the settings that they know. */
async function startKafkaJs(groupId: string, onRead: () => void): Promise<Send> {
  const sockets = new Map<Socket, string>();
  const socketFactory: ISocketFactory = ({ host, port, onConnect }) => {
    const socket = connect({ host, port }, onConnect);
    sockets.set(socket, `${host}:${port}`);
    return socket.setKeepAlive(true, 60_000).on("close", () => sockets.delete(socket));
  };
  const closeSockets = ({ payload }: RequestTimeoutEvent): void => {
    for (const [socket, broker] of sockets) {
      if (broker === payload.broker) socket.destroy(new Error("a request timed out"));
    }
  };
  const kafka = new kafkajs.Kafka({
    brokers: servers,
    logLevel: kafkajs.logLevel.NOTHING,
    ...settings,
    ...(client === "kafkajs-closing" && { socketFactory }),
  });
  const producer = kafka.producer(settings);
  const consumer = kafka.consumer({ groupId, ...settings });
  producer.on(producer.events.REQUEST_TIMEOUT, closeSockets);
  consumer.on(consumer.events.REQUEST_TIMEOUT, closeSockets);
  await Promise.all([producer.connect(), consumer.connect()]);
  await consumer.subscribe({ topics: [topic] });
  await consumer.run({ eachBatch: async () => onRead() });
  return () => producer.send({ topic, messages: [{ value: "probe" }] });
}

await Promise.all(
  groups.split(",").map(async (group) => {
    const start = client === "sdk" ? startSdk : startKafkaJs;
    const onRead = (): void => console.log(`consumer ${group}`);
    // kafkajs has a second to connect, which is too little while all probes start.
    const retry = (): Promise<Send> => start(group, onRead);
    const send = await start(group, onRead).catch(retry).catch(retry);
    for (; ; await wait(PERIOD_MS)) {
      await send().then(() => console.log(`producer ${group}`), console.error);
    }
  }),
);

/** KafkaJS, or @platformatic/kafka from DIRECTORY, with each login: `node logins.mjs [DIRECTORY]`. See logins.ts. */
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { text } from "node:stream/consumers";

const [, , directory] = process.argv;
const require = createRequire(directory ? join(directory, "package.json") : import.meta.url);
const asked = JSON.parse(await text(process.stdin));
const { username, password, token } = asked;

function tlsOf(mechanism) {
  const ca = readFileSync(asked.caFile);
  if (mechanism !== "SSL") return { ca };
  return { ca, cert: readFileSync(asked.certFile), key: readFileSync(asked.keyFile) };
}

async function withKafkaJs({ mechanism, servers, value }, topic) {
  const { Kafka, logLevel } = require("kafkajs");
  const oauthBearerProvider = async () => ({ value: token });
  const sasl = { mechanism: mechanism.toLowerCase(), username, password, oauthBearerProvider };
  const producer = new Kafka({
    brokers: servers.split(","),
    ssl: tlsOf(mechanism),
    ...(mechanism === "SSL" ? {} : { sasl }),
    connectionTimeout: 10_000,
    logLevel: logLevel.NOTHING,
  }).producer();
  await producer.connect();
  await producer.send({ topic, messages: [{ value }] }).finally(() => producer.disconnect());
}

async function withPlatformatic({ mechanism, servers, value }, topic) {
  const { Producer, stringSerializers } = require("@platformatic/kafka");
  const secret = mechanism === "OAUTHBEARER" ? { token } : { username, password };
  const producer = new Producer({
    clientId: "compat",
    bootstrapBrokers: servers.split(","),
    tls: tlsOf(mechanism),
    ...(mechanism === "SSL" ? {} : { sasl: { mechanism, ...secret } }),
    serializers: stringSerializers,
  });
  await producer.send({ messages: [{ topic, value }] }).finally(() => producer.close());
}

function describe(error) {
  return [error.apiId ?? error.message, ...(error.errors ?? []).map(describe)].join(": ");
}

for (const login of asked.logins) {
  for (const topic of asked.topics) {
    const sent = (directory ? withPlatformatic : withKafkaJs)(login, topic);
    process.stdout.write(`${await sent.then(() => "ok", describe)}\n`);
  }
}

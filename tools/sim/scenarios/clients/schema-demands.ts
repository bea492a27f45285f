/** A topic that demands its schema, with each broker's own copy of a registry whose leader is another broker. */
import { ForwardedCalls } from "../../../../src/api/grpc/forwarded-calls.ts";
import { Registry } from "../../../../src/api/services/registry/registry.ts";
import type { BrokerId } from "../../../../src/core/model/ids.ts";
import type { PeerNetwork } from "../../../../src/ports/peer-network.ts";
import { runJob } from "../../../../src/schema/run-job.ts";
import { SchemaWorker } from "../../../../src/schema/worker.ts";
import type { Broker } from "../../../../src/server/broker/broker.ts";
import { anonymousCaller } from "../../../../src/server/operations/caller.ts";
import {
  SCHEMAS_TOPIC,
  SCHEMAS_TOPIC_CONFIGS,
} from "../../../../src/server/operations/schema-log.ts";
import { startProductionBroker } from "../../../../src/simulation/cluster/production-broker.ts";
import type { StartBroker } from "../../../../src/simulation/cluster/running-broker.ts";
import type { Scenario } from "../scenario.ts";
import { type Script, scenario, TOPIC } from "../script/script.ts";

const [A, B, REGISTRY] = [2, 3, 4];
const CALLER = anonymousCaller("PLAINTEXT", "::1");
/** That of the latest broker with the id `REGISTRY`. Scenarios run one at a time. */
let writer: Registry | undefined;

/** Adds what a broker's process adds: the registry, and the channel on which other brokers read it. */
const startBroker: StartBroker = async (given, config) => {
  let calls: ForwardedCalls | undefined;
  const network: PeerNetwork = {
    open: (to, channel) => given.network.open(to, channel),
    listen: (address, handlers) =>
      given.network.listen(address, {
        ...handlers,
        gateway: (stream) => (calls === undefined ? stream.close() : calls.accept(stream)),
      }),
  };
  const ports = { ...given, network };
  const running = await startProductionBroker(ports, config);
  const broker = running.api as Broker;
  const registry = new Registry({
    broker,
    ports,
    log: broker.schemaLog,
    worker: new SchemaWorker(ports.timers, {}, { run: async (job) => runJob(job), close() {} }),
    interBrokerListenerName: config.interBrokerListenerName,
  });
  calls = new ForwardedCalls({ broker, ports, config, registry: registry.answer.bind(registry) });
  broker.schemaDemands.loadRegistry = async () => registry.copy;
  if (config.nodeId === REGISTRY) writer = registry;
  return running;
};

const SHAPE = {
  brokers: 4,
  voters: 1,
  replicas: [A, B],
  minIsr: 1,
  configs: { "confluent.value.schema.validation": "true" },
  startBroker,
} as const;

async function settled<Value>(
  script: Script,
  to: BrokerId,
  label: string,
  run: Parameters<typeof script.clients.call<Value>>[2],
): Promise<Value> {
  const called = script.clients.call(to, label, run);
  await script.until(label, () => called.settled);
  script.expect(label, called.value !== undefined, String(called.error));
  return called.value as Value;
}

async function createRegistry(script: Script): Promise<void> {
  const topic = {
    name: SCHEMAS_TOPIC,
    partitionsCount: -1,
    replicationFactor: -1,
    assignment: [[REGISTRY]],
    configs: SCHEMAS_TOPIC_CONFIGS,
  };
  await settled(script, REGISTRY, "create the registry", (api) =>
    api.controller("create-topics", { topics: [topic], validateOnly: false }, 5_000),
  );
  await script.untilAtRest();
}

/** Adds the next version, and so the next id, to the topic's subject. */
async function register(script: Script, type: "int" | "long"): Promise<void> {
  const submission = { subject: `${TOPIC}-value`, type: "AVRO", schema: `"${type}"` } as const;
  await settled(script, REGISTRY, `register ${type}`, () =>
    (writer as Registry)
      .open({ caller: CALLER, operation: "write", subject: submission.subject })
      .change({ kind: "register", submission: { references: [], ...submission } }),
  );
}

function framed(id: number, text: string): string {
  return `\0\0\0\0${String.fromCharCode(id)}${text}`;
}

const newSchema = scenario(
  "demanded-schema-is-new",
  "a schema that was registered a moment ago passes, and no later batch overtakes the one that waits for it",
  SHAPE,
  async (script) => {
    const producer = script.clients.producer();
    const write = (id: number, text: string) =>
      script.send(framed(id, text), { producer, caller: CALLER });
    await createRegistry(script);
    await register(script, "int");
    script.expectEqual("the first write", await script.answer(write(1, "a")), "acknowledged");
    await register(script, "long");
    const [waiting, known] = [write(2, "b"), write(1, "c")];
    script.expectEqual("the new schema", await script.answer(waiting), "acknowledged");
    script.expectEqual("the next batch", await script.answer(known), "acknowledged");
    script.expectEqual("their offsets", [waiting.offset, known.offset], [1, 2]);
    for (const value of [framed(3, "d"), "{oops"]) {
      const refused = script.send(value, { caller: CALLER });
      script.expectEqual("without the schema", await script.answer(refused), "INVALID_RECORD");
    }
    script.expectEqual("the log", script.logEnd(A), 3);
  },
);

const outage = scenario(
  "demanded-schema-in-an-outage",
  "without the registry, known schemas and retries pass, and any other schema gets a retriable error",
  SHAPE,
  async (script) => {
    const write = (id: number, text: string) => script.send(framed(id, text), { caller: CALLER });
    await createRegistry(script);
    await register(script, "int");
    const first = write(1, "a");
    script.expectEqual("the first write", await script.answer(first), "acknowledged");
    script.cut([A, B], [REGISTRY]);
    await register(script, "long");
    const [fresh, unknown] = [write(2, "b"), write(9, "c")];
    script.expectEqual("a new schema", await script.answer(fresh), "LEADER_NOT_AVAILABLE");
    script.expectEqual("an unknown one", await script.answer(unknown), "LEADER_NOT_AVAILABLE");
    script.expectEqual("a known one", await script.answer(write(1, "d")), "acknowledged");
    script.kill(A);
    await script.untilLeader(B);
    first.outcome = "waiting";
    script.clients.dispatch(first, { to: B });
    script.expectEqual(
      "a retry on a leader without a copy",
      await script.answer(first),
      "acknowledged",
    );
    script.join([A, B], [REGISTRY]);
    await script.deliver(fresh);
    script.clients.dispatch(unknown, { to: B });
    script.expectEqual("the unknown one at last", await script.answer(unknown), "INVALID_RECORD");
    script.start(A);
  },
);

export const SCHEMA_DEMAND_SCENARIOS: readonly Scenario[] = [newSchema, outage];

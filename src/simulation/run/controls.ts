/** The `sim` that a test function gets. */
import { Consumer } from "../../client/consumer/consumer.ts";
import type { RawRecord } from "../../client/consumer/core/messages.ts";
import { integer, string } from "../../client/shapes.ts";
import type { PartitionImage } from "../../core/metadata/image.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { SimBroker } from "../cluster/sim-cluster.ts";
import type { Nemesis } from "../faults/nemesis.ts";
import {
  checkFunction,
  duration,
  parseHealOptions,
  parseKillOptions,
  parseUntilOptions,
} from "../options.ts";
import { seconds } from "../report/timeline.ts";
import type { Simulation } from "../types.ts";
import { heal } from "./heal.ts";
import type { Machine } from "./machine.ts";
import { processStarter } from "./process-controls.ts";
import type { Stage } from "./stage.ts";
import { callerIn, waitUntil } from "./waits.ts";

const CONDITION_CHARACTERS = 120;

export function createControls(
  stage: Stage,
  machines: Map<string, Machine>,
  nemesis: Nemesis,
): Simulation {
  const { cluster, timeline } = stage;
  const brokerOf = (id: number): SimBroker =>
    cluster.broker(integer(1, cluster.brokers.length)(id, "broker"));
  const isRunning = (id: number): boolean => brokerOf(id).node.incarnation !== undefined;
  const brokerThatIs = (state: "running" | "stopped", id: number): SimBroker => {
    if (isRunning(id) === (state === "running")) return brokerOf(id);
    throw new OttlaError("INVALID_REQUEST", `broker ${id} is not ${state}`);
  };
  const hit = (broker: SimBroker, text: string): SimBroker => {
    timeline.addFault(broker.node.name, text);
    return broker;
  };
  let responsesToLose = 0;
  stage.onStep.add(({ loseResponse }) => {
    if (loseResponse === undefined || responsesToLose === 0) return;
    responsesToLose--;
    loseResponse((who, text) => timeline.addFault(who, text));
  });

  return {
    seed: stage.world.seed,
    brokerIds: cluster.brokers.map(({ id }) => id),
    get clientOptions() {
      return callerIn(stage).clientOptions;
    },
    process: processStarter(stage, machines),
    async runFor(ms) {
      await callerIn(stage).ports.timers.sleep(duration(ms, "ms"));
    },
    async skip(ms) {
      const caller = callerIn(stage);
      caller.log(`skips ${seconds(duration(ms, "ms"))}`);
      stage.skip(ms);
      await caller.ports.timers.sleep(ms + 1);
    },
    async until(condition, options) {
      checkFunction("condition", condition);
      const source = String(condition).replace(/\s+/g, " ").slice(0, CONDITION_CHARACTERS);
      await waitUntil(
        stage,
        condition,
        `until(${source}) is still false`,
        parseUntilOptions(options).timeoutMs,
      );
    },
    async heal(options) {
      responsesToLose = 0;
      await heal(stage, machines, nemesis, parseHealOptions(options));
    },
    records: (topic) => readRecords(stage, topic),
    log: (text) => callerIn(stage).log(string(text, "text")),
    leaderOf(topic, partition = 0) {
      const partitions = partitionsOf(stage, topic);
      const index = integer(0, partitions.length - 1)(partition, "partition");
      return (partitions[index] as PartitionImage).leader;
    },
    isRunning,
    async killBroker(id, options) {
      const { powerLoss } = parseKillOptions(options);
      const broker = hit(brokerThatIs("running", id), powerLoss ? "loses power" : "is killed");
      cluster.kill(broker, powerLoss ? "power loss" : "crash");
    },
    async stopBroker(id) {
      stage.stopBroker(hit(brokerThatIs("running", id), "shuts down"));
      await waitUntil(stage, () => !isRunning(id), `broker ${id} still runs`);
    },
    async startBroker(id) {
      const broker = brokerThatIs("stopped", id);
      stage.startBroker(broker);
      await waitUntil(stage, () => cluster.isReady(broker), `broker ${id} is not ready`);
    },
    freezeBroker: (id) => cluster.pause(hit(brokerThatIs("running", id), "freezes")),
    thawBroker: (id) => stage.thaw(brokerThatIs("running", id).node),
    wipeBroker: async (id) => cluster.wipe(hit(brokerThatIs("stopped", id), "loses its disk")),
    isolate: (id) => stage.isolate(hit(brokerOf(id), "is cut off").node),
    loseNextResponse() {
      responsesToLose++;
    },
  };
}

function partitionsOf(stage: Stage, topic: string): readonly PartitionImage[] {
  const image = stage.image();
  if (image === undefined) throw new OttlaError("BROKER_NOT_AVAILABLE", "no broker is running");
  const found = image.topics.get(image.topicIds.get(string(topic, "topic")) ?? "");
  if (found !== undefined) return found.partitions;
  throw new OttlaError("UNKNOWN_TOPIC_OR_PARTITION", `topic ${topic} does not exist`, {
    field: "topic",
  });
}

async function readRecords(stage: Stage, topic: string): Promise<RawRecord[]> {
  const consumer = new Consumer(callerIn(stage).clientOptions);
  const records: RawRecord[] = [];
  try {
    const partitions = partitionsOf(stage, topic).map((_, partition) => ({ topic, partition }));
    const ends = await consumer.endOffsets(partitions);
    await consumer.assign(partitions);
    const read = async (): Promise<void> => {
      for await (const record of consumer) records.push(record);
    };
    // A transaction's marker moves the position and delivers no record.
    const isAtEnd = (): boolean => ends.every((end) => (consumer.position(end) ?? 0) >= end.offset);
    await Promise.race([read(), waitUntil(stage, isAtEnd, `topic ${topic} is not readable`)]);
  } finally {
    await consumer.close();
  }
  return records.sort(
    (left, right) => left.partition - right.partition || left.offset - right.offset,
  );
}

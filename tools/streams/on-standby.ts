/** Runs a case on two simulated sites. Twice, the primary's site is lost at a random moment. */
import assert from "node:assert/strict";
import { Admin, Consumer, Producer } from "../../src/client/index.ts";
import { bootstrapServers } from "../../src/simulation/cluster/broker-settings.ts";
import { simEnvironment } from "../../src/simulation/transport/sim-environment.ts";
import type { SimNode } from "../../src/simulation/world/sim-node.ts";
import { createIncarnation } from "../../src/simulation/world/sim-ports.ts";
import { World } from "../../src/simulation/world/world.ts";
import * as library from "../../src/streams/index.ts";
import { processOn } from "../sim/backups/restored-cluster.ts";
import type { Cluster } from "../sim/cluster/cluster.ts";
import { linksBetween } from "../sim/faults/stage.ts";
import { mirrorCommands } from "../sim/mirrors/commands.ts";
import { demoteTopics, failOver, rewindTopics } from "../sim/mirrors/operator.ts";
import { formSite, mirrorProcess, startSite } from "../sim/mirrors/sites.ts";
import { batchResults } from "./batch.ts";
import { type Case, GLOBAL_ROWS, type Input, scheduleOf } from "./case.ts";
import { differenceOf } from "./compare.ts";
import { applicationOf, GLOBAL_TOPIC, RESULTS_TOPIC, type Result, recordOf } from "./topology.ts";

const STEP_MS = 120_000;
const PROPERTIES = new Map([
  ["group.initial.rebalance.delay.ms", "0"],
  ["offsets.topic.num.partitions", "2"],
  ["transaction.state.log.num.partitions", "2"],
]);

/** Rejects if the committed results differ from the batch computation's. Returns how many inputs were lost. */
export async function checkOnStandby(given: Case, { hasFaults = true } = {}): Promise<number> {
  const world = new World(given.seed);
  const prng = world.prng.fork("standby");
  const shape = { brokersCount: hasFaults ? 3 : 1, properties: PROPERTIES };
  let [primary, standby] = [await startSite(world, "a", shape), await startSite(world, "b", shape)];
  const settle = <Value>(promise: Promise<Value>) => world.settle(promise, STEP_MS);
  const client = () => processOn(primary, `client-${world.eventsCount}`);
  const workers = Array.from(
    { length: prng.between(1, 2) },
    (_, at) => processOn(primary, `worker-${at}`).node,
  );
  for (const node of workers) standby.network.attach(node);

  const sources = given.steps.filter(({ inputs }) => inputs.length === 0);
  const { options } = client();
  await settle(
    new Admin(options).createTopics([
      ...sources.map(({ name }) => ({ name, partitions: given.partitions })),
      { name: GLOBAL_TOPIC, partitions: 1, configs: { "cleanup.policy": "compact" } },
      { name: RESULTS_TOPIC, partitions: 1 },
    ]),
  );
  let producer = new Producer(options);
  await settle(
    producer.sendBatch(
      GLOBAL_TOPIC,
      [...GLOBAL_ROWS].map(([key, value]) => ({ key, value: String(value) })),
    ),
  );
  let sent: { readonly input: Input; readonly partition: number; readonly offset: number }[] = [];
  const send = async (input: Input): Promise<void> => {
    sent.push({
      input,
      ...(await settle(producer.send({ topic: input.topic, ...recordOf(given, input) }))),
    });
  };

  const live = scheduleOf(given);
  let lostCount = 0;
  for (let left = 2; left > 0; left--) {
    for (const node of workers) startInstance(given, primary, node);
    const copier = mirrorProcess(primary, standby, `copier-${left}`);
    mirrorCommands(copier, undefined, { isConsistent: true }).run();
    assert(await world.runUntil(() => hasCut(standby), STEP_MS), "the standby gets no cut");
    const some = live.splice(0, prng.between(1, Math.ceil(live.length / left)));
    const cutOffAt = prng.below(2 * some.length);
    for (const [at, input] of some.entries()) {
      if (hasFaults && at === cutOffAt)
        primary.network.cut(
          linksBetween({ left: [copier.node.name], right: [prng.pick(primary.nodes)] }),
          "hold",
        );
      await send(input);
      await world.runFor(prng.below(Math.ceil(20_000 / some.length)));
    }
    for (const broker of primary.brokers) primary.kill(broker, "power loss");
    for (const node of workers) node.crash();
    const mirrors = await settle(failOver(primary, standby));
    copier.node.crash();
    [primary, standby] = [standby, primary];
    if (left > 1) {
      await formSite(standby);
      await settle(demoteTopics(standby, primary));
      await settle(rewindTopics(primary, standby));
    }
    // The inputs past the cut are sent again, as an operator would replay them.
    const ends = new Map(mirrors.map(({ endOffsets, name }) => [name, endOffsets!]));
    const lost = sent.filter(
      ({ input, offset, partition }) => offset >= ends.get(input.topic)![partition]!,
    );
    sent = sent.filter((one) => !lost.includes(one));
    lostCount += lost.length;
    producer = new Producer(client().options);
    for (const { input } of lost) await send(input);
  }
  for (const node of workers) startInstance(given, primary, node);
  for (const input of live) await send(input);

  const results: Result[] = [];
  const consumer = new Consumer({ ...client().options, isolationLevel: "read_committed" });
  await settle(consumer.assign([{ topic: RESULTS_TOPIC, partition: 0, offset: "beginning" }]));
  void (async () => {
    for await (const { value } of consumer)
      results.push(JSON.parse(Buffer.from(value as Uint8Array).toString()));
  })();
  const expected = batchResults(given);
  for (let left = 30; left > 0 && differenceOf(given, expected, results) !== undefined; left--)
    await world.runFor(2_000);
  // A repeated result may come after the last expected one.
  await world.runFor(5_000);
  assert.ifError(world.failure);
  assert.equal(differenceOf(given, expected, results), undefined);
  return lostCount;
}

function hasCut(cluster: Cluster): boolean {
  const marks = [...cluster.newestImage().topics.values()].flatMap(({ mirror }) => mirror ?? []);
  return marks.length > 0 && marks.every(({ cut }) => cut?.atMs);
}

/** In half of the starts, the instance still has its state from past the cut. */
function startInstance(given: Case, cluster: Cluster, node: SimNode): void {
  const { world } = cluster;
  if (node.incarnation) node.crash();
  const { ports } = createIncarnation(node, cluster.network);
  const { topology } = applicationOf(library, given, (ms) => ports.timers.sleep(ms));
  const ignore = (): void => undefined;
  const log = (_: object, message: string): void => world.note(message);
  new library.Streams(topology, {
    bootstrapServers: bootstrapServers(cluster.shape),
    environment: simEnvironment(ports),
    applicationId: "app",
    stateDir: `/state-${world.prng.below(2)}`,
    sessionTimeoutMs: 6_000,
    logger: { debug: ignore, info: ignore, warn: log, error: log },
  })
    .run()
    .catch((error) => world.fail("the application runs", String(error)));
}

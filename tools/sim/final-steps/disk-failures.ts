/**
 * L12 for disk failures that only one detector can notice. The faulty phase cannot test these,
 * because its failures overlap: a broker that hangs as a whole is fenced for either of its logs.
 */

import { utf8 } from "../../../src/core/base/bytes.ts";
import { encodeChecked } from "../../../src/server/storage/directory/checked-value.ts";
import type { SimBroker } from "../../../src/simulation/cluster/sim-cluster.ts";
import { crc32c } from "../../../src/simulation/world/sim-codecs.ts";
import { loseJournaled } from "../faults/journal-damage.ts";
import { isInJournalOnly, STATES_PATH } from "../observers/logs/observed-journal.ts";
import { loseBatchesFrom } from "../observers/logs/stored-runs.ts";
import { logEnd, partitionByKey } from "../observers/run-context.ts";
import { askController } from "./controller-request.ts";
import { type FinalStep, FirstPartition } from "./final-step.ts";

const FENCED_MS = 15_000;
/** A mark is a second late at most, and takes a sync. */
const MARK_MS = 3_000;
const LOST_MAX = 3;
const RESTART_GAP_MS = 1_000;
const EVER = Number.POSITIVE_INFINITY;

export const DISK_FAILURE_STEPS = [stallIdleDisk, stallLogs, startWithoutLogs] as const;

/**
 * The databases of a broker stall while nobody writes, and the metadata log grows by an entry. It would
 * never hear that it is elected, and so must not look alive.
 */
async function stallIdleDisk(step: FinalStep): Promise<void> {
  const { cluster, waitUntil, prng } = step;
  const [broker, requester] = prng.shuffle(cluster.brokers) as [SimBroker, SimBroker];
  cluster.world.note(`broker ${broker.id} has nothing to write, and databases that stall`);
  broker.node.disk.stallStores(EVER);
  const brokerEpoch = cluster.newestImage().brokers.get(requester.id)?.epoch;
  const body = { brokerId: requester.id, brokerEpoch };
  askController(cluster, prng, { from: "asker", name: "allocate-producer-ids", body }, () => {});
  await waitUntil(
    "L12 who is idle is fenced once its disk hangs",
    () => cluster.isFenced(broker),
    FENCED_MS,
  );
  await mend(step, broker);
}

/** The logs of a leader take no writes, while its metadata log does. */
async function stallLogs(step: FinalStep): Promise<void> {
  const { cluster, waitUntil } = step;
  const partition = new FirstPartition(step);
  const producer = await partition.newProducer();
  const broker = cluster.broker(partition.state.leader);
  cluster.world.note(`the logs of broker ${broker.id} stall`);
  broker.node.disk.stallLogs(EVER);
  partition.send(producer);
  await waitUntil("L12 whose logs hang is fenced", () => cluster.isFenced(broker), FENCED_MS);
  await mend(step, broker);
}

/** A clean log opens no database. A crash just before a write to its segment leaves it like this. */
function clearCleanFlag(cluster: FinalStep["cluster"], { node }: SimBroker, key: string): void {
  const head = cluster.states.head(node.name, key);
  if (head?.journalId === undefined) return;
  const value = encodeChecked({ ...head, cleanEnd: null }, crc32c);
  const put = { type: "put", key: utf8(`s/${key}/head`), value } as const;
  node.disk.store(STATES_PATH, false).perform([put], true);
}

/** To unfence a broker is to count on its replicas: first the controller has to know that they fail. */
async function startWithoutLogs(step: FinalStep): Promise<void> {
  const { cluster, waitUntil, prng } = step;
  const partition = new FirstPartition(step);
  await partition.write(await partition.newProducer());
  const broker = cluster.broker(prng.pick(partition.state.replicas));
  cluster.kill(broker, "crash");
  await waitUntil("a dead broker is noticed", () => cluster.isFenced(broker));
  cluster.world.note(`broker ${broker.id} will not be able to open its logs`);
  clearCleanFlag(cluster, broker, partition.key);
  broker.node.disk.arm("open-error", { path: "/logs/", times: EVER });
  let isTold: boolean | undefined;
  cluster.watch([
    {
      onMetadata({ after }) {
        if (after.brokers.get(broker.id)?.fenced !== false) return;
        const state = partitionByKey(after, partition.key);
        isTold ??= state?.directories[state.replicas.indexOf(broker.id)] === "";
      },
    },
  ]);
  cluster.start(broker);
  await waitUntil("a broker whose logs fail is unfenced", () => isTold !== undefined);
  if (isTold === false) {
    const detail = `broker ${broker.id} is unfenced, and cannot open ${partition.key}`;
    cluster.fail("L12 failures are told before a broker is unfenced", detail);
  }
  await mend(step, broker);
}

/**
 * A replica comes back without batches that its mark vouches for, and has to say so (S3). No drawn
 * fault does this: under load the last batches lie above the mark, where nobody could miss them.
 */
export async function loseDurableTail(step: FinalStep): Promise<void> {
  const { cluster, waitUntil, prng } = step;
  const partition = new FirstPartition(step);
  const { key } = partition;
  await partition.write(await partition.newProducer());
  const broker = cluster.broker(prng.pick(partition.state.replicas));
  const { name } = broker.node;
  const end = logEnd(cluster, name, key);
  const isMarkedDurable = (): boolean => (cluster.states.marks(name).get(key)?.end ?? 0) >= end;
  await waitUntil("S3 the mark follows the log", isMarkedDurable, MARK_MS);
  cluster.kill(broker, "crash");
  loseLastBatches(step, broker, key);
  cluster.start(broker);
  await mend(step, broker);
}

/**
 * All brokers die just after a write, and one replica loses its last batches. Its mark is too old to
 * show that, so only the comparison of the logs keeps it from being elected (P1).
 */
export async function loseTailInOutage(step: FinalStep): Promise<void> {
  const { cluster, prng } = step;
  const partition = new FirstPartition(step);
  await partition.write(await partition.newProducer());
  const damaged = cluster.broker(prng.pick(partition.state.replicas));
  for (const broker of cluster.brokers) cluster.kill(broker, "crash");
  const { name } = damaged.node;
  const mark = cluster.states.marks(name).get(partition.key)?.end ?? 0;
  // Recovery does not read a segment that was closed cleanly. Reads and the scrubber check it.
  const cleanEnd = cluster.states.head(name, partition.key)?.cleanEnd ?? 0;
  loseLastBatches(step, damaged, partition.key, Math.max(mark, cleanEnd));
  for (const broker of prng.shuffle(cluster.brokers)) {
    await cluster.world.runFor(prng.between(0, RESTART_GAP_MS));
    cluster.start(broker);
  }
  await mend(step, damaged);
}

function loseLastBatches(step: FinalStep, broker: SimBroker, key: string, from = 0): void {
  const { cluster, prng } = step;
  const { disk, name } = broker.node;
  const end = logEnd(cluster, name, key);
  cluster.damage(broker);
  const batches = cluster.logs.log(name, key)?.batches ?? [];
  const lost = batches.slice(-prng.between(1, LOST_MAX)).filter((one) => one.baseOffset >= from);
  cluster.world.note(`broker ${broker.id} loses the last ${lost.length} batches of ${key}`);
  const stored = lost.filter((batch) => !isInJournalOnly(batch));
  loseJournaled(disk, key, lost[0]?.baseOffset ?? end);
  for (const { endOffset, store } of stored.reverse()) {
    loseBatchesFrom(disk.store(store, false), endOffset - 1);
  }
}

async function mend({ cluster, waitUntil }: FinalStep, broker: SimBroker): Promise<void> {
  broker.node.disk.disarm();
  await waitUntil("a broker whose disk is well again comes back", () => cluster.atRest);
}

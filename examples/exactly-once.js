// Reads payments and writes a debit and a credit for each, exactly once. The pipeline runs in a child
// process, which is killed with SIGKILL in the middle of a transaction and then started again.
import { fork } from "node:child_process";
import { once } from "node:events";
import { Admin, Consumer, Producer } from "ottla";

const bootstrapServers = process.env.OTTLA_BOOTSTRAP_SERVERS ?? "127.0.0.1:9192";
const PAYMENTS = 1_000;
const PARTITIONS = [0, 1, 2];

// Each run has its own topics, so that the totals start at zero.
const run = process.argv[2] ?? `run-${Date.now()}`;
const payments = `${run}.payments`;
const ledger = `${run}.ledger`;

/**
 * The pipeline. It stops working after `hangAfter` payments, so that the kill always hits an open
 * transaction.
 * @param {number} hangAfter
 */
async function pipeline(hangAfter) {
  // With the same ids as its predecessor, it takes over at once and waits for no timeout.
  const producer = new Producer({ bootstrapServers, transactionalId: `${run}.bookkeeper-1` });
  const consumer = new Consumer({
    bootstrapServers,
    groupId: `${run}.bookkeeping`,
    groupInstanceId: "bookkeeper-1",
  });
  process.once("disconnect", () => void consumer.close());

  let handled = 0;
  try {
    await producer.initTransactions();
    await consumer.subscribe({ topics: [payments] });
    await consumer.transform({
      producer,
      commitIntervalMs: 20,
      eachMessage: async ({ key, value }, tx) => {
        const debit = tx.send({ topic: ledger, key: `debit ${key}`, value: `-${value}` });
        if (++handled > hangAfter) {
          await debit;
          process.send?.("half of a payment is written");
          await once(process, "disconnect");
        }
        tx.send({ topic: ledger, key: `credit ${key}`, value: `${value}` });
      },
    });
  } finally {
    await consumer.close();
    await producer.close();
  }
}

/**
 * Reads the ledger as it is now.
 * @param {"read_committed" | "read_uncommitted"} isolationLevel
 */
async function audit(isolationLevel) {
  const consumer = new Consumer({ bootstrapServers, isolationLevel });
  const partitions = PARTITIONS.map((partition) => ({ topic: ledger, partition }));
  const ends = await consumer.endOffsets(partitions);
  await consumer.assign(partitions);
  // A partition ends with a transaction marker, which moves the position and delivers no message.
  const watch = setInterval(() => {
    if (ends.every((end) => (consumer.position(end) ?? 0) >= end.offset)) void consumer.close();
  }, 10);
  const keys = [];
  let balance = 0;
  for await (const { key, value } of consumer) {
    keys.push(String(key));
    balance += Number(value);
  }
  clearInterval(watch);
  return { entries: keys.length, duplicates: keys.length - new Set(keys).size, balance };
}

async function demonstrate() {
  const admin = new Admin({ bootstrapServers });
  await admin.createTopics([payments, ledger].map((name) => ({ name, partitions: 3 })));
  const producer = new Producer({ bootstrapServers });
  const amounts = Array.from({ length: PAYMENTS }, (_, id) => ({
    key: `${id}`,
    value: `${id + 1}`,
  }));
  await producer.sendBatch(payments, amounts);
  await producer.close();

  const first = fork(import.meta.filename, [run, `${PAYMENTS / 2}`]);
  const [message] = await once(first, "message");
  first.kill("SIGKILL");
  console.log(`killed the pipeline: ${message}`);

  const second = fork(import.meta.filename, [run]);
  console.log("started it again");
  let committed = await audit("read_committed");
  while (committed.entries < 2 * PAYMENTS && second.exitCode === null) {
    committed = await audit("read_committed");
  }
  second.disconnect();
  await once(second, "exit");

  console.log("read_uncommitted:", JSON.stringify(await audit("read_uncommitted")));
  console.log("read_committed:  ", JSON.stringify(await audit("read_committed")));
  await admin.deleteTopics([payments, ledger]);
  await admin.close();
}

if (process.send === undefined) await demonstrate();
else await pipeline(Number(process.argv[3] ?? Number.POSITIVE_INFINITY));

/** The clients of a mirror run. They use the primary, and note every answer in the ledgers. */
import { Admin, Producer, type Transaction } from "../../../src/client/index.ts";
import { utf8 } from "../../../src/core/base/bytes.ts";
import type { Prng } from "../../../src/core/base/prng.ts";
import { OttlaError } from "../../../src/core/model/errors.ts";
import type { Offset } from "../../../src/core/model/ids.ts";
import { type ClientProcess, processOn } from "../backups/restored-cluster.ts";
import { contentOf } from "../backups/source-ledger.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { PartitionLedger, type Write } from "./ledger.ts";

const ON_PURPOSE = new Error("the application aborts its transaction");
const TIMEOUTS = { requestTimeoutMs: 2_000, deliveryTimeoutMs: 6_000, maxBlockMs: 3_000 };
const CALL = { timeoutMs: 3_000 };
const PARTITIONS_MAX = 3;

export const COMPACTED_TOPIC = "table";
/** The only topic whose records are deleted, so that the others show every loss. */
const TRIMMED_TOPIC = "trimmed";
export const TOPICS: readonly string[] = [COMPACTED_TOPIC, "events", TRIMMED_TOPIC];

export class Applications {
  readonly ledgers = TOPICS.map((topic) => newLedger(topic, 0));
  acknowledgedCount = 0;
  readonly #prng: Prng;
  #writesCount = 0;
  #startsCount = 0;

  constructor(prng: Prng) {
    this.#prng = prng;
  }

  /** Returns a function that kills them. They delete no record at or above `deletableEnd`. */
  start(cluster: Cluster, deletableEnd: (ledger: PartitionLedger) => Offset): () => void {
    const prng = this.#prng;
    const name = `application-${++this.#startsCount}`;
    const process = processOn(cluster, name);
    const { node, options, ports } = process;
    const repeat = async (meanMs: number, step: () => unknown): Promise<void> => {
      for (;;) {
        await ports.timers.sleep(prng.between(1, 2 * meanMs));
        await Promise.resolve(step()).catch(expectFailure);
      }
    };
    const compressionType = prng.pick(["none", "gzip"] as const);
    const producer = new Producer({ ...options, ...TIMEOUTS, compressionType });
    void repeat(prng.pick([40, 150]), () => {
      for (const write of this.#send(process, producer)) void write.sent.catch(expectFailure);
    });
    for (const id of ["first", "second"]) void repeat(300, this.#transactor(process, id));
    const admin = new Admin(options);
    void repeat(300, () => this.#commit(admin, prng.pick([name, "shared"])));
    void repeat(3_000, () => this.#addPartition(admin));
    void repeat(1_500, () => {
      const ledger = prng.pick(this.ledgers.filter(({ place }) => place.topic === TRIMMED_TOPIC));
      const beforeOffset = Math.max(0, deletableEnd(ledger) - prng.pick([0, 1, 10]));
      ledger.deletedBelow = Math.max(ledger.deletedBelow, beforeOffset);
      return admin.deleteRecords([{ ...ledger.place, beforeOffset }], CALL);
    });
    return () => node.crash();
  }

  /** Sends a few records to one partition. */
  #send(
    { node, ports }: ClientProcess,
    sender: Pick<Transaction, "send">,
    transaction?: Write["transaction"],
  ): { readonly write: Write; readonly sent: Promise<void> }[] {
    const prng = this.#prng;
    const { isCompacted, place, writes } = prng.pick([this.ledgers[0]!, ...this.ledgers]);
    return Array.from({ length: prng.between(1, 3) }, () => {
      const id = `record-${++this.#writesCount}`;
      // Keys go out of use, so that later writes do not hide the loss of a key's last value.
      const key = `key-${(writes.length >> 4) + prng.below(3)}`;
      const isTombstone = isCompacted && prng.chance(1, 5);
      const record = {
        key: utf8(key),
        value: isTombstone ? null : utf8(id),
        headers: [{ key: "id", value: utf8(id) }],
        timestamp: Math.floor(ports.clock.wallMs()),
      };
      const content = contentOf(record);
      const write: Write = { id, key, isTombstone, content, transaction, outcome: "unknown" };
      writes.push(write);
      const sent = sender.send({ ...place, ...record }).then(({ offset }) => {
        this.acknowledgedCount++;
        write.acknowledged = { offset, atMs: node.world.nowMs };
        if (transaction === undefined) write.outcome = "committed";
      });
      return { write, sent };
    });
  }

  /** Each call of the result runs one transaction. */
  #transactor(process: ClientProcess, transactionalId: string): () => Promise<void> {
    const { node, options, ports } = process;
    const prng = this.#prng;
    const producer = new Producer({
      ...options,
      ...TIMEOUTS,
      transactionalId,
      transactionTimeoutMs: 3_000,
    });
    let index = 0;
    return async () => {
      const name = { producer: `${node.name} ${transactionalId}`, index: index++ };
      let writes: Write[] = [];
      const setOutcome = (outcome: Write["outcome"]): void => {
        for (const write of writes) write.outcome = outcome;
      };
      await producer.transaction(async (transaction) => {
        const sends = [1, 2].flatMap(() => this.#send(process, transaction, name));
        writes = sends.map(({ write }) => write);
        setOutcome("aborted");
        await Promise.all(sends.map(({ sent }) => sent));
        await ports.timers.sleep(prng.pick([0, 100, 800]));
        if (prng.chance(1, 3)) throw ON_PURPOSE;
        setOutcome("unknown");
      });
      setOutcome("committed");
    };
  }

  async #commit(admin: Admin, group: string): Promise<void> {
    const ledger = this.#prng.pick(this.ledgers);
    const offset = Math.max(0, ledger.endOffset - this.#prng.pick([0, 0, 20]));
    const commit = ledger.beginCommit(group, offset);
    await admin.alterGroupOffsets(group, [{ ...ledger.place, offset }], CALL);
    commit.isAcknowledged = true;
  }

  async #addPartition(admin: Admin): Promise<void> {
    const topic = this.#prng.pick(TOPICS);
    const partition = this.ledgers.filter(({ place }) => place.topic === topic).length;
    if (partition === PARTITIONS_MAX) return;
    await admin.createPartitions({ topic, partitions: partition + 1 }, { confirm: true, ...CALL });
    this.ledgers.push(newLedger(topic, partition));
  }
}

function newLedger(topic: string, partition: number): PartitionLedger {
  return new PartitionLedger({ topic, partition }, topic === COMPACTED_TOPIC);
}

/** Faults may fail any call. The ledger then keeps its outcome as unknown. */
function expectFailure(thrown: unknown): void {
  const isFault = thrown instanceof OttlaError && thrown.code !== "INVALID_ARGUMENT";
  if (!isFault && thrown !== ON_PURPOSE) throw thrown;
}

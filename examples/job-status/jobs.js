// The status of each job, in a compacted topic that every process keeps as a local table.
import { Admin, Producer } from "ottla";
import { codecs, globalTable, topic } from "ottla/streams";

export const bootstrapServers = process.env.OTTLA_BOOTSTRAP_SERVERS ?? "127.0.0.1:9192";
/** In order of priority. */
export const JOB_TOPICS = ["reports.urgent", "reports"];
const STATUS_TOPIC = "reports.status";

/**
 * @typedef {object} Status
 * @property {"waiting" | "running" | "done" | "cancelled" | "failed"} state
 * @property {number} [progress] In percent.
 * @property {string} [result]
 * @property {string} [error]
 */

export async function openJobs() {
  const admin = new Admin({ bootstrapServers });
  // Compaction keeps each key's latest record, until a record with a null value deletes it.
  const configs = { "cleanup.policy": "compact" };
  const topics = [...JOB_TOPICS.map((name) => ({ name })), { name: STATUS_TOPIC, configs }];
  await admin.createTopics(topics, { ifNotExists: true });
  await admin.close();

  const producer = new Producer({ bootstrapServers });
  const statuses = topic(STATUS_TOPIC, { key: codecs.string, value: codecs.json() });
  const table = globalTable(statuses, { bootstrapServers });

  /** @param {string} key @param {unknown} value */
  const write = (key, value) =>
    producer.send({ topic: STATUS_TOPIC, key, value: JSON.stringify(value) });
  /** @param {string} key */
  async function read(key) {
    // Without this, the table could lack a write that was acknowledged a moment ago.
    await table.catchUp();
    return await table.get(key);
  }

  return {
    /** @param {string} id @param {{ pages: number, urgent?: boolean }} job */
    async add(id, { pages, urgent = false }) {
      // The status goes first, so that it cannot replace a worker's.
      await write(id, { state: "waiting" });
      const topic = urgent ? "reports.urgent" : "reports";
      await producer.send({ topic, key: id, value: JSON.stringify({ pages }) });
    },
    /** @param {string} id */
    status: async (id) => /** @type {Status | undefined} */ (await read(id)),
    /** @param {string} id @param {Status} status */
    setStatus: (id, status) => write(id, status),
    // A request to cancel has a key of its own, so that the worker's progress cannot replace it.
    /** @param {string} id */
    cancel: (id) => write(`${id}/cancel`, true),
    /** @param {string} id */
    isCancelled: async (id) => (await read(`${id}/cancel`)) === true,
    close: () => Promise.all([producer.close(), table.close()]),
  };
}

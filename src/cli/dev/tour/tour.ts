/** The parts of the guided tour that a browser cannot do: running consumers and killing a broker. */
import { HttpError } from "../../../api/http/errors.ts";
import { Consumer } from "../../../client/index.ts";
import { toOttlaError } from "../../../core/model/errors.ts";
import type { BrokerId } from "../../../core/model/ids.ts";
import { note } from "../../output.ts";
import type { Failover, TourState } from "./contract.ts";
import { runFailover } from "./failover.ts";

export interface SupervisedBroker {
  readonly id: BrokerId;
  readonly httpPort: number;
  /** Null while the broker is not running. */
  readonly pid: number | null;
  readonly isReady: boolean;
}

export interface Supervised {
  readonly bootstrapServers: readonly string[];
  readonly brokers: readonly SupervisedBroker[];
  /** Sends SIGKILL and returns the pid. The broker stays down until `startStopped`. */
  kill(id: BrokerId): number;
  /** Starts each broker that is not running. */
  startStopped(): void;
}

const TOPIC = "ottla-tour";
const GROUP = "ottla-tour";
/** One more than the topic has partitions, so that the tour can show an idle member. */
const CONSUMERS_MAX = 4;
/** Members learn of a rebalance, and commit, often enough to be watched. */
const INTERVAL_MS = 500;
const CLOSE_MS = 2_000;

export class Tour {
  readonly #cluster: Supervised;
  readonly #consumers: Consumer[] = [];
  readonly #closed = new AbortController();
  #failover: Failover | null = null;
  #isKilling = false;

  constructor(cluster: Supervised) {
    this.#cluster = cluster;
  }

  state(): TourState {
    return {
      topic: TOPIC,
      group: GROUP,
      brokers: this.#cluster.brokers.map(({ id, pid }) => ({ id, pid })),
      consumersCount: this.#consumers.length,
      consumersMax: CONSUMERS_MAX,
      failover: this.#failover,
    };
  }

  addConsumer(): void {
    if (this.#consumers.length >= CONSUMERS_MAX) {
      throw conflict(`the tour runs ${CONSUMERS_MAX} consumers, which is its limit; remove one`);
    }
    const consumer = new Consumer({
      bootstrapServers: this.#cluster.bootstrapServers,
      groupId: GROUP,
      clientId: `consumer-${this.#consumers.length + 1}`,
      heartbeatIntervalMs: INTERVAL_MS,
      autoCommitIntervalMs: INTERVAL_MS,
    });
    this.#consumers.push(consumer);
    void this.#consume(consumer);
  }

  async removeConsumer(): Promise<void> {
    const consumer = this.#consumers.pop();
    if (consumer === undefined) throw conflict("the tour runs no consumer; add one first");
    await leave(consumer);
  }

  async killLeader(): Promise<void> {
    if (this.#isKilling) throw conflict("a failover is in progress; wait for its result");
    const down = this.#cluster.brokers.find(({ isReady }) => !isReady);
    if (down !== undefined) throw conflict(`broker ${down.id} is down; restart it first`);
    this.#isKilling = true;
    this.#failover = null;
    try {
      this.#failover = await runFailover({
        bootstrapServers: this.#cluster.bootstrapServers,
        topic: TOPIC,
        signal: this.#closed.signal,
        kill: (id) => {
          note(`the tour kills broker ${id}; its last step restarts the broker`);
          return this.#cluster.kill(id);
        },
      });
    } finally {
      this.#isKilling = false;
    }
  }

  restart(): void {
    if (this.#isKilling) throw conflict("a failover is in progress; wait for its result");
    this.#cluster.startStopped();
  }

  async close(): Promise<void> {
    this.#closed.abort();
    await Promise.all(this.#consumers.splice(0).map(leave));
  }

  async #consume(consumer: Consumer): Promise<void> {
    try {
      await consumer.subscribe({ topics: [TOPIC] });
      await consumer.run({ eachMessage: () => undefined, onError: () => undefined });
    } catch (thrown) {
      const index = this.#consumers.indexOf(consumer);
      if (index < 0) return;
      this.#consumers.splice(index, 1);
      note(`a consumer of the tour has stopped: ${toOttlaError(thrown).message}`);
      await leave(consumer);
    }
  }
}

/** A consumer that cannot reach its coordinator is removed when its session times out. */
async function leave(consumer: Consumer): Promise<void> {
  await consumer.close({ timeoutMs: CLOSE_MS }).catch(() => undefined);
}

function conflict(message: string): HttpError {
  return new HttpError(409, "INVALID_REQUEST", message);
}

/**
 * A step that runs after the clients have stopped and the history is complete, on the state that
 * the run has left. It starts and ends with a healthy cluster and no producers.
 */
import type { Prng } from "../../../src/core/base/prng.ts";
import type { PartitionImage } from "../../../src/core/metadata/image.ts";
import { isTransactional, lastSequence, readBatchHeader } from "../../../src/core/record/batch.ts";
import type { ListenerApi } from "../../../src/server/access/broker-api.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { keyByName, partitionByKey } from "../observers/run-context.ts";
import {
  ScriptedClients,
  type ScriptedProducer,
  type Sent,
} from "../scenarios/script/scripted-clients.ts";

/** Plays on until the condition holds; fails the run and throws if it does not in time. */
export type WaitUntil = (what: string, condition: () => boolean, maxMs?: number) => Promise<void>;

export interface FinalStep {
  readonly cluster: Cluster;
  readonly waitUntil: WaitUntil;
  readonly prng: Prng;
  /** Its first partition is written to. */
  readonly topic: string;
}

const RETRY_MS = 100;
const ATTEMPTS_MAX = 100;
const UNKNOWN = new Set(["UNKNOWN_PRODUCER_ID", "OUT_OF_ORDER_SEQUENCE_NUMBER"]);

/** Of the step's topic, with a client that asks whoever leads it. */
export class FirstPartition {
  readonly #step: FinalStep;
  readonly key: string;
  readonly #clients: ScriptedClients;

  constructor(step: FinalStep) {
    const { cluster, topic } = step;
    this.#step = step;
    this.key = keyByName(cluster.newestImage(), topic, 0) ?? "";
    this.#clients = new ScriptedClients(cluster, { topic, minIsr: 1 });
  }

  get state(): PartitionImage {
    const state = partitionByKey(this.#step.cluster.newestImage(), this.key);
    if (state === undefined) throw new Error(`${this.#step.topic} is gone`);
    return state;
  }

  /** Who wrote last, with its next sequence; undefined if the leader's log has nobody's batch. */
  lastProducer(): ScriptedProducer | undefined {
    const { cluster } = this.#step;
    const log = cluster.logs.log(cluster.nodeOf(this.state.leader), this.key);
    const last = log?.batches.findLast(({ producerId }) => producerId >= 0);
    // A marker has no sequence, and a transactional producer cannot go on outside a transaction.
    if (last === undefined || isTransactional(readBatchHeader(last.bytes))) return undefined;
    const { producerId, producerEpoch } = last;
    return { producerId, producerEpoch, sequence: lastSequence(readBatchHeader(last.bytes)) + 1 };
  }

  async newProducer(): Promise<ScriptedProducer> {
    return { sequence: 0, ...(await this.ask("init producer id", (api) => api.initProducerId())) };
  }

  /** Of the leader. */
  async ask<Value>(label: string, run: (api: ListenerApi) => Promise<Value>): Promise<Value> {
    const called = this.#clients.call(await this.#leader(), label, run);
    await this.#step.waitUntil(`${label} is answered`, () => called.settled);
    if (called.value === undefined) throw new Error(`${label}: ${String(called.error)}`);
    return called.value;
  }

  /** One record, whatever becomes of it. */
  send(producer: ScriptedProducer): void {
    this.#clients.dispatch(this.#prepare(producer), { to: this.state.leader });
  }

  /** One record, again until it is acknowledged. */
  async write(producer: ScriptedProducer): Promise<void> {
    const { cluster, waitUntil, topic } = this.#step;
    const what = `sequence ${producer.sequence} of producer ${producer.producerId} in ${topic}-0`;
    const sent = this.#prepare(producer);
    for (let attempt = 0; attempt < ATTEMPTS_MAX && !UNKNOWN.has(sent.outcome); attempt++) {
      this.#clients.dispatch(sent, { to: await this.#leader() });
      await waitUntil("a late record is answered", () => sent.outcome !== "waiting");
      if (sent.outcome === "acknowledged") return;
      await cluster.world.runFor(RETRY_MS);
    }
    cluster.world.fail("I8 a producer goes on", `${what} is answered with ${sent.outcome}`);
    throw cluster.world.failure;
  }

  /** By the brokers' time, however many hours have passed. */
  #prepare(producer: ScriptedProducer): Sent {
    this.#clients.wallOffsetMs = this.#step.cluster.broker(1).node.wallOffsetMs;
    return this.#clients.prepare("late", { producer });
  }

  async #leader(): Promise<number> {
    await this.#step.waitUntil("somebody leads", () => this.state.leader !== -1);
    return this.state.leader;
  }
}

/**
 * One run with several brokers on each machine and in each rack, which fail together. Three of four
 * seeds turn the automatic repair on, and end with machines that are lost for good.
 */
import type { Prng } from "../../../src/core/base/prng.ts";
import type { PartitionImage } from "../../../src/core/metadata/image.ts";
import { type BrokerId, NONE } from "../../../src/core/model/ids.ts";
import { startProductionBroker } from "../../../src/simulation/cluster/production-broker.ts";
import type { World } from "../../../src/simulation/world/world.ts";
import { Workload } from "../clients/workload.ts";
import { drawWorkload } from "../clients/workload-plan.ts";
import { Cluster } from "../cluster/cluster.ts";
import { JOURNAL_SIZES, type Location } from "../cluster/cluster-config.ts";
import { watchLogLines } from "../cluster/log-lines.ts";
import { beginOutage, OUTAGES, type Outage } from "../faults/machine-faults.ts";
import { allInvariants } from "../invariants/all.ts";
import {
  type Domains,
  failureDomains,
  spreadProblem,
} from "../invariants/controller/f-failure-domains.ts";
import { reassignmentJobs } from "../invariants/controller/j-reassignment-jobs.ts";
import { hangingIn } from "../invariants/transactions/t8-stable-offset.ts";
import { highWatermarkTap } from "../observers/requests/high-watermark-tap.ts";
import { partitionsOf } from "../observers/run-context.ts";
import { type Feature, featuresOf } from "./features.ts";
import { type Play, type RunWorldOptions, runWorld, type SimulationResult } from "./run-world.ts";

export interface MachinesOptions extends RunWorldOptions {
  /** How long machines and racks fail and return, in virtual ms. */
  readonly faultsMs: number;
  readonly verbose?: boolean;
}

/** Only long runs draw these, because checking them takes most of the time. */
const FEATURES: readonly Feature[] = ["groups", "kafka", "transactions", "compaction"];
const LONG_RUN_MS = 10_000;
const REPAIR_AFTER_MS = 4_000;
const WAIT_MS = 60_000;
/** Until a requested topic, or the internal topic of a new client, exists. */
const CREATED_MS = 2_000;
const LOOK_MS = 50;
const REQUEST_MS = 5_000;

export function runMachinesSimulation(options: MachinesOptions): Promise<SimulationResult> {
  return runWorld(options, (world) => new Run(world, options));
}

/** The first brokers, which vote, are on different machines. Machines and racks may differ in size. */
function drawLocations(prng: Prng, machinesCount: number): ReadonlyMap<BrokerId, Location> {
  const racksCount = prng.pick([0, 0, 2, 3, 3]);
  const length = prng.between(machinesCount + 2, 10);
  return new Map(
    Array.from({ length }, (_, at) => {
      const machine = at % machinesCount;
      const rack = racksCount === 0 ? null : `rack-${machine % racksCount}`;
      return [at + 1, { rack, machine: `machine-${machine}` }];
    }),
  );
}

class Run implements Play, Domains {
  readonly locations: ReadonlyMap<BrokerId, Location>;
  readonly #options: MachinesOptions;
  readonly #prng: Prng;
  readonly #cluster: Cluster;
  readonly #workload: Workload;
  readonly #repairs: boolean;
  readonly #down = new Set<BrokerId>();
  /** When each broker first failed since the cluster was last whole. */
  readonly #failedMs = new Map<BrokerId, number>();
  readonly #injected: Record<string, number> = {};
  #topicsCount = 0;

  constructor(world: World, options: MachinesOptions) {
    const prng = world.prng.fork("machines");
    const machinesCount = 3 + (options.seed % 3);
    this.#options = options;
    this.#prng = prng;
    this.#repairs = options.seed % 4 !== 0;
    this.locations = drawLocations(prng, machinesCount);
    const features = FEATURES.filter(
      (feature) => options.faultsMs >= LONG_RUN_MS && featuresOf(options.seed).has(feature),
    );
    const drawn = drawWorkload(prng.fork("plan"), new Set([...features, "light"]), 2);
    const plan = { ...drawn, relaxed: false };
    const repair = {
      "auto.repair.after.ms": String(REPAIR_AFTER_MS),
      "auto.repair.throttle.bytes.per.second": prng.pick(["100000", "50000000"]),
    };
    const shape = {
      brokersCount: this.locations.size,
      votersCount: machinesCount === 5 ? 5 : 3,
      locations: this.locations,
      kafkaListener: plan.kafkaListener,
      properties: new Map(Object.entries({ ...plan.properties, ...(this.#repairs && repair) })),
      snapshotBytes: prng.pick([3_000, 2 ** 24]),
      journalMaxBytes: prng.pick(JOURNAL_SIZES),
    };
    const cluster = new Cluster({ world, shape, startBroker: startProductionBroker });
    cluster.watch([
      ...allInvariants(cluster),
      reassignmentJobs(cluster),
      failureDomains(cluster, this),
    ]);
    cluster.watch([highWatermarkTap(cluster.invariants)]);
    watchLogLines(cluster, options.verbose === true);
    this.#cluster = cluster;
    this.#workload = new Workload({ cluster, prng: prng.fork("workload"), plan });
  }

  usable(): readonly BrokerId[] {
    const { nowMs } = this.#cluster.world;
    return [...this.locations.keys()].filter(
      (id) => !this.#repairs || nowMs - (this.#failedMs.get(id) ?? nowMs) < REPAIR_AFTER_MS,
    );
  }

  async play(): Promise<void> {
    const [cluster, workload] = [this.#cluster, this.#workload];
    cluster.note(JSON.stringify({ repairs: this.#repairs, ...Object.fromEntries(this.locations) }));
    for (const broker of cluster.brokers) cluster.start(broker);
    await this.#until("the cluster forms", () => cluster.atRest);
    workload.createTopics();
    await this.#until("the topics are created", () => workload.ready && cluster.atRest);
    workload.start();
    await cluster.world.runFor(CREATED_MS);
    const endMs = cluster.world.nowMs + this.#options.faultsMs;
    while (cluster.world.nowMs < endMs) await this.#failAndReturn();
    await this.#untilWhole();
    if (this.#repairs) await this.#interruptRepair();
    workload.heal();
    const returns = [await this.#loseMachine()];
    if (this.#repairs && cluster.shape.votersCount === 5) returns.push(await this.#loseMachine());
    await this.#readEverything();
    for (const end of returns) end();
    await this.#untilWhole();
    await this.#until(
      "moved replicas leave the disks",
      () => cluster.atRest && cluster.strays.length === 0,
    );
    if (!this.#repairs && cluster.newestImage().reassignmentJob !== undefined)
      cluster.fail("F6 the repair is off by default", "a job has run");
    cluster.finish();
  }

  summary(): ReturnType<Play["summary"]> {
    const { acknowledgedCount, lines: history } = this.#workload;
    const faultsCount = Object.values(this.#injected).reduce((sum, count) => sum + count, 0);
    return { acknowledgedCount, history, faultsCount, injected: this.#injected };
  }

  async #failAndReturn(): Promise<void> {
    const prng = this.#prng;
    const hasRacks = this.locations.get(1)?.rack !== null;
    const end = this.#fail(hasRacks && prng.chance(1, 2) ? "rack" : "machine");
    await this.#cluster.world.runFor(prng.between(0, REPAIR_AFTER_MS));
    this.#addPartitions();
    await this.#cluster.world.runFor(prng.between(100, REPAIR_AFTER_MS));
    end();
    await this.#cluster.world.runFor(prng.between(100, 3_000));
  }

  /** The machine returns while its replicas are copied. Sometimes another one fails just then. */
  async #interruptRepair(): Promise<void> {
    const [cluster, prng] = [this.#cluster, this.#prng];
    const ends = [this.#fail("machine")];
    const isCopying = (): boolean => !!cluster.newestImage().reassignmentJob?.moving.length;
    if (await cluster.world.runUntil(isCopying, 3 * REPAIR_AFTER_MS))
      this.#count("return amid a repair");
    this.#addPartitions();
    if (prng.chance(1, 2)) ends.push(this.#fail("machine"));
    for (const end of ends) {
      end();
      await cluster.world.runFor(prng.between(0, 2 * REPAIR_AFTER_MS));
    }
    await this.#untilWhole();
  }

  async #loseMachine(): Promise<() => void> {
    const end = this.#fail("machine", this.#prng.pick(["crash", "power loss"] as const));
    await this.#untilAll(
      "F3 every partition survives a machine",
      ({ isr, leader, replicas }) =>
        leader !== NONE &&
        isr.length >= Math.min(2, replicas.length - 1) &&
        !isr.some((id) => this.#down.has(id)),
    );
    await this.#cluster.world.runFor(this.#prng.between(0, 2 * REPAIR_AFTER_MS));
    this.#addPartitions();
    await this.#cluster.world.runFor(CREATED_MS);
    if (this.#repairs)
      await this.#untilAll(
        "F4 a lost machine is replaced",
        (state) => state.replicas.length > this.#up.length || this.#isSound(state),
      );
    const { acknowledgedCount } = this.#workload;
    await this.#until("writes go on", () => this.#workload.acknowledgedCount > acknowledgedCount);
    return end;
  }

  /** The lost machines are still down, so their disks cannot hide a loss. */
  async #readEverything(): Promise<void> {
    const [cluster, workload] = [this.#cluster, this.#workload];
    workload.endWriters();
    await this.#until("every producer is answered", () => workload.writersEnded);
    await this.#until("T10 every transaction ends", () => hangingIn(cluster) === undefined);
    workload.endReaders();
    await this.#until("every client ends", () => workload.ended);
    workload.readFinally();
    await this.#until("everything is read at the end", () => workload.finallyRead);
    const { anomalies, verdict, why } = workload.check();
    if (verdict === "invalid")
      cluster.fail(`history: ${anomalies[0]?.name}`, [...why, anomalies[0]?.text].join("; "));
  }

  get #up(): readonly BrokerId[] {
    return [...this.locations.keys()].filter((id) => !this.#down.has(id));
  }

  /** Returns the function that ends the outage. */
  #fail(level: keyof Location, how: Outage = this.#prng.pick(OUTAGES)): () => void {
    const name = this.locations.get(this.#prng.pick(this.#up))?.[level];
    const ids = this.#up.filter((id) => this.locations.get(id)?.[level] === name);
    for (const id of ids) {
      this.#down.add(id);
      if (!this.#failedMs.has(id)) this.#failedMs.set(id, this.#cluster.world.nowMs);
    }
    this.#count(`${level} ${how}`);
    const end = beginOutage(this.#cluster, ids, how);
    return () => {
      for (const id of ids) this.#down.delete(id);
      end();
    };
  }

  #count(fault: string): void {
    this.#injected[fault] = (this.#injected[fault] ?? 0) + 1;
  }

  /** Creates a topic, or extends the last one. F1 judges the outcome, so the answer is ignored. */
  #addPartitions(): void {
    const prng = this.#prng;
    const api = this.#cluster.broker(prng.pick(this.#up)).running?.api;
    if (this.#topicsCount > 0 && prng.chance(1, 4)) {
      const more = { topic: `meanwhile-${this.#topicsCount}`, partitionsCount: 5, assignment: [] };
      api
        ?.controller("create-partitions", { ...more, validateOnly: false }, REQUEST_MS)
        .catch(() => undefined);
      return;
    }
    const sizes = {
      partitionsCount: prng.between(1, 3),
      replicationFactor: prng.pick([2, 3, 3, 4]),
    };
    // A higher minimum can force a narrow spread, which only the repair widens again.
    const configs = { "min.insync.replicas": this.#repairs ? "2" : "1" };
    const topics = [
      { name: `meanwhile-${++this.#topicsCount}`, ...sizes, assignment: [], configs },
    ];
    api
      ?.controller("create-topics", { topics, validateOnly: false }, REQUEST_MS)
      .catch(() => undefined);
  }

  /** All replicas are in sync, and spread as well as the running brokers allow. */
  #isSound({ isr, removing, replicas }: PartitionImage): boolean {
    if (isr.length < replicas.length || removing.length > 0) return false;
    return spreadProblem(this, replicas, this.#up) === undefined;
  }

  async #untilWhole(): Promise<void> {
    const cluster = this.#cluster;
    await this.#until("every broker returns", () => cluster.atRest);
    await this.#untilAll("F5 the spread is restored", (state) => this.#isSound(state));
    await this.#until(
      "J5 the job ends",
      () => cluster.atRest && cluster.newestImage().reassignmentJob?.state !== "running",
    );
    this.#failedMs.clear();
  }

  #untilAll(what: string, holds: (state: PartitionImage) => boolean): Promise<void> {
    const first = () =>
      [...partitionsOf(this.#cluster.newestImage())].find(([, state]) => !holds(state));
    return this.#until(
      what,
      () => first() === undefined,
      () => JSON.stringify(first()),
    );
  }

  async #until(
    what: string,
    holds: () => boolean,
    describe = () => this.#workload.describe(),
  ): Promise<void> {
    const cluster = this.#cluster;
    const { world } = cluster;
    for (const endMs = world.nowMs + WAIT_MS; world.nowMs < endMs; await world.runFor(LOOK_MS))
      if (holds()) return;
    const layout = JSON.stringify(Object.fromEntries(this.locations));
    world.fail(
      `liveness: ${what}`,
      `not within ${WAIT_MS} ms: ${describe()}; ${layout}; ${cluster.describe()}`,
    );
    throw world.failure;
  }
}

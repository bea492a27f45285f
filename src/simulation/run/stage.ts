/** The machines of one run, and the operations that scripted and random faults share. */
import type { MetadataImage } from "../../core/metadata/image.ts";
import { type ClusterSettings, defaultBrokerConfig } from "../cluster/broker-settings.ts";
import { type SimBroker, SimCluster } from "../cluster/sim-cluster.ts";
import type { Step } from "../faults/plan.ts";
import { Workload } from "../faults/workload.ts";
import { SimRegistry } from "../registry/sim-registry.ts";
import type { Failure } from "../report/outcome.ts";
import { Timeline } from "../report/timeline.ts";
import { type Guest, runOutside } from "../sandbox/guest.ts";
import { isApplication, placesOf } from "../sandbox/stacks.ts";
import { isolate } from "../world/network/partitions.ts";
import type { LogLine, SimNode } from "../world/sim-node.ts";
import { World } from "../world/world.ts";

export interface TakenStep {
  readonly type: Step;
  readonly machine: string;
  /** As in "billing-0 sends a record to orders-0", without the name. */
  readonly text: string;
  readonly broker?: string;
  readonly bringsRecords?: boolean;
  /** Resets the write's connection when the broker next responds on it. */
  readonly loseResponse?: (report: (who: string, text: string) => void) => void;
}

interface Cut {
  readonly from: "all" | "brokers";
  /** Each opens some of the machine's links again. */
  readonly openers: (() => void)[];
}

/** The controller's log lines. */
const LEADER_CHANGE = /^(partition leader changed|a partition has no leader|unclean election)/;
const STOP_TIMEOUT_MS = 45_000;

export class Stage {
  readonly world: World;
  readonly cluster: SimCluster;
  readonly timeline: Timeline;
  readonly onStep = new Set<(step: TakenStep) => void>();
  readonly workload = new Workload();
  failure: Failure | undefined;
  test: Guest | undefined;
  /** How long `heal` has waited for a backlog. */
  backlogMs = 0;
  /** Whether random faults may keep a new client from reaching any broker. */
  hasOutages = false;
  #registry: SimRegistry | undefined;
  readonly #nodes: SimNode[] = [];
  readonly #cuts = new Map<SimNode, Cut>();
  #skippedMs = 0;

  /** Throws INVALID_CONFIG. */
  constructor(seed: number, settings: ClusterSettings) {
    this.world = new World(seed);
    this.timeline = new Timeline(this.world);
    this.cluster = new SimCluster(this.world, (id) => defaultBrokerConfig(id, settings));
    this.cluster.registry = async () => this.registry.copy;
    while (this.#nodes.length < settings.brokersCount) {
      const broker = this.cluster.addBroker();
      broker.node.onLog = (line) => this.#noteLeader(line);
      this.#nodes.push(broker.node);
      this.cluster.start(broker);
    }
  }

  /** Virtual time without the skips. */
  get runningMs(): number {
    return this.world.nowMs - this.#skippedMs;
  }

  get registry(): SimRegistry {
    this.#registry ??= new SimRegistry(this.cluster);
    return this.#registry;
  }

  /** Calls `action` in a new event, as code of the test function. */
  runAsTest(action: () => unknown): void {
    this.test?.incarnation.later(0, "compute", "hook", action);
  }

  /** Adds a client's machine to the network. */
  attach(node: SimNode): void {
    this.cluster.network.attach(node);
    this.#nodes.push(node);
    for (const [isolated, { from, openers }] of this.#cuts) {
      if (from === "all") openers.push(this.#cut(isolated, [node]));
    }
  }

  /** Ends the run. The first failure counts, unless an escape explains it or names the line. */
  fail(who: string, thrown: unknown, isEscape = false): void {
    const first = this.failure;
    if (first !== undefined && (!isEscape || (first.isEscape && first.place !== undefined))) return;
    const place = placesOf(thrown).find(isApplication);
    if (first?.isEscape && place === undefined) return;
    this.failure = { who, thrown, place, isEscape };
  }

  step(step: TakenStep): void {
    for (const listener of this.onStep) listener(step);
  }

  /** The newest metadata of any broker. */
  image(): MetadataImage | undefined {
    const images = this.cluster.brokers.flatMap(({ running }) => running?.api.image() ?? []);
    return images.sort((left, right) => right.index - left.index)[0];
  }

  /** Whether every broker is ready and has the newest metadata, and every replica is in sync. */
  isSettled(): boolean {
    const { cluster } = this;
    const image = this.image();
    const isCurrent = (broker: SimBroker): boolean =>
      cluster.isReady(broker) && broker.running?.api.image().index === image?.index;
    if (image === undefined || !cluster.brokers.every(isCurrent)) return false;
    return [...image.topics.values()]
      .flatMap(({ partitions }) => partitions)
      .every(({ isr, leader, replicas }) => leader !== -1 && isr.length === replicas.length);
  }

  isUndisturbed(node: SimNode): boolean {
    return node.incarnation !== undefined && !node.paused && !this.#cuts.has(node);
  }

  startBroker(broker: SimBroker): void {
    if (!broker.wanted) this.timeline.add(broker.node.name, "starts");
    runOutside(() => this.cluster.start(broker));
  }

  stopBroker(broker: SimBroker): void {
    runOutside(() => this.cluster.stop(broker, STOP_TIMEOUT_MS));
  }

  thaw(node: SimNode): void {
    if (node.paused) this.timeline.add(node.name, "thaws");
    node.resume();
  }

  /** Returns a function that reconnects the machine. */
  isolate(node: SimNode, from: Cut["from"] = "all"): () => void {
    const others = from === "all" ? this.#nodes : this.cluster.brokers.map((each) => each.node);
    const earlier = this.#cuts.get(node)?.openers ?? [];
    this.#cuts.set(node, { from, openers: [...earlier, this.#cut(node, others)] });
    return () => this.#reconnect(node);
  }

  /** Reconnects and thaws every machine, and starts every broker. */
  heal(): void {
    for (const node of this.#nodes) {
      this.#reconnect(node);
      this.thaw(node);
    }
    for (const broker of this.cluster.brokers) this.startBroker(broker);
  }

  /** Suspends all machines. Their clocks go on, so each timer that came due fires afterwards. */
  skip(ms: number): void {
    const running = this.#nodes.filter(({ incarnation, paused }) => incarnation && !paused);
    this.#skippedMs += ms;
    for (const node of running) node.pause();
    this.world.schedule(ms, "skip", () => {
      for (const node of running) node.resume();
    });
  }

  /** Calls back after `delayMs` of `runningMs`, so that no machine starts in the middle of a skip. */
  afterRunning(delayMs: number, callback: () => void): void {
    const skippedBeforeMs = this.#skippedMs;
    this.world.schedule(delayMs, "stage", () => {
      if (this.#skippedMs === skippedBeforeMs) callback();
      else this.afterRunning(this.#skippedMs - skippedBeforeMs, callback);
    });
  }

  #cut(node: SimNode, others: readonly SimNode[]): () => void {
    const names = others.map(({ name }) => name);
    return this.cluster.network.cut(isolate([node.name], names), "hold");
  }

  #reconnect(node: SimNode): void {
    for (const open of this.#cuts.get(node)?.openers ?? []) open();
    if (this.#cuts.delete(node)) this.timeline.add(node.name, "is connected again");
  }

  #noteLeader({ fields, message }: LogLine): void {
    const { leader, partition, topic } = fields;
    if (!LEADER_CHANGE.test(message) || String(topic).startsWith("__")) return;
    const name = `${topic}-${partition}`;
    this.timeline.add(
      "cluster",
      leader === -1 ? `has no leader for ${name}` : `makes broker-${leader} the leader of ${name}`,
    );
  }
}

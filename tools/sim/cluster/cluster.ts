/**
 * Production brokers on simulated machines. Whoever kills one may start it again; a process that
 * ends itself is started again by a supervisor, as an operator's would.
 */

import type { BrokerConfig } from "../../../src/config/broker-config.ts";
import { remoteConfig } from "../../../src/config/remote/remote-config.ts";
import { AssertionError } from "../../../src/core/base/assert.ts";
import type { MetadataImage } from "../../../src/core/metadata/image.ts";
import { toOttlaError } from "../../../src/core/model/errors.ts";
import type { Ports } from "../../../src/ports/ports.ts";
import type { MetadataLogStatus } from "../../../src/server/quorum/metadata-log.ts";
import { parseDirectoryName } from "../../../src/server/storage/directory/replica-names.ts";
import { ExposedWatermarks, tappedBroker } from "../clients/tapped-broker.ts";
import type { SimListener } from "../clients/transport/sim-grpc-listener.ts";
import { openSimListeners } from "../clients/transport/sim-listeners.ts";
import { ObservedLogs } from "../observers/logs/observed-logs.ts";
import { ObservedQuorum } from "../observers/logs/observed-quorum.ts";
import { ObservedStates } from "../observers/logs/observed-states.ts";
import { ObservedTransactions } from "../observers/logs/observed-transactions.ts";
import { type HookArguments, Observation } from "../observers/observation.ts";
import { PositionMap } from "../observers/position-map.ts";
import { observedApi } from "../observers/requests/observed-api.ts";
import {
  type Invariant,
  isCompacted,
  partitionsOf,
  type RunContext,
} from "../observers/run-context.ts";
import type { SimDisk } from "../world/disk/sim-disk.ts";
import { SimNetwork } from "../world/network/sim-network.ts";
import { SimBucket } from "../world/objects/sim-bucket.ts";
import { type Incarnation, type LogLine, SimNode } from "../world/sim-node.ts";
import { createIncarnation } from "../world/sim-ports.ts";
import { describe, type World } from "../world/world.ts";
import {
  brokerConfig,
  brokerName,
  type ClusterShape,
  LOG_DIR,
  SESSION_TIMEOUT_MS,
} from "./cluster-config.ts";
import type { RunningBroker } from "./running-broker.ts";

/** Starts the production broker; a test of the checker may put a planted bug in between. */
export type StartBroker = (ports: Ports, config: BrokerConfig) => Promise<RunningBroker>;

export interface ClusterOptions {
  readonly world: World;
  readonly shape: ClusterShape;
  readonly startBroker: StartBroker;
}

export interface SimBroker {
  readonly id: number;
  readonly node: SimNode;
  /** Undefined while it is down or starts. */
  running: RunningBroker | undefined;
  /** Where clients come in; undefined until it listens. */
  listeners: SimListener | undefined;
  /** The newest metadata that this incarnation has applied. */
  image: MetadataImage | undefined;
  /** Whether it is meant to be up. */
  wanted: boolean;
}

const RESTART_MS = [200, 2_000] as const;
const KEEPS_UNKNOWN = "keeping a replica that the metadata does not know";

export class Cluster implements RunContext {
  readonly world: World;
  readonly network: SimNetwork;
  readonly logs = new ObservedLogs();
  readonly quorum = new ObservedQuorum();
  readonly states = new ObservedStates();
  readonly transactions = new ObservedTransactions();
  readonly brokers: readonly SimBroker[];
  readonly shape: ClusterShape;
  readonly invariants: Invariant[] = [];
  readonly #shown = new ExposedWatermarks();
  /** Whether the statement need not hold any more: more was destroyed than is promised to survive. */
  excuse: (invariant: string, detail: string) => boolean = () => false;
  /** Lines at level `error` that no fault explains end the run. */
  onLog: (line: LogLine) => void = () => {};
  readonly #startBroker: StartBroker;
  readonly #prng;
  readonly #wiped = new Set<string>();
  /** Replicas whose deletion a snapshot hid from a restarted broker. It keeps them, and warns. */
  readonly #keptUnknown = new Set<string>();
  /** Where acknowledged batches lie: see `tappedBroker`. */
  readonly #placed = new PositionMap<number>();
  readonly #observation: Observation;

  constructor(options: ClusterOptions) {
    const { world, shape } = options;
    this.world = world;
    this.shape = shape;
    this.#startBroker = options.startBroker;
    this.#prng = world.prng.fork("cluster");
    this.network = new SimNetwork(world, world.prng.fork("network"));
    this.#observation = new Observation(this, (text) => world.note(text));
    this.logs.isCompacted = (topicId) => isCompacted(this.newestImage(), topicId);
    this.brokers = Array.from({ length: shape.brokersCount }, (_, index) => this.#make(index + 1));
    world.observers.push(() => this.#observe());
    this.watch([this.#shown]);
  }

  /** The object store that the shape's properties name. */
  get bucket(): SimBucket | undefined {
    const url = remoteConfig(this.shape.properties)?.location.url;
    return url === undefined ? undefined : SimBucket.at(this.world, url);
  }

  /** Adds what is to be checked, or to hear of something. */
  watch(invariants: readonly Invariant[]): void {
    this.invariants.push(...invariants);
    this.#observation.hooks.add(invariants);
  }

  /** Those of `invariants` that listen hear of it. */
  emit<Name extends keyof Invariant>(hook: Name, ...args: HookArguments<Name>): void {
    this.#observation.hooks.emit(hook, ...args);
  }

  broker(id: number): SimBroker {
    const broker = this.brokers[id - 1];
    if (broker === undefined) throw new Error(`there is no broker ${id}`);
    return broker;
  }

  start(broker: SimBroker): void {
    broker.wanted = true;
    if (broker.node.incarnation !== undefined) return;
    const config = brokerConfig(broker.id, this.shape);
    const bucket = config.remote && SimBucket.at(this.world, config.remote.location.url);
    const { incarnation, ports } = createIncarnation(broker.node, this.network, bucket);
    this.world.note(`broker ${broker.id} starts, life ${incarnation.boot}`);
    const { hooks } = this.#observation;
    hooks.emit("onProcessStart", incarnation);
    this.#startBroker(ports, config).then(
      (started) => {
        if (!incarnation.alive) return;
        const running = { ...started, api: observedApi(started.api, incarnation, hooks) };
        broker.running = running;
        this.world.note(`broker ${broker.id} has started`);
        this.#openListeners(broker, running, incarnation, ports);
      },
      (thrown: unknown) => {
        if (!incarnation.alive) return;
        this.world.note(`broker ${broker.id} could not start: ${describe(thrown)}`);
        broker.node.crash();
        this.#restartLater(broker);
      },
    );
  }

  /** Ends the process without a word. */
  kill(broker: SimBroker, how: "crash" | "power loss"): void {
    broker.wanted = false;
    if (broker.node.incarnation === undefined) return;
    this.world.note(`broker ${broker.id}: ${how}`);
    if (how === "crash") broker.node.crash();
    else broker.node.losePower();
  }

  /** A new, empty disk for a machine that is down. */
  wipe(broker: SimBroker): void {
    this.world.note(`broker ${broker.id}: disk wiped`);
    broker.node.disk.wipe();
    this.#wiped.add(broker.node.name);
  }

  /** Something that lies on its disk is about to change: it may lack what it vouched for. */
  damage(broker: SimBroker): void {
    broker.node.disk.faultsCount++;
    this.#wiped.add(broker.node.name);
  }

  /** Its disk was replaced, or damaged, at some time in the run. */
  wasWiped(node: string): boolean {
    return this.#wiped.has(node);
  }

  get anyWiped(): boolean {
    return this.#wiped.size > 0;
  }

  /** Asks the process to stop; it exits once it has, and is cut off after `maxMs`. */
  stop(broker: SimBroker, maxMs: number): void {
    broker.wanted = false;
    const { incarnation } = broker.node;
    if (incarnation === undefined) return;
    const { running } = broker;
    if (running === undefined) {
      this.kill(broker, "crash");
      return;
    }
    this.world.note(`broker ${broker.id} is asked to stop`);
    const end = (how: string): void => {
      if (!incarnation.alive) return;
      this.world.note(`broker ${broker.id} ${how}`);
      broker.node.exit();
      if (broker.wanted) this.start(broker);
    };
    // Leaders move while the listener still answers.
    const stopped = running.stop().then(() => broker.listeners?.close());
    stopped.then(
      () => end("has stopped"),
      (thrown: unknown) => {
        if (!incarnation.alive) return;
        // A disk that fails while its logs are closed makes an unclean stop; nothing else may.
        if (broker.node.disk.faultsCount === 0) this.fail("a stop succeeds", describe(thrown));
        end(`could not stop in order: ${String(thrown)}`);
      },
    );
    this.world.schedule(maxMs, "stop deadline", () => end("was cut off while it stopped"));
  }

  pause(broker: SimBroker): void {
    this.world.note(`broker ${broker.id} is paused`);
    broker.node.pause();
    this.network.nodePaused(broker.node);
  }

  resume(broker: SimBroker): void {
    if (!broker.node.paused) return;
    this.world.note(`broker ${broker.id} goes on`);
    broker.node.resume();
  }

  newestImage(): MetadataImage {
    return this.#observation.newest;
  }

  imageOf(node: string): MetadataImage | undefined {
    return this.#at(node)?.running?.api.image();
  }

  quorumOf(node: string): MetadataLogStatus | undefined {
    return this.#at(node)?.running?.quorum?.();
  }

  get electionTimeoutMs(): number {
    return brokerConfig(1, this.shape).electionTimeoutMs;
  }

  get nodes(): readonly string[] {
    return this.brokers.map(({ node }) => node.name);
  }

  nodeOf(brokerId: number): string {
    return brokerName(brokerId);
  }

  brokerIdOf(node: string): number {
    return this.#at(node)?.id ?? -1;
  }

  diskOf(node: string): SimDisk {
    const broker = this.#at(node);
    if (broker === undefined) throw new Error(`there is no machine ${node}`);
    return broker.node.disk;
  }

  incarnationOf(node: string): Incarnation | undefined {
    return this.#at(node)?.node.incarnation;
  }

  isRunning(node: string): boolean {
    return this.#at(node)?.running !== undefined;
  }

  /** To be told whenever everybody is up and in sync. */
  rest(): void {
    this.#observation.hooks.emit("onRest");
  }

  #at(node: string): SimBroker | undefined {
    return this.brokers.find((broker) => broker.node.name === node);
  }

  fail(invariant: string, detail: string): void {
    if (!this.excuse(invariant, detail)) this.world.fail(invariant, detail);
  }

  /** Calls every invariant's `atEnd`. */
  finish(): void {
    this.#observation.hooks.emit("atEnd");
  }

  /**
   * Every broker runs on the newest metadata, which has this life of it unfenced, and every replica
   * is in sync. One that was back before anybody missed it is still to be expelled from every ISR.
   */
  get atRest(): boolean {
    for (const broker of this.brokers) {
      const { running, image } = broker;
      if (running === undefined || image?.index !== this.newestImage().index) return false;
      if (running.isReady?.() === false) return false;
    }
    for (const [, partition] of partitionsOf(this.newestImage())) {
      if (partition.leader === -1 || partition.isr.length !== partition.replicas.length) {
        return false;
      }
    }
    return true;
  }

  /** Directories of replicas on brokers that are to have none of that partition, or not any more. */
  get strays(): readonly string[] {
    const found: string[] = [];
    for (const { id, node } of this.brokers) {
      for (const name of node.disk.list(`${LOG_DIR}/logs`)) {
        const replica = parseDirectoryName(name);
        if (replica === undefined) continue;
        if (this.#keptUnknown.has(`${id} ${replica.topicId}-${replica.partition}`)) continue;
        const topic = this.newestImage().topics.get(replica.topicId);
        const partition = topic?.partitions[replica.partition];
        if (partition?.replicas.includes(id) !== true) found.push(`${node.name} ${name}`);
      }
    }
    return found;
  }

  isFenced(broker: SimBroker): boolean {
    return this.newestImage().brokers.get(broker.id)?.fenced === true;
  }

  /** Whether it leads a partition, or one has no leader. */
  leads(broker: SimBroker): boolean {
    for (const [, { leader }] of partitionsOf(this.newestImage())) {
      if (leader === -1 || leader === broker.id) return true;
    }
    return false;
  }

  describe(): string {
    const lines: string[] = [];
    for (const { id, running, image, node } of this.brokers) {
      const state = running === undefined ? (node.incarnation ? "starts" : "down") : "runs";
      lines.push(`broker ${id} ${state}, metadata ${image?.index ?? "none"}`);
    }
    if (this.strays.length > 0) lines.push(`strays ${this.strays.join(", ")}`);
    for (const [key, partition] of partitionsOf(this.newestImage())) {
      const { leader, leaderEpoch, isr, elr, partitionEpoch } = partition;
      const ends = partition.replicas.map((id) => {
        return `${id}:${this.logs.log(this.nodeOf(id), key)?.endOffset ?? 0}`;
      });
      lines.push(
        `${key} leader ${leader} epoch ${leaderEpoch}/${partitionEpoch} ISR ${isr.join(",")} ELR ${elr.join(",")} ends ${ends.join(" ")}`,
      );
    }
    for (const { id, fenced, epoch } of this.newestImage().brokers.values()) {
      lines.push(`registration of broker ${id}: epoch ${epoch}${fenced ? ", fenced" : ""}`);
    }
    return lines.join("; ");
  }

  #make(id: number): SimBroker {
    const name = brokerName(id);
    const node = new SimNode({ world: this.world, name, prng: this.world.prng.fork(name) });
    const broker: SimBroker = {
      id,
      node,
      running: undefined,
      listeners: undefined,
      image: undefined,
      wanted: false,
    };
    this.network.attach(node);
    this.#observation.attach(node);
    node.onEnd.push(() => {
      broker.running = undefined;
      broker.listeners = undefined;
      broker.image = undefined;
    });
    node.onLog = (line) => {
      const { topicId, partition } = line.fields;
      if (line.message === KEEPS_UNKNOWN) this.#keptUnknown.add(`${id} ${topicId}-${partition}`);
      this.onLog(line);
    };
    node.onKilled = (reason) => {
      this.world.note(`broker ${id} was killed: ${reason}`);
      this.#restartLater(broker);
    };
    node.onFatal = (reason, cause) => {
      const why = cause === undefined ? "" : ` (${describe(cause)})`;
      this.world.note(`broker ${id} ended itself: ${reason}${why}`);
      // A disk that fails may end it, and excuses no state that the program held to be impossible.
      const isExcused = node.disk.faultsCount > 0 || this.#isRejectedAsDuplicate(cause);
      if (!isExcused || isAssertion(cause)) {
        this.fail("a broker does not end itself", reason + why);
      }
      this.#restartLater(broker);
    };
    return broker;
  }

  /** A controller whose clock stands still cannot see the session of a former life run out. */
  #isRejectedAsDuplicate(cause: unknown): boolean {
    if (toOttlaError(cause).code !== "DUPLICATE_BROKER_REGISTRATION") return false;
    return this.brokers.some(
      ({ node }) =>
        this.quorumOf(node.name)?.role === "leader" &&
        node.clock.stoodStillWithin(SESSION_TIMEOUT_MS),
    );
  }

  #openListeners(
    broker: SimBroker,
    { api }: RunningBroker,
    incarnation: Incarnation,
    ports: Ports,
  ): void {
    const tap = { cluster: this, incarnation, placed: this.#placed, shown: this.#shown };
    const config = brokerConfig(broker.id, this.shape);
    openSimListeners({ broker: tappedBroker(api, tap), ports, config }).then(
      (listeners) => {
        if (incarnation.alive) broker.listeners = listeners;
      },
      (thrown: unknown) => this.fail("a listener opens", describe(thrown)),
    );
  }

  #restartLater(broker: SimBroker): void {
    const delay = this.#prng.between(...RESTART_MS);
    this.world.schedule(delay, "supervisor", () => {
      if (broker.wanted) this.start(broker);
    });
  }

  /** Only those that ran in the event can have changed. */
  #observe(): void {
    const { eventsCount } = this.world;
    for (const broker of this.brokers) {
      if (broker.node.ranInEvent === eventsCount) this.#observation.look(broker);
    }
    this.#observation.hooks.emit("afterEvent");
  }
}

function isAssertion(thrown: unknown): boolean {
  if (thrown instanceof AssertionError) return true;
  return thrown instanceof Error && thrown.cause !== undefined && isAssertion(thrown.cause);
}

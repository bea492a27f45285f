/**
 * Production brokers on simulated machines. A broker that is killed stays down until it is started
 * again. A supervisor restarts one that ends itself. The protected methods let observers look in.
 */

import type { Prng } from "../../core/base/prng.ts";
import type { BrokerConfig } from "../../core/config/broker-config.ts";
import type { MetadataImage } from "../../core/metadata/image.ts";
import type { RegistryCopy } from "../../server/operations/produce/schema-demands.ts";
import { openSimGrpcListener, type SimListener } from "../transport/sim-grpc-listener.ts";
import { SimNetwork } from "../world/network/sim-network.ts";
import { SimBucket } from "../world/objects/sim-bucket.ts";
import { type Incarnation, SimNode } from "../world/sim-node.ts";
import { createIncarnation, type SimProcess } from "../world/sim-ports.ts";
import { describe, type World } from "../world/world.ts";
import { brokerName } from "./broker-settings.ts";
import { startProductionBroker } from "./production-broker.ts";
import type { RunningBroker } from "./running-broker.ts";

export interface SimBroker {
  readonly id: number;
  readonly node: SimNode;
  /** Undefined while it is down or starts. */
  running: RunningBroker | undefined;
  /** Where clients come in; undefined until it listens. */
  listeners: SimListener | undefined;
  /** The newest metadata that an observer has seen this incarnation apply. */
  image: MetadataImage | undefined;
  /** Whether it is meant to be up. */
  wanted: boolean;
}

const RESTART_MS = [200, 2_000] as const;

export class SimCluster {
  readonly world: World;
  readonly network: SimNetwork;
  /** Where brokers look up the schemas that topics demand. */
  registry: (() => Promise<RegistryCopy>) | undefined;
  readonly #brokers: SimBroker[] = [];
  readonly #configOf: (id: number) => BrokerConfig;
  readonly #prng: Prng;

  /** `configOf` is called at each start of a broker. */
  constructor(world: World, configOf: (id: number) => BrokerConfig) {
    this.world = world;
    this.#configOf = configOf;
    this.#prng = world.prng.fork("cluster");
    this.network = new SimNetwork(world, world.prng.fork("network"));
  }

  get brokers(): readonly SimBroker[] {
    return this.#brokers;
  }

  broker(id: number): SimBroker {
    const broker = this.brokers[id - 1];
    if (broker === undefined) throw new Error(`there is no broker ${id}`);
    return broker;
  }

  /** Adds a machine for the next broker id, without starting the broker. */
  addBroker(): SimBroker {
    const id = this.#brokers.length + 1;
    const name = brokerName(id);
    const node = new SimNode({ world: this.world, name, prng: this.world.prng.fork(name) });
    const down = { running: undefined, listeners: undefined, image: undefined };
    const broker: SimBroker = { id, node, wanted: false, ...down };
    this.#brokers.push(broker);
    this.attach(broker);
    node.onEnd.push(() => Object.assign(broker, down));
    node.onKilled = (reason) => {
      this.note(`broker ${id} was killed: ${reason}`);
      this.#restartLater(broker);
    };
    node.onFatal = (reason, cause) => {
      const why = cause === undefined ? "" : ` (${describe(cause)})`;
      this.note(`broker ${id} ended itself: ${reason}${why}`);
      if (!this.mayEndItself(broker, cause))
        this.fail("a broker does not end itself", reason + why);
      this.#restartLater(broker);
    };
    return broker;
  }

  start(broker: SimBroker): void {
    broker.wanted = true;
    if (broker.node.incarnation !== undefined) return;
    const config = this.#configOf(broker.id);
    this.network.keepaliveTimeoutsMs.set(broker.node.name, config.sessionTimeoutMs);
    const bucket = config.remote && SimBucket.at(this.world, config.remote.location.url);
    const process = createIncarnation(broker.node, this.network, bucket);
    const { incarnation } = process;
    this.note(`broker ${broker.id} starts, life ${incarnation.boot}`);
    this.launch(process, config).then(
      (started) => {
        if (!incarnation.alive) return;
        if (this.registry && started.schemaDemands)
          started.schemaDemands.loadRegistry = this.registry;
        broker.running = this.wrap(started, incarnation);
        this.note(`broker ${broker.id} has started`);
        this.listen(broker.running, process, config).then(
          (listeners) => {
            if (incarnation.alive) broker.listeners = listeners;
          },
          (thrown: unknown) => this.fail("a listener opens", describe(thrown)),
        );
      },
      (thrown: unknown) => {
        if (!incarnation.alive) return;
        this.note(`broker ${broker.id} could not start: ${describe(thrown)}`);
        broker.node.crash();
        this.#restartLater(broker);
      },
    );
  }

  /** Ends the process without a word. */
  kill(broker: SimBroker, how: "crash" | "power loss"): void {
    broker.wanted = false;
    if (broker.node.incarnation === undefined) return;
    this.note(`broker ${broker.id}: ${how}`);
    if (how === "crash") broker.node.crash();
    else broker.node.losePower();
  }

  /** Replaces the disk of a machine that is down with an empty one. */
  wipe(broker: SimBroker): void {
    this.note(`broker ${broker.id}: disk wiped`);
    broker.node.disk.wipe();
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
    this.note(`broker ${broker.id} is asked to stop`);
    const end = (how: string): void => {
      if (!incarnation.alive) return;
      this.note(`broker ${broker.id} ${how}`);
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
    this.note(`broker ${broker.id} is paused`);
    broker.node.pause();
    this.network.nodePaused(broker.node);
  }

  resume(broker: SimBroker): void {
    if (!broker.node.paused) return;
    this.note(`broker ${broker.id} goes on`);
    broker.node.resume();
  }

  /** Whether the broker is unfenced and accepts clients. */
  isReady({ listeners, running }: SimBroker): boolean {
    return listeners !== undefined && running?.isReady?.() !== false;
  }

  note(text: string): void {
    this.world.note(text);
  }

  fail(invariant: string, detail: string): void {
    this.world.fail(invariant, detail);
  }

  protected attach({ node }: SimBroker): void {
    this.network.attach(node);
  }

  protected launch({ ports }: SimProcess, config: BrokerConfig): Promise<RunningBroker> {
    return startProductionBroker(ports, config);
  }

  protected wrap(started: RunningBroker, _incarnation: Incarnation): RunningBroker {
    return started;
  }

  protected listen(
    { api }: RunningBroker,
    { ports }: SimProcess,
    config: BrokerConfig,
  ): Promise<SimListener> {
    return openSimGrpcListener({ broker: api, ports, config });
  }

  protected mayEndItself(_broker: SimBroker, _cause: unknown): boolean {
    return false;
  }

  #restartLater(broker: SimBroker): void {
    const delay = this.#prng.between(...RESTART_MS);
    this.world.schedule(delay, "supervisor", () => {
      if (broker.wanted) this.start(broker);
    });
  }
}

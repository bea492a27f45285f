/** The machines of a scale run, and what they cost. No invariant watches them. */
import type { BrokerConfig } from "../../../src/core/config/broker-config.ts";
import { parseBrokerConfig } from "../../../src/core/config/parse-broker-config.ts";
import { EMPTY_IMAGE } from "../../../src/core/metadata/image.ts";
import { type BrokerEpoch, NONE } from "../../../src/core/model/ids.ts";
import type { RaftStreamMessage } from "../../../src/core/raft/messages.ts";
import {
  brokerName,
  INTERNAL_PORT,
  LOG_DIR,
} from "../../../src/simulation/cluster/broker-settings.ts";
import { SimNetwork } from "../../../src/simulation/world/network/sim-network.ts";
import { SimNode } from "../../../src/simulation/world/sim-node.ts";
import { createIncarnation } from "../../../src/simulation/world/sim-ports.ts";
import { describe, type SimEvent, type World } from "../../../src/simulation/world/world.ts";
import { Census } from "./census.ts";
import { Costs } from "./costs.ts";
import { dropPayloads, startMetadataNode } from "./metadata-node.ts";
import { type ScaleNode, startWholeBroker } from "./scale-node.ts";

export const VOTERS_COUNT = 3;
export const RACKS_COUNT = 3;
/** The resolution of every reported time. */
const POLL_MS = 10;
const WAIT_MAX_MS = 600_000;

export interface ScaleShape {
  readonly brokersCount: number;
  /** Whether brokers run whole, or as in `metadata-node.ts`. */
  readonly whole: boolean;
}

export class Machine extends SimNode {
  readonly id: number;
  running: ScaleNode | undefined;
  cleanShutdownEpoch: BrokerEpoch = NONE;
  onEvent: () => void = () => {};

  constructor(world: World, id: number) {
    super({ world, name: brokerName(id), prng: world.prng.fork(brokerName(id)) });
    this.id = id;
  }

  get rack(): number {
    return (this.id - 1) % RACKS_COUNT;
  }

  override take(event: SimEvent): void {
    this.onEvent();
    super.take(event);
  }
}

export class ScaleCluster {
  readonly world: World;
  readonly network: SimNetwork;
  readonly machines: readonly Machine[];
  readonly costs = new Costs();
  /** How often each warning and error was logged. */
  readonly warnings = new Map<string, number>();
  readonly #shape: ScaleShape;
  #census = new Census(EMPTY_IMAGE);

  constructor(world: World, shape: ScaleShape) {
    this.world = world;
    this.#shape = shape;
    this.network = new SimNetwork(world, world.prng.fork("network"));
    this.network.onSend.push((sent) => this.costs.onSend(sent));
    this.network.onDeliver.push(({ to, channel, message }) => {
      if (channel !== "raft") return;
      const delivered = message as RaftStreamMessage;
      const isWhole = this.#buildsImage((to.node as Machine).id);
      if (!isWhole) dropPayloads(delivered);
      if (delivered.type !== "hello" || (isWhole && this.#buildsImage(delivered.node.id))) return;
      // A log without payloads has another digest.
      Object.assign(delivered, { committed: undefined });
    });
    world.observers.push(() => this.costs.eventEnded());
    this.machines = Array.from({ length: shape.brokersCount }, (_, at) => this.#make(at + 1));
  }

  /** Of the newest image that a voter has applied. */
  get census(): Census {
    let { image } = this.#census;
    for (const { running } of this.machines.slice(0, VOTERS_COUNT)) {
      const own = running?.image();
      if (own !== undefined && own.index > image.index) image = own;
    }
    if (image !== this.#census.image) this.#census = new Census(image);
    return this.#census;
  }

  get controller(): Machine {
    const found = this.machines.find(({ running }) => running?.leadsQuorum());
    if (found === undefined) throw new Error("there is no active controller");
    return found;
  }

  /** Whether every running broker has applied the newest metadata. */
  get isPublished(): boolean {
    const { index } = this.census.image;
    return this.machines.every(({ running }) => (running?.appliedIndex() ?? index) >= index);
  }

  /** Whether every broker runs and is unfenced, and every replica is in sync. */
  get isHealthy(): boolean {
    const { image, underReplicated } = this.census;
    const serves = ({ id, running }: Machine): boolean => {
      const broker = image.brokers.get(id);
      return broker?.fenced === false && broker.epoch === running?.brokerEpoch();
    };
    return underReplicated.size === 0 && this.machines.every(serves) && this.isPublished;
  }

  start(machine: Machine): void {
    const { ports } = createIncarnation(machine, this.network);
    const config = configOf(machine);
    const { id, cleanShutdownEpoch } = machine;
    machine.cleanShutdownEpoch = NONE;
    const buildsImage = this.#buildsImage(id);
    const started = this.#shape.whole
      ? startWholeBroker(ports, config)
      : startMetadataNode(ports, { config, buildsImage, cleanShutdownEpoch });
    started.then(
      (running) => {
        machine.running = running;
      },
      (thrown: unknown) => this.world.fail("a broker starts", describe(thrown)),
    );
  }

  async stop(machine: Machine): Promise<void> {
    const running = machine.running as ScaleNode;
    machine.cleanShutdownEpoch = running.brokerEpoch();
    await this.world.settle(running.stop(), WAIT_MAX_MS);
    machine.exit();
  }

  /** Runs the cluster until the condition holds. Throws after ten virtual minutes. */
  async until(what: string, condition: () => boolean): Promise<void> {
    const endMs = this.world.nowMs + WAIT_MAX_MS;
    while (!condition()) {
      if (this.world.nowMs > endMs) throw new Error(`not within ${WAIT_MAX_MS} ms: ${what}`);
      const { census } = this;
      for (const { running } of this.machines) running?.act?.(census);
      await this.world.runFor(POLL_MS);
    }
  }

  #buildsImage(id: number): boolean {
    return this.#shape.whole || id <= VOTERS_COUNT || id === this.#shape.brokersCount;
  }

  #make(id: number): Machine {
    const { world, costs, warnings } = this;
    const machine = new Machine(world, id);
    this.network.attach(machine);
    machine.onEnd.push(() => {
      machine.running = undefined;
    });
    machine.onFatal = (reason, cause) =>
      world.fail("a broker does not end itself", `broker ${id}: ${reason} (${describe(cause)})`);
    machine.onLog = ({ level, message }) => {
      if (level === "debug" || level === "info") return;
      warnings.set(message, (warnings.get(message) ?? 0) + 1);
    };
    if (id <= VOTERS_COUNT) {
      machine.onEvent = () => {
        // During an election every voter counts, so that the takeover is included.
        const leader = this.machines
          .slice(0, VOTERS_COUNT)
          .find(({ running }) => running?.leadsQuorum());
        if ((leader ?? machine) === machine) costs.eventBegins("controller");
      };
    } else if (id === this.#shape.brokersCount) machine.onEvent = () => costs.eventBegins("broker");
    return machine;
  }
}

/** The shipped defaults, apart from a short wait for the leader balancing. */
function configOf({ id, name, rack }: Machine): BrokerConfig {
  const voters = Array.from(
    { length: VOTERS_COUNT },
    (_, at) => `${at + 1}@${brokerName(at + 1)}:${INTERNAL_PORT}`,
  );
  return parseBrokerConfig(
    new Map([
      ["node.id", String(id)],
      ["broker.rack", `rack-${rack}`],
      ["log.dirs", LOG_DIR],
      ["listeners", `INTERNAL://${name}:${INTERNAL_PORT}`],
      ["controller.quorum.voters", voters.join()],
      ["leader.imbalance.check.interval.seconds", "5"],
    ]),
  );
}

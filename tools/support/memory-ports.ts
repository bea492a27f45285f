/**
 * Working ports in memory for unit tests: the simulator's twins on one machine, without faults.
 *
 * Time is virtual. Either the test moves it (`world.runFor`, `world.settle(promise)`), or it runs
 * by itself (`auto`), jumping to the next event whenever all that could run has run, so that a
 * test simply awaits what it calls.
 */

import { Prng } from "../../src/core/base/prng.ts";
import type { Ports } from "../../src/ports/ports.ts";
import { SimNetwork } from "../../src/simulation/world/network/sim-network.ts";
import { SimBucket } from "../../src/simulation/world/objects/sim-bucket.ts";
import type { SimMeter } from "../../src/simulation/world/sim-meter.ts";
import { type LogLine, SimNode } from "../../src/simulation/world/sim-node.ts";
import { createIncarnation, type SimProcess } from "../../src/simulation/world/sim-ports.ts";
import { World } from "../../src/simulation/world/world.ts";

export interface MemoryPortsOptions {
  /** Default 1. */
  readonly seed?: number;
  /** Default true. */
  readonly auto?: boolean;
  /** Also the host name; default "node-1". */
  readonly name?: string;
  /** Share these to put several machines into one world. */
  readonly world?: World;
  readonly network?: SimNetwork;
  /** Gives the ports an object store. Machines of one world with the same URL share it. */
  readonly storeUrl?: string;
}

export interface MemoryPorts {
  /** Of the present life; `restart` replaces them. */
  readonly ports: Ports;
  readonly meter: SimMeter;
  readonly world: World;
  readonly network: SimNetwork;
  readonly node: SimNode;
  /** Undefined without `storeUrl`. */
  readonly bucket: SimBucket | undefined;
  readonly logs: readonly LogLine[];
  /** Reasons given to `fatal`. */
  readonly fatals: readonly string[];
  /** Ends the present life and begins the next on the same disk. Default: a process crash. */
  restart(how?: "crash" | "power loss"): Ports;
  /** Stops the automatic clock. */
  dispose(): void;
}

export function createMemoryPorts(options: MemoryPortsOptions = {}): MemoryPorts {
  const world = options.world ?? new World(options.seed ?? 1);
  const network = options.network ?? new SimNetwork(world, new Prng(options.seed ?? 1));
  const name = options.name ?? "node-1";
  const node = new SimNode({ world, name, prng: world.prng.fork(name) });
  network.attach(node);
  const logs: LogLine[] = [];
  const fatals: string[] = [];
  node.onLog = (line) => logs.push(line);
  node.onFatal = (reason) => fatals.push(reason);
  const bucket = options.storeUrl === undefined ? undefined : SimBucket.at(world, options.storeUrl);
  let life: SimProcess = createIncarnation(node, network, bucket);
  const stop = (options.auto ?? true) && options.world === undefined ? world.startAuto() : () => {};
  return {
    get ports() {
      return life.ports;
    },
    get meter() {
      return life.meter;
    },
    world,
    network,
    node,
    bucket,
    logs,
    fatals,
    restart(how = "crash") {
      if (how === "crash") node.crash();
      else node.losePower();
      life = createIncarnation(node, network, bucket);
      return life.ports;
    },
    dispose: stop,
  };
}

/** `sim.process`: starts the instances of a program, and gives the test control over them. */
import { invalidArgument } from "../../client/arguments.ts";
import { integer } from "../../client/shapes.ts";
import {
  checkFunction,
  duration,
  parseCrashOptions,
  parseInstanceOptions,
  parseProcessOptions,
  parseStopOptions,
} from "../options.ts";
import { seconds } from "../report/timeline.ts";
import type { SimulatedProcess, Simulation } from "../types.ts";
import { Machine } from "./machine.ts";
import type { Stage } from "./stage.ts";
import { waitUntil } from "./waits.ts";

export function processStarter(
  stage: Stage,
  machines: Map<string, Machine>,
): Simulation["process"] {
  return (name, main, given) => {
    if (typeof name !== "string" || !/^[\w.-]{1,100}$/.test(name)) {
      throw invalidArgument("name", name, 'up to 100 letters, digits, ".", "_" and "-"');
    }
    if (name === "broker" || machines.has(`${name}-0`))
      throw invalidArgument("name", name, "a name that is not in use");
    checkFunction("main", main);
    const options = parseProcessOptions(given);
    const instances = Array.from({ length: options.instances ?? 1 }, (_, instance) => {
      const machine = new Machine(stage, {
        ...options,
        name: `${name}-${instance}`,
        instance,
        main,
      });
      machines.set(machine.name, machine);
      machine.start();
      return machine;
    });
    return processControls(stage, instances);
  };
}

function processControls(stage: Stage, instances: readonly Machine[]): SimulatedProcess {
  const chosen = (options: unknown): readonly Machine[] => {
    const { instance } = parseInstanceOptions(options);
    if (instance === undefined) return instances;
    return [instances[integer(0, instances.length - 1)(instance, "instance")] as Machine];
  };
  const hit = (options: unknown, text: string): readonly Machine[] => {
    const machines = chosen(options);
    for (const { name } of machines) stage.timeline.addFault(name, text);
    return machines;
  };
  return {
    crash(given) {
      const { instance, ...how } = parseCrashOptions(given);
      const text =
        (how.powerLoss ? "loses power" : "crashes") + (how.wipe ? " and loses its disk" : "");
      for (const machine of hit({ instance }, text)) machine.crash(how);
    },
    freeze(ms, options) {
      const text = `freezes for ${seconds(duration(ms, "ms"))}`;
      for (const machine of hit(options, text)) machine.freeze(ms);
    },
    isolate(options) {
      const cuts = hit(options, "is cut off").map(({ node }) => stage.isolate(node));
      return () => {
        for (const reconnect of cuts) reconnect();
      };
    },
    async stop(options) {
      const { instance, signal } = parseStopOptions(options);
      const processes = chosen({ instance }).map((machine) => {
        machine.stop(signal);
        return machine.node.incarnation;
      });
      await waitUntil(
        stage,
        () => !processes.some((each) => each?.alive),
        "the process still runs",
      );
    },
    start(options) {
      for (const machine of chosen(options)) machine.start();
    },
  };
}

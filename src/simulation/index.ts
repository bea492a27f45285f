/**
 * `ottla/simulation`: an application's clients against real brokers, on virtual time and with faults.
 *
 *     await simulate({ topics: ["orders"], faults: ["processes"] }, async (sim) => {
 *       sim.process("billing", ({ clientOptions }) => runBilling(clientOptions));
 *       await sim.runFor(10_000);
 *     });
 */
/// <reference types="node" preserve="true" />

export type {
  CrashOptions,
  FaultClass,
  HealOptions,
  InstanceOptions,
  KillBrokerOptions,
  ProcessOptions,
  SimulateOptions,
  StopOptions,
  UntilOptions,
} from "./options.ts";
export { SimulationError } from "./report/simulation-error.ts";
export { simulate } from "./simulate.ts";
export type {
  ProcessContext,
  SeedResult,
  SimulatedClientOptions,
  SimulatedProcess,
  Simulation,
} from "./types.ts";

import { systemDiagnostics } from "../../adapters/system/system-diagnostics.ts";
import type { ClientEnvironment } from "../../client/environment.ts";
import type { Ports } from "../../ports/ports.ts";
import { SimTransport } from "./sim-transport.ts";

/** Faults are the purpose of a simulation, so its clients do not warn the real process of them. */
const QUIET = { ...systemDiagnostics, warn: (): void => undefined };

/** The `environment` option that runs the SDK's clients in a simulated process. */
export function simEnvironment(ports: Ports): ClientEnvironment {
  const { clock, codecs, files, random, stores, timers } = ports;
  const transport = new SimTransport(ports);
  return { clock, timers, random, codecs, transport, disk: { files, stores }, diagnostics: QUIET };
}

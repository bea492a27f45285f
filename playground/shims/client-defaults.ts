/** Replaces the modules through which the SDK reaches Node. Every client here is simulated. */
import type { ClientEnvironment } from "../../src/client/environment.ts";
import type { Diagnostics } from "../../src/ports/diagnostics.ts";

export const clientEnvironment = (simulated: ClientEnvironment): ClientEnvironment => simulated;

export const systemDiagnostics: Diagnostics = {
  channel: () => ({ hasSubscribers: false, publish: () => {} }),
  warn: console.warn,
};

export const isCalledByStream = (): boolean => false;

function refuseTls(): never {
  throw new Error("the playground has no TLS");
}

export { refuseTls as ClientTls, refuseTls as tlsProblem };

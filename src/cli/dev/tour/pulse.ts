/** Tells which brokers respond. A frozen process still accepts connections, so only a request shows it. */
import { get } from "node:http";
import { LOOPBACK } from "../../../main/local-cluster.ts";

/** Shorter than the 5 s after which the console reports its server as down. */
const TIMEOUT_MS = 2_500;
export const PULSE_MS = 500;

interface Probe {
  readonly result: Promise<boolean>;
  /** Infinity while the probe runs. */
  endedMs: number;
  isSilent: boolean;
}

export class Pulse {
  readonly #probes = new Map<number, Probe>();

  /** A broker that was silent counts as silent until it answers, so only one request waits for it. */
  async responds(port: number): Promise<boolean> {
    const known = this.#probes.get(port);
    const isFresh = known !== undefined && performance.now() - known.endedMs < PULSE_MS;
    const probe = isFresh ? known : this.#start(port, known?.isSilent ?? false);
    return !probe.isSilent && (await probe.result);
  }

  #start(port: number, isSilent: boolean): Probe {
    const result = ask(port).then((answered) => {
      probe.endedMs = performance.now();
      probe.isSilent = !answered;
      return answered;
    });
    const probe: Probe = { result, endedMs: Infinity, isSilent };
    this.#probes.set(port, probe);
    return probe;
  }
}

function ask(port: number): Promise<boolean> {
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  return new Promise((resolve) => {
    get({ host: LOOPBACK, port, path: "/health/live", agent: false, signal }, (response) => {
      response.on("error", () => undefined).resume();
      resolve(true);
    }).on("error", () => resolve(false));
  });
}

/**
 * A run's schema registry: the brokers' routes and rules, on a machine that no fault hits. It has
 * stand-ins for the few members of a broker and of an HTTP exchange that the routes use.
 */
import type { Exchange } from "../../api/http/exchange.ts";
import { serve } from "../../api/http/registry/api.ts";
import { REGISTRY_TYPE, registryRefusal } from "../../api/http/registry/errors.ts";
import { Registry } from "../../api/services/registry/registry.ts";
import { parseResponse } from "../../client/schema/http-client.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { Ports } from "../../ports/ports.ts";
import { runJob } from "../../schema/run-job.ts";
import { SchemaWorker } from "../../schema/worker.ts";
import type { BrokerAccess, CallerApi } from "../../server/access/caller-api.ts";
import { internalCaller } from "../../server/operations/caller.ts";
import type { RegistryCopy } from "../../server/operations/produce/schema-demands.ts";
import type { SchemaLog } from "../../server/operations/schema-log.ts";
import type { SimCluster } from "../cluster/sim-cluster.ts";
import { SimNode } from "../world/sim-node.ts";
import { createIncarnation } from "../world/sim-ports.ts";
import { memoryLog } from "./memory-log.ts";

const NAME = "registry";
const ORIGIN = new URL(`http://${NAME}`);
const BROKER = {
  brokerId: 0,
  image: () => ({ clusterId: "simulation" }),
  allows: () => true,
  holds: () => true,
  refusal: () => undefined,
  audited: (_entry: unknown, result: unknown) => result,
} satisfies Partial<Record<keyof CallerApi, unknown>>;

export class SimRegistry {
  readonly #ports: Ports;
  readonly #registry: Registry;

  constructor({ network, world }: SimCluster) {
    const node = new SimNode({ world, name: NAME, prng: world.prng.fork(NAME) });
    const { ports } = createIncarnation(node, network);
    this.#ports = ports;
    this.#registry = new Registry({
      ports,
      broker: { as: () => BROKER } as unknown as BrokerAccess,
      log: memoryLog(BROKER.brokerId) as SchemaLog,
      worker: new SchemaWorker(ports.timers, {}, { run: async (job) => runJob(job), close() {} }),
      interBrokerListenerName: NAME,
    });
  }

  get copy(): RegistryCopy {
    return this.#registry.copy;
  }

  /** Resolves and rejects as the client's `request` does. */
  async answer(method: string, target: string, body: object | undefined): Promise<unknown> {
    const [path, ...query] = target.split("?");
    const response = { status: 200, text: "" };
    const exchange = {
      method,
      path,
      query: new URLSearchParams(query.join("?")),
      mediaType: REGISTRY_TYPE,
      request: { headers: {} },
      response: { setHeader() {} },
      caller: internalCaller(NAME, NAME),
      broker: BROKER,
      context: { registry: async () => this.#registry, version: "simulation" },
      turns: this.#ports.turns,
      signal: new AbortController().signal,
      accepts: () => true,
      holdElements() {},
      body: async () => Buffer.from(JSON.stringify(body) ?? ""),
      send(_status: number, _headers: object, text: string) {
        response.text = text;
      },
      sendPieces(_headers: object, pieces: Iterable<string>) {
        response.text = [...pieces].join("");
      },
    } satisfies Partial<Record<keyof Exchange, unknown>>;
    try {
      await serve(exchange as unknown as Exchange);
    } catch (thrown) {
      if (!(thrown instanceof OttlaError)) throw thrown;
      const refusal = registryRefusal(thrown);
      return parseResponse(ORIGIN, { status: refusal.status, text: JSON.stringify(refusal.body) });
    }
    return parseResponse(ORIGIN, response);
  }
}

/**
 * Connects a broker process to the gateway. Every broker answers the calls that other brokers
 * forward, but it loads a gateway of its own only when one of its APIs needs it.
 */
import { ForwardedCalls } from "../api/grpc/forwarded-calls.ts";
import type { Gateway } from "../api/services/gateway/gateway.ts";
import type { Registry } from "../api/services/registry/registry.ts";
import { assert } from "../core/base/assert.ts";
import type { BrokerConfig } from "../core/config/broker-config.ts";
import type { PeerHandlers, PeerNetwork } from "../ports/peer-network.ts";
import type { Ports } from "../ports/ports.ts";
import type { Broker } from "../server/broker/broker.ts";
import type { Caller } from "../server/operations/caller.ts";

export class GatewayHost {
  /** The network for the broker: its listener also accepts the gateway channel. */
  readonly network: PeerNetwork;
  readonly #ports: Ports;
  readonly #config: BrokerConfig;
  #attached: { readonly broker: Broker; readonly calls: ForwardedCalls } | undefined;
  #gateway: Promise<Gateway> | undefined;
  #registry: Promise<Registry> | undefined;

  constructor(ports: Ports, config: BrokerConfig) {
    this.#ports = ports;
    this.#config = config;
    const { network } = ports;
    this.network = {
      open: (to, channel) => network.open(to, channel),
      listen: (address, handlers) =>
        network.listen(address, { ...handlers, gateway: this.#accept }),
    };
  }

  attach(broker: Broker): void {
    const registry = async (caller: Caller, request: Uint8Array): Promise<Uint8Array> =>
      (await this.loadRegistry()).answer(caller, request);
    const calls = new ForwardedCalls({
      broker,
      registry,
      ports: this.#ports,
      config: this.#config,
    });
    this.#attached = { broker, calls };
    broker.schemaDemands.loadRegistry = async () => (await this.loadRegistry()).copy;
  }

  load(): Promise<Gateway> {
    assert(this.#attached !== undefined, "listeners open after the broker has started");
    const { broker } = this.#attached;
    const { interBrokerListenerName } = this.#config;
    const options = { broker, ports: this.#ports, interBrokerListenerName, accept: this.#accept };
    this.#gateway ??= import("../api/services/gateway/gateway.ts").then(
      ({ Gateway }) => new Gateway(options),
    );
    return this.#gateway;
  }

  /** The leader of `_schemas` loads the registry for other brokers, even if it has no HTTP API. */
  loadRegistry(): Promise<Registry> {
    assert(this.#attached !== undefined, "listeners open after the broker has started");
    const { broker } = this.#attached;
    const { interBrokerListenerName } = this.#config;
    const options = { broker, log: broker.schemaLog, ports: this.#ports, interBrokerListenerName };
    this.#registry ??= import("../api/services/registry/registry.ts").then(
      ({ Registry }) => new Registry(options),
    );
    return this.#registry;
  }

  async close(): Promise<void> {
    (await this.#registry)?.close();
    (await this.#gateway)?.close();
  }

  /** A broker listens while it still recovers its logs. The caller retries a call from then. */
  readonly #accept: NonNullable<PeerHandlers["gateway"]> = (stream) => {
    if (this.#attached === undefined) stream.close();
    else this.#attached.calls.accept(stream);
  };
}

/** Loads the TLS files of a broker's listeners. A broker without TLS loads none of that code. */
import type { GrpcPeerNetwork } from "../adapters/peers/grpc-peer-network.ts";
import type { TlsAcceptor } from "../adapters/tls/acceptor.ts";
import type { TlsPorts } from "../adapters/tls/credentials.ts";
import { assert } from "../core/base/assert.ts";
import type { BrokerConfig } from "../core/config/broker-config.ts";
import { interBrokerSettingsOf } from "../core/config/security/inter-broker-config.ts";
import { tlsSettingsOf } from "../core/config/security/tls-config.ts";

const ALPN = { PLAINTEXT: undefined, GRPC: "h2", HTTP: "http/1.1" } as const;

/**
 * Secures the network between brokers, and returns the acceptor of each client listener with TLS, by
 * name. Rejects with INVALID_CONFIG.
 */
export async function loadTls(
  config: BrokerConfig,
  ports: TlsPorts & { readonly network: GrpcPeerNetwork },
): Promise<ReadonlyMap<string, TlsAcceptor>> {
  const acceptors = new Map<string, TlsAcceptor>();
  for (const listener of config.listeners) {
    const { name, protocol } = listener;
    const settings = tlsSettingsOf(config, listener);
    if (settings === undefined) continue;
    const { TlsCredentials } = await import("../adapters/tls/credentials.ts");
    const { TlsAcceptor } = await import("../adapters/tls/acceptor.ts");
    const credentials = await TlsCredentials.load(name, settings, ports);
    if (protocol !== "INTERNAL") {
      acceptors.set(name, new TlsAcceptor(credentials, ports, { alpn: ALPN[protocol] }));
      continue;
    }
    const { PeerTls } = await import("../adapters/tls/peer-tls.ts");
    const between = interBrokerSettingsOf(config);
    assert(between !== undefined, "an internal listener with TLS has its settings");
    const { nodeId, clusterId } = config;
    ports.network.secure(new PeerTls({ settings: between, credentials, nodeId, clusterId, ports }));
  }
  return acceptors;
}

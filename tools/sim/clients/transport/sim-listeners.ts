/** All listeners of a simulated broker: gRPC's always, Kafka's where a listener speaks its protocol. */

import { KafkaServer } from "../../../../src/api/kafka/server.ts";
import { type BrokerAccess, CallerApi } from "../../../../src/server/access/caller-api.ts";
import {
  openSimGrpcListener,
  type SimListener,
  type SimListenerOptions,
} from "../../../../src/simulation/transport/sim-grpc-listener.ts";
import { SimByteStreams } from "./sim-byte-streams.ts";

export async function openSimListeners(
  options: SimListenerOptions & {
    readonly config: { readonly properties: ReadonlyMap<string, string> };
  },
): Promise<SimListener> {
  const { broker, ports, config } = options;
  const grpc = await openSimGrpcListener(options);
  const listener = config.listeners.find(({ protocol }) => protocol === "PLAINTEXT");
  if (listener === undefined) return grpc;
  const streams = new SimByteStreams(ports.network);
  const access: BrokerAccess = {
    as: (caller) => new CallerApi(broker, caller),
    health: () => broker.health(),
  };
  const kafka = await new KafkaServer({ broker: access, ports, streams, config }).listen(listener);
  return {
    close: async () => {
      await grpc.close();
      await kafka.close();
    },
  };
}

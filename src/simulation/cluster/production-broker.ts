/** The broker as it is shipped, on simulated ports. */
import { Broker } from "../../server/broker/broker.ts";
import type { StartBroker } from "./running-broker.ts";

export const startProductionBroker: StartBroker = async (ports, config) => {
  const api = await Broker.start(ports, config);
  return {
    api,
    as: (caller) => api.as(caller),
    schemaDemands: api.schemaDemands,
    quorum: () => api.quorumStatus(),
    isReady: () => api.health().ready,
    stop: () => api.shutdown(),
  };
};

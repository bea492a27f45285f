/** A supervised broker's side of `ottla broker --processes`. */
import type { NodePorts } from "../../adapters/node-ports.ts";
import type { MachineReports } from "../../api/http/server.ts";
import type { BrokerConfig } from "../../core/config/broker-config.ts";
import { awaitsSpread } from "../../core/metadata/bad-spread.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { leavingBrokers } from "../../core/model/leaving.ts";
import type { Broker } from "../../server/broker/broker.ts";
import { followParentRequests } from "../parent-requests.ts";
import { type ClusterView, caughtUpWithMachine } from "./core/membership.ts";
import type { Health } from "./core/reports.ts";
import { type Channel, Questions } from "./questions.ts";

/** These exceed the time that the supervisor waits for a broker. */
const HEALTH_TIMEOUT_MS = 5_000;
const TIMEOUT_MS = 60_000;
const STARTING: Health = { live: true, ready: false, reason: "the broker is starting" };
const SILENT: Health = { live: false, ready: false, reason: "the supervisor does not respond" };

export interface SupervisorLink {
  readonly config: BrokerConfig;
  /** From now on, the broker answers the supervisor's questions. */
  attach(broker: Broker, ports: Pick<NodePorts, "logger" | "meter">): MachineReports;
}

export async function connectToSupervisor(): Promise<SupervisorLink> {
  void followParentRequests();
  const starting = { health: () => STARTING, caughtUp: () => STARTING };
  const questions = new Questions(process as unknown as Channel, starting);
  const assignment = process.connected ? await questions.ask("assignment", TIMEOUT_MS) : undefined;
  if (assignment === undefined) throw new OttlaError("BROKER_NOT_AVAILABLE", SILENT.reason);
  // Concurrent requests share one scrape, as they do on a single broker.
  let scraping: Promise<string> | undefined;
  const scrape = (): Promise<string> => {
    scraping ??= questions.ask("metrics", TIMEOUT_MS).then((text) => {
      scraping = undefined;
      if (text !== undefined) return text;
      throw new OttlaError("BROKER_NOT_AVAILABLE", "the supervisor returned no metrics");
    });
    return scraping;
  };
  return {
    config: assignment.config,
    attach(broker, { logger, meter }) {
      questions.answerers = {
        health: () => broker.health(),
        caughtUp: () => caughtUp(broker),
        cluster: () => viewOf(broker),
        metrics: () =>
          meter.scrape().catch((error: unknown) => void logger.error("a scrape failed", { error })),
      };
      return {
        health: async () => (await questions.ask("health", HEALTH_TIMEOUT_MS)) ?? SILENT,
        caughtUp: async () => (await questions.ask("caughtUp", HEALTH_TIMEOUT_MS)) ?? SILENT,
        scrape: assignment.isFirst ? scrape : undefined,
      };
    },
  };
}

/** A machine that a repair has emptied has nothing to copy, but the next machine must not stop yet. */
function caughtUp(broker: Broker): Health {
  const health = caughtUpWithMachine(broker);
  if (!health.ready || !awaitsSpread(broker.image(), broker.brokerId)) return health;
  const reason =
    'replicas share another machine or rack until they move here; wait for the automatic repair, or run "ottla cluster rebalance --execute"';
  return { ...health, ready: false, reason };
}

/** A broker that is not ready may still be replaying old metadata. */
function viewOf(broker: Broker): ClusterView | undefined {
  if (!broker.health().ready) return undefined;
  const { brokers, reassignmentJob: job } = broker.image();
  return {
    registered: new Map([...brokers].map(([id, { endpoints }]) => [id, endpoints])),
    drained: job?.state === "drained" ? leavingBrokers(job) : [],
  };
}

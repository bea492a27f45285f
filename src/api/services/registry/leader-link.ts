/** Calls to the leader of `_schemas`, as JSON over the gateway channel. */

import type { TopicImage } from "../../../core/metadata/image.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import { RegistryError, type RegistryProblem } from "../../../core/registry/errors.ts";
import type { Change } from "../../../core/registry/types.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { BrokerAccess } from "../../../server/access/caller-api.ts";
import { type Caller, internalCaller } from "../../../server/operations/caller.ts";
import { type PageRequest, SCHEMAS_TOPIC } from "../../../server/operations/schema-log.ts";
import { GatewayConnection } from "../gateway/connection.ts";

export type LeaderCall =
  { readonly read: PageRequest } | { readonly change: Change; readonly timeoutMs: number };

export type LeaderReply =
  { readonly result: unknown } | { readonly problem: RegistryProblem; readonly message: string };

export interface LeaderLinkOptions {
  readonly broker: BrokerAccess;
  readonly ports: Ports;
  readonly interBrokerListenerName: string;
  /** Serves a call if this broker is the leader. */
  readonly serve: (caller: Caller, call: LeaderCall) => Promise<unknown>;
}

const RETRY_MS = 25;
/** A frozen leader keeps its connections open, so a call also watches for a successor. */
const LEADER_CHECK_MS = 250;

export async function callLeader(
  { broker, interBrokerListenerName, ports, serve }: LeaderLinkOptions,
  { caller, timeoutMs, topic }: { caller: Caller; timeoutMs: number; topic: TopicImage },
  call: LeaderCall,
): Promise<unknown> {
  // The caller needs no right on the topic, so its view may not have the leader.
  const api = broker.as(internalCaller(interBrokerListenerName, caller.clientId));
  const leader = topic.partitions[0]?.leader ?? -1;
  if (leader === api.brokerId) return await serve(caller, call);
  const { endpoints = [] } = api.image().brokers.get(leader) ?? {};
  const address = endpoints.find(({ name }) => name === interBrokerListenerName);
  if (address === undefined)
    throw new OttlaError("LEADER_NOT_AVAILABLE", `${SCHEMAS_TOPIC} has no leader`);
  const { network, timers } = ports;
  const open = () => network.open(address, "gateway");
  const connection = new GatewayConnection({ caller, timers, open, name: `broker ${leader}` });
  const check = (): void => {
    if (api.image().topics.get(topic.id)?.partitions[0]?.leader !== leader) connection.close();
    else watch = timers.after(LEADER_CHECK_MS, check);
  };
  let watch = timers.after(LEADER_CHECK_MS, check);
  const bytes = await connection
    .exchange("Registry", Buffer.from(JSON.stringify(call)), { timeoutMs })
    .finally(() => watch.cancel());
  const reply = JSON.parse(new TextDecoder().decode(bytes)) as LeaderReply;
  if ("result" in reply) return reply.result;
  throw new RegistryError(reply.problem, reply.message);
}

/** Whether another attempt, perhaps with another leader, may succeed. */
export function isTransient(thrown: unknown): boolean {
  if (thrown instanceof RegistryError || isThrottled(thrown)) return false;
  const { code, retriable } = toOttlaError(thrown);
  return retriable || code === "CLOSED" || code === "SHUTTING_DOWN";
}

/** The client gets 429. A retry here would add to the load that caused it. */
function isThrottled(thrown: unknown): boolean {
  return toOttlaError(thrown).code === "THROTTLING_QUOTA_EXCEEDED";
}

/** Repeats `attempt` through a leader change. It gets the time that is left. */
export async function retried<Result>(
  { clock, timers }: Ports,
  { isClosed, timeoutMs }: { readonly isClosed: () => boolean; readonly timeoutMs: number },
  attempt: (leftMs: number) => Promise<Result>,
): Promise<Result> {
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  for (;;) {
    try {
      return await attempt(Math.max(1, deadlineMs - clock.monotonicMs()));
    } catch (thrown) {
      if (!isTransient(thrown) || isClosed() || clock.monotonicMs() + RETRY_MS >= deadlineMs) {
        throw unavailable(thrown);
      }
      await timers.sleep(RETRY_MS);
    }
  }
}

const PROBLEMS: Readonly<Record<string, RegistryProblem>> = {
  LEADER_NOT_AVAILABLE: "noLeader",
  NOT_LEADER_OR_FOLLOWER: "noLeader",
  NETWORK_EXCEPTION: "forwarding",
  REQUEST_TIMED_OUT: "timeout",
};

export function unavailable(thrown: unknown): unknown {
  const { code, message } = toOttlaError(thrown);
  if (thrown instanceof RegistryError || code === "UNKNOWN_SERVER_ERROR" || isThrottled(thrown))
    return thrown;
  return new RegistryError(
    PROBLEMS[code] ?? "store",
    `the schema registry is unavailable: ${message}`,
  );
}

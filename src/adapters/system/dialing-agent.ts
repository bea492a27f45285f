/** An HTTP agent that opens its connections with `dial`. The greeting is the TLS handshake, if any. */
import { once } from "node:events";
import * as http from "node:http";
import * as https from "node:https";
import type { Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { DIAL_TIMEOUT_MS, dial } from "./dial.ts";

/** The longest head start of other addresses over one that has left a request unanswered. */
const SILENT_DELAY_MS = 1_000;

/** Closes an idle connection before a NAT forgets it, or the server closes it. */
export const POOLED = { keepAlive: true, timeout: 5_000 } as const;

type Target = https.AgentOptions & { readonly host: string; readonly port: number };

/** Node's types lack these methods, which every library of agents overrides. */
interface AgentMethods {
  addRequest(request: http.ClientRequest, target: Target): void;
  createConnection(target: Target, done?: (error: unknown, socket?: Socket) => void): unknown;
}

export function dialingAgent(
  isSecure: boolean,
  options: https.AgentOptions,
  timeoutMs: number = DIAL_TIMEOUT_MS,
): http.Agent {
  const { Agent } = isSecure ? https : http;
  // These options choose how to connect, which only Node's own agent can follow.
  if (options.lookup ?? options.localAddress ?? options.family) return new Agent(options);
  const { maxSockets = Infinity, ...others } = options;
  const agent = new Agent(others);
  const methods = agent as unknown as AgentMethods;
  const startTls = methods.createConnection.bind(agent);
  const silent = new Set<string | undefined>();
  const greet = async (raw: Socket, target: Target): Promise<Socket> => {
    const address = raw.remoteAddress;
    if (silent.has(address)) await sleep(Math.min(SILENT_DELAY_MS, timeoutMs / 2));
    if (raw.destroyed) throw new Error("the connection was closed");
    silent.delete(address);
    const socket = isSecure ? (startTls({ ...target, socket: raw }) as Socket) : raw;
    if (isSecure) await once(socket, "secureConnect");
    socket.once("timeout", () => socket.bytesRead === 0 && silent.add(address));
    return socket.setTimeout(target.timeout ?? 0);
  };
  methods.createConnection = (target, done) => {
    dial(target, (raw) => greet(raw, target), { timeoutMs }).then(
      (socket) => done?.(null, socket),
      done,
    );
  };
  methods.addRequest = limited(methods.addRequest.bind(agent), maxSockets);
  return agent;
}

/** Applies `maxSockets` to each server. Node does not count a connection that is still being made. */
function limited(add: AgentMethods["addRequest"], mostCount: number): AgentMethods["addRequest"] {
  const servers = new Map<string, { runningCount: number; readonly waiting: (() => void)[] }>();
  return (request, target) => {
    const name = `${target.host} ${target.port}`;
    const server = servers.get(name) ?? { runningCount: 0, waiting: [] };
    servers.set(name, server);
    const end = (): void => {
      const next = server.waiting.shift();
      // The connection returns to the pool after this event.
      if (next !== undefined) process.nextTick(next);
      else if (--server.runningCount === 0) servers.delete(name);
    };
    const start = (): void => add(request.once("close", end), target);
    if (server.runningCount >= mostCount) server.waiting.push(start);
    else {
      server.runningCount++;
      start();
    }
  };
}

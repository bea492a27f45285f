/** The timeouts of every HTTP server. */
import type { ServerOptions } from "node:http";
import { KEEP_ALIVE } from "./tcp-listener.ts";

/**
 * A load balancer answers 502 if the server closes a connection just as the balancer reuses it, so
 * the server must wait longer. Most balancers keep a connection for 60 s, and Google's for 600 s.
 */
const IDLE_MS = 620_000;

export const HTTP_TIMEOUTS = {
  ...KEEP_ALIVE,
  keepAliveTimeout: IDLE_MS,
  // This also covers a new connection, which a balancer may open long before it has a request.
  headersTimeout: IDLE_MS,
  // Node's limit would end a body that is still arriving. The code that reads a body has its own.
  requestTimeout: 0,
} as const satisfies ServerOptions;

/** Asks a handler of the Kafka listener, through the codec both ways: what a version cannot say is lost. */

import type { Handlers, RequestContext } from "../../../../src/api/kafka/handler.ts";
import { concatBytes } from "../../../../src/core/base/bytes.ts";
import type { ApiName } from "../../../../src/core/kafka-wire/api-keys.ts";
import {
  decodeRequest,
  decodeRequestHeader,
  decodeResponse,
  encodeRequest,
  encodeResponse,
  type RequestInputs,
  type Responses,
} from "../../../../src/core/kafka-wire/messages.ts";
import type { Ports } from "../../../../src/ports/ports.ts";
import type { ListenerApi } from "../../../../src/server/access/broker-api.ts";
import { CallerApi } from "../../../../src/server/access/caller-api.ts";
import type { Caller } from "../../../../src/server/operations/caller.ts";
import { createMemoryPorts } from "../../../../tools/support/memory-ports.ts";
import { CALLER, fakeBroker } from "../listener-fixture.ts";

export interface AskContext {
  readonly broker: ListenerApi;
  readonly ports: Ports;
  /** Default: `CALLER`. */
  readonly caller?: Caller;
  readonly connection?: { readonly closed: boolean };
}

export async function ask<Name extends ApiName>(
  handlers: Handlers,
  context: AskContext,
  api: Name,
  version: number,
  body: RequestInputs[Name],
): Promise<Responses[Name]> {
  const { caller = CALLER, connection = { closed: false }, ports } = context;
  const { clientId } = caller;
  const broker = new CallerApi(context.broker, caller);
  const sent = encodeRequest({ api, version, correlationId: 1, clientId, body });
  const frame = concatBytes(sent).subarray(4);
  const header = decodeRequestHeader(frame);
  if (!header.ok) throw new Error(header.reason);
  const request = decodeRequest(api, version, frame, header.value.bodyAt);
  if (!request.ok) throw new Error(request.reason);
  const handler = handlers[api];
  if (handler === undefined) throw new Error(`${api} has no handler`);
  const answer = await handler(request.value, {
    broker,
    connection,
    ports,
    version,
    onWaiting: () => {},
  } as RequestContext);
  // What the broker keeps must not be a view of the request.
  frame.fill(0xee);
  const told = encodeResponse({ api, version, correlationId: 1, body: answer });
  const response = decodeResponse(api, version, concatBytes(told).subarray(4));
  if (!response.ok) throw new Error(response.reason);
  return response.value.body;
}

/** Who asks `handlers` before a broker that expects to be asked for nothing but what it is given. */
export function clientOf(handlers: Handlers, broker: Partial<ListenerApi> = {}) {
  const { ports } = createMemoryPorts();
  const context = {
    broker: fakeBroker(broker),
    ports,
    caller: { ...CALLER, clientId: "admin", listenerName: "GRPC" },
  };
  return <Name extends ApiName>(
    api: Name,
    version: number,
    body: RequestInputs[Name],
  ): Promise<Responses[Name]> => ask(handlers, context, api, version, body);
}

/** Listeners reach the broker only on behalf of a caller. */

import { expect, test } from "vitest";
import { HANDLERS } from "../../../src/api/kafka/handlers/all.ts";
import { KafkaRequests } from "../../../src/api/kafka/requests.ts";
import { concatBytes } from "../../../src/core/base/bytes.ts";
import { decodeResponse, encodeRequest } from "../../../src/core/kafka-wire/messages.ts";
import type { MetadataImage } from "../../../src/core/metadata/image.ts";
import type { BrokerAccess } from "../../../src/server/access/caller-api.ts";
import type { Caller } from "../../../src/server/operations/caller.ts";
import { createMemoryPorts } from "../../../tools/support/memory-ports.ts";
import { IMAGE as KAFKA_IMAGE } from "./kafka/kafka-image.ts";
import { callRaw, fakeBroker, IMAGE, openListener } from "./listener-fixture.ts";

function recording(callers: Caller[], image: MetadataImage): BrokerAccess {
  const broker = fakeBroker({ image: () => image });
  return {
    as: (caller) => {
      callers.push(caller);
      return broker.as(caller);
    },
    health: () => broker.health(),
  };
}

/** Returns a function that asks for all topics on one connection, and yields their names. */
function topicLister(broker: BrokerAccess): (clientId: string | null) => Promise<unknown> {
  const { ports } = createMemoryPorts();
  const requests = new KafkaRequests(ports, { broker, server: {} as never, handlers: HANDLERS });
  const connection = { stream: { remoteHost: "10.0.0.7" }, listenerName: "OUTSIDE" } as never;
  return async (clientId) => {
    const header = { api: "Metadata", version: 1, correlationId: 1, clientId } as const;
    const frame = concatBytes(encodeRequest({ ...header, body: { topics: null } })).subarray(4);
    const { chunks } = (await requests.serve(frame, connection)) as { chunks: Uint8Array[] };
    const response = decodeResponse("Metadata", 1, concatBytes(chunks).subarray(4));
    if (!response.ok) throw new Error(response.reason);
    return response.value.body.topics.map(({ name }) => name);
  };
}

test("each Kafka request has the caller of its connection and its header", async () => {
  const callers: Caller[] = [];
  const list = topicLister(recording(callers, KAFKA_IMAGE));
  await list("app");
  await list(null);
  const caller = {
    principal: "User:ANONYMOUS",
    groups: [],
    listenerName: "OUTSIDE",
    protocol: "kafka",
    clientAddress: "10.0.0.7",
    host: "10.0.0.7",
  };
  expect(callers).toEqual([
    { ...caller, clientId: "app" },
    { ...caller, clientId: "" },
  ]);
});

test("a gRPC call has the caller of its connection", async () => {
  const callers: Caller[] = [];
  await using endpoint = await openListener(recording(callers, IMAGE), "OUTSIDE");
  await callRaw(endpoint.client, "/ottla.v1.Admin/Metadata", new Uint8Array(0));
  const clientAddress = expect.stringContaining("127.0.0.1");
  expect(callers).toEqual([
    {
      principal: "User:ANONYMOUS",
      groups: [],
      listenerName: "OUTSIDE",
      protocol: "grpc",
      clientAddress,
      host: "127.0.0.1",
      clientId: "",
    },
  ]);
});

test("callers with different views do not share a cached Metadata response", async () => {
  const empty = { ...KAFKA_IMAGE, topics: new Map(), topicIds: new Map() };
  const full = fakeBroker({ image: () => KAFKA_IMAGE });
  const limited = fakeBroker({ image: () => empty });
  const list = topicLister({
    as: (caller) => (caller.clientId === "limited" ? limited : full).as(caller),
    health: () => full.health(),
  });
  expect(await list("app")).toEqual(["orders"]);
  expect(await list("limited")).toEqual([]);
  expect(await list("app")).toEqual(["orders"]);
});

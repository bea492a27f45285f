import http2 from "node:http2";
import { connect } from "node:net";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import type { MethodDefinition } from "@grpc/grpc-js";
import * as fc from "fast-check";
import { service as healthService } from "grpc-health-check";
import { describe, expect, test } from "vitest";
import { startGrpcServer } from "../../../../src/api/grpc/server.ts";
import { LIMITS } from "../../../../src/core/model/limits.ts";
import { ottla } from "../../../../src/gen/ottla.js";
import type { BrokerHealth } from "../../../../src/server/access/broker-api.ts";
import {
  callRaw,
  fakeBroker,
  openListener,
  openRaw,
  statusOfStream,
  type TestListener,
  until,
} from "../listener-fixture.ts";

const { ListOffsetsResponse, MetadataResponse } = ottla.v1;
const HealthWatch = healthService["Watch"] as MethodDefinition<object, object>;
const NO_OFFSETS = { topic: "orders", partition: 0, offset: -1, timestamp: -1, leaderEpoch: -1 };

const identity = (bytes: Buffer): Buffer => bytes;

function heapBytes(): number {
  setFlagsFromString("--expose-gc");
  (runInNewContext("gc") as () => void)();
  return process.memoryUsage().heapUsed;
}

/** The listener still answers. */
async function expectServing(endpoint: TestListener): Promise<void> {
  const bytes = await callRaw(endpoint.client, "/ottla.v1.Admin/Metadata", new Uint8Array(0));
  expect(MetadataResponse.decode(bytes).clusterId).toBe("cluster");
}

const METHODS = ["Metadata", "CreateTopics", "IncrementalAlterConfigs", "ListOffsets"].map(
  (name) => `/ottla.v1.Admin/${name}`,
);

describe("hostile input", () => {
  test("garbage in place of messages is refused, and the listener serves on", async () => {
    const broker = fakeBroker({
      topics: async () => [],
      listOffsets: async () => [],
      controller: async () => ({ topics: [], resources: [] }) as never,
    });
    await using endpoint = await openListener(broker);
    await fc.assert(
      fc.asyncProperty(
        fc.constantFrom(...METHODS),
        fc.uint8Array({ maxLength: 200 }),
        async (path, bytes) => {
          // Chance may write a valid request; what counts is that there is an answer.
          await callRaw(endpoint.client, path, bytes).catch((error: { readonly code: number }) =>
            expect([3, 8]).toContain(error.code),
          );
        },
      ),
      { numRuns: 200 },
    );
    await expectServing(endpoint);
  });

  test("garbage in place of HTTP/2 costs its own connection only", async () => {
    await using endpoint = await openListener(fakeBroker());
    const preface = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
    const settings = Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]);
    const beginnings = [
      Buffer.from("GET / HTTP/1.1\r\nhost: x\r\n\r\n"),
      Buffer.alloc(0),
      preface,
      Buffer.concat([preface, settings]),
    ];
    await fc.assert(
      fc.asyncProperty(
        fc.constantFrom(...beginnings),
        fc.uint8Array({ maxLength: 500 }),
        async (beginning, bytes) => {
          const socket = connect(endpoint.port, "127.0.0.1");
          socket.on("error", () => {});
          socket.resume();
          await new Promise<void>((resolve) => {
            socket.on("close", () => resolve());
            socket.end(Buffer.concat([beginning, bytes]), () => resolve());
          });
          await expectServing(endpoint);
          socket.destroy();
        },
      ),
      { numRuns: 60 },
    );
    await expectServing(endpoint);
  });

  test("a connection that says nothing disturbs nobody", async () => {
    await using endpoint = await openListener(fakeBroker());
    const socket = connect(endpoint.port, "127.0.0.1");
    await new Promise((resolve) => socket.once("connect", resolve));
    await expectServing(endpoint);
    socket.destroy();
  });

  test("a message over the limit is RESOURCE_EXHAUSTED", async () => {
    const session = { start: () => {}, stop: () => {}, credit: () => {}, close: () => {} };
    await using endpoint = await openListener(fakeBroker({ openFetch: () => session }));
    const large = new Uint8Array(LIMITS.grpcMessageBytes + 1);
    await expect(callRaw(endpoint.client, "/ottla.v1.Admin/Metadata", large)).rejects.toMatchObject(
      {
        code: 8,
      },
    );
    for (const path of ["/ottla.v1.Log/Produce", "/ottla.v1.Log/Fetch"]) {
      const call = openRaw(endpoint.client, path);
      call.on("data", () => {});
      const status = statusOfStream(call);
      call.write(Buffer.from(large));
      expect(await status).toMatchObject({ code: 8 });
    }
    await expectServing(endpoint);
  });

  test("the services between brokers do not exist here", async () => {
    await using endpoint = await openListener(fakeBroker());
    const call = openRaw(endpoint.client, "/ottla.internal.v1.Peer/Raft");
    call.on("data", () => {});
    expect(await statusOfStream(call)).toMatchObject({ code: 12 });
  });
});

test("each listener sends its clients to the brokers' listeners of its own name", async () => {
  const moved = { code: "NOT_LEADER_OR_FOLLOWER" as const, message: "elsewhere" };
  const broker = fakeBroker({
    listOffsets: async () => [
      { ...NO_OFFSETS, error: moved, leader: { brokerId: 1, leaderEpoch: 4 } },
      // Has no listener of the second name.
      { ...NO_OFFSETS, error: moved, leader: { brokerId: 2, leaderEpoch: 4 } },
    ],
  });
  const told: unknown[] = [];
  for (const name of ["GRPC", "OUTSIDE"]) {
    await using endpoint = await openListener(broker, name);
    const ask = (method: string): Promise<Buffer> =>
      callRaw(endpoint.client, `/ottla.v1.Admin/${method}`, new Uint8Array(0));
    const { brokers } = MetadataResponse.decode(await ask("Metadata"));
    told.push(brokers?.map(({ id, host, port }) => `${id} ${host}:${port}`));
    const { partitions } = ListOffsetsResponse.decode(await ask("ListOffsets"));
    told.push(
      partitions?.map(({ leader }) => `${leader?.brokerId} ${leader?.host}:${leader?.port}`),
    );
  }
  expect(told).toEqual([
    ["1 host-1:9191"],
    ["1 host-1:9191", "2 host-2:9192"],
    ["1 example.com:443"],
    ["1 example.com:443", "2 :0"],
  ]);
});

describe("opening and closing", () => {
  test("a port in use is named", async () => {
    await using endpoint = await openListener(fakeBroker());
    const second = startGrpcServer({
      broker: fakeBroker(),
      ports: endpoint.ports,
      listener: { name: "GRPC", host: "127.0.0.1", port: endpoint.port },
      config: { requestTimeoutMs: 1_000, fetchMaxBytes: 1_000 },
    });
    await expect(second).rejects.toMatchObject({
      code: "PORT_IN_USE",
      message: `listeners: 127.0.0.1:${endpoint.port} is in use by another process`,
    });
    await expectServing(endpoint);
  });

  test("open streams hear of the end, and the port is free at once", async () => {
    const ended: string[] = [];
    const broker = fakeBroker({
      openFetch: () => ({
        start: () => {},
        stop: () => {},
        credit: () => ended.push("credit"),
        close: () => ended.push("close"),
      }),
    });
    const endpoint = await openListener(broker);
    const call = openRaw(endpoint.client, "/ottla.v1.Log/Fetch");
    call.on("data", () => {});
    call.write(Buffer.from(ottla.v1.FetchRequest.encode({ creditBytes: 1 }).finish()));
    const status = statusOfStream(call);
    await until(() => ended.length === 1);
    await endpoint.server.close();
    expect((await status).metadata.get("ottla-error-code")).toEqual(["SHUTTING_DOWN"]);
    expect(ended).toEqual(["credit", "close"]);
    const again = await startGrpcServer({
      broker,
      ports: endpoint.ports,
      listener: { name: "GRPC", host: "127.0.0.1", port: endpoint.port },
      config: { requestTimeoutMs: 1_000, fetchMaxBytes: 1_000 },
    });
    await again.close();
    endpoint.client.close();
  });
});

describe("health and reflection", () => {
  test("health follows the broker", async () => {
    let health: BrokerHealth = { live: true, ready: true, reason: "" };
    await using endpoint = await openListener(fakeBroker({ health: () => health }));
    const { Check } = healthService;
    const check = async (): Promise<unknown> => {
      const bytes = await callRaw(
        endpoint.client,
        "/grpc.health.v1.Health/Check",
        new Uint8Array(0),
      );
      return Check?.responseDeserialize(bytes);
    };
    const untilStatus = async (status: string): Promise<void> => {
      while (((await check()) as { readonly status: string }).status !== status) {
        await new Promise((resolve) => setTimeout(resolve, 10));
      }
    };
    // By the first call, which loads what serves it.
    expect(await check()).toMatchObject({ status: "SERVING" });
    health = { live: true, ready: false, reason: "fenced" };
    await untilStatus("NOT_SERVING");
    health = { live: true, ready: true, reason: "" };
    await untilStatus("SERVING");
  });

  test("health lists the services", async () => {
    await using endpoint = await openListener(fakeBroker());
    const { List } = healthService;
    const bytes = await callRaw(endpoint.client, "/grpc.health.v1.Health/List", new Uint8Array(0));
    const statuses = { "ottla.v1.Log": { status: "SERVING" } };
    expect(List?.responseDeserialize(bytes)).toMatchObject({ statuses });
  });

  test("health keeps nothing of those who watch what is no service", async () => {
    await using endpoint = await openListener(fakeBroker());
    const [watchesCount, bytes] = [20, 2_000_000];
    const request = HealthWatch.requestSerialize({ service: "x".repeat(bytes) });
    const before = heapBytes();
    for (let id = 0; id < watchesCount; id++) {
      // Each another name.
      request.write(String(id), request.length - 10);
      const path = "/grpc.health.v1.Health/Watch";
      const call = endpoint.client.makeServerStreamRequest(path, identity, identity, request);
      call.on("error", () => {});
      const status = await new Promise<Buffer>((resolve) => call.on("data", resolve));
      expect(HealthWatch.responseDeserialize(status)).toEqual({ status: "SERVICE_UNKNOWN" });
      call.cancel();
    }
    await until(() => heapBytes() - before < (watchesCount * bytes) / 4);
  });

  test.each(["v1", "v1alpha"])(
    "reflection %s lists and describes the services",
    async (version) => {
      await using endpoint = await openListener(fakeBroker());
      const path = `/grpc.reflection.${version}.ServerReflection/ServerReflectionInfo`;
      // Field 7: list_services. Field 4: file_containing_symbol.
      const symbol = "ottla.v1.ProduceRequest";
      const requests = [
        Buffer.from([0x3a, 0]),
        Buffer.concat([Buffer.from([0x22, symbol.length]), Buffer.from(symbol)]),
      ];
      const ask = (request: Buffer): Promise<string> =>
        new Promise((resolve, reject) => {
          const call = openRaw(endpoint.client, path);
          call.on("data", (bytes: Buffer) => resolve(bytes.toString("latin1")));
          call.on("error", reject);
          call.end(request);
        });
      const services = await ask(requests[0] as Buffer);
      expect(services).toContain("ottla.v1.Log");
      expect(services).toContain("ottla.v1.Admin");
      expect(await ask(requests[1] as Buffer)).toContain("correlation_id");
    },
  );

  test("reflection answers no faster than its client reads", async () => {
    await using endpoint = await openListener(fakeBroker());
    const client = http2.connect(`http://127.0.0.1:${endpoint.port}`);
    const path = "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo";
    const headers = { ":method": "POST", ":path": path, "content-type": "application/grpc" };
    const call = client.request({ ...headers, te: "trailers" });
    const questionsCount = 40_000;
    // Each asks for the list of services.
    const question = Buffer.from([0, 0, 0, 0, 2, 0x3a, 0]);
    const before = heapBytes();
    call.write(Buffer.concat(Array.from({ length: questionsCount }, () => question)));
    // Others are served meanwhile, each with a turn for those questions.
    for (let id = 0; id < 200; id++) await expectServing(endpoint);
    expect(heapBytes() - before).toBeLessThan(100 * questionsCount);
    let [firstBytes, bytes] = [0, 0];
    call.on("data", (piece: Buffer) => {
      firstBytes ||= 5 + piece.readUInt32BE(1);
      bytes += piece.length;
    });
    await until(() => bytes === questionsCount * firstBytes);
    client.destroy();
  });
});

import { connect } from "node:net";
import { describe, expect, test } from "vitest";
import { createNodePorts } from "../../../../src/adapters/node-ports.ts";
import { startHttpServer } from "../../../../src/api/http/server.ts";
import type {
  MetadataImage,
  PartitionImage,
  TopicImage,
} from "../../../../src/core/metadata/image.ts";
import type { BrokerHealth } from "../../../../src/server/access/broker-api.ts";
import { CaughtUp } from "../../../../src/server/broker/caught-up.ts";
import { fakeBroker, HeldTimers, IMAGE, until } from "../listener-fixture.ts";

async function openHttp(port = 0) {
  const node = createNodePorts({ brokerId: 1, log: { level: "error" } });
  const timers = new HeldTimers(node.timers);
  const ports = { ...node, timers };
  const state: { health: BrokerHealth; image: MetadataImage } = {
    health: { live: true, ready: true, reason: "" },
    image: IMAGE,
  };
  const server = await startHttpServer({
    broker: fakeBroker({ health: () => state.health, image: () => state.image }),
    ports,
    listener: { host: "127.0.0.1", port },
  });
  return {
    ports,
    timers,
    state,
    server,
    get: (path: string, init?: RequestInit) =>
      fetch(`http://127.0.0.1:${server.port}${path}`, init),
    [Symbol.asyncDispose]: () => server.close(),
  };
}

describe("the HTTP listener", () => {
  test("shows the metrics of the catalogue, and Node's own", async () => {
    await using http = await openHttp();
    http.ports.meter.count(
      "kafka_server_brokertopicmetrics_messagesin_total",
      { topic: "orders" },
      3,
    );
    http.ports.meter.observe("ottla_request_duration_seconds", { request: "Produce" }, 0.004);
    http.ports.meter.onCollect((set) => set("kafka_brokers", {}, 2));
    const response = await http.get("/metrics");
    expect(response.headers.get("content-type")).toContain("text/plain");
    const text = await response.text();
    expect(text).toContain('kafka_server_brokertopicmetrics_messagesin_total{topic="orders"} 3');
    expect(text).toContain("\nkafka_brokers 2\n");
    expect(text).toContain('ottla_request_duration_seconds_bucket{le="0.005",request="Produce"} 1');
    expect(text).toContain("nodejs_eventloop_lag_seconds");
    // A gauge that nobody set is absent, not zero.
    expect(text).not.toMatch(/^kafka_server_raftmetrics_current_leader /m);
  });

  test("tells health with a reason", async () => {
    await using http = await openHttp();
    expect((await http.get("/health/ready")).status).toBe(200);
    http.state.health = { live: true, ready: false, reason: "broker 1 is fenced" };
    const ready = await http.get("/health/ready");
    expect([ready.status, await ready.text()]).toEqual([503, "broker 1 is fenced\n"]);
    expect((await http.get("/health/live")).status).toBe(200);
    http.state.health = { live: false, ready: false, reason: "the disk hangs" };
    expect((await http.get("/health/live")).status).toBe(503);
  });

  test("tells whether replicas have caught up since the start, and is content with once", async () => {
    await using http = await openHttp();
    const showing = (change: Partial<PartitionImage>): void => {
      const topics = [...IMAGE.topics].map(([id, topic]) => {
        const partitions = topic.partitions.map((partition) => ({ ...partition, ...change }));
        return [id, { ...topic, partitions }] as const;
      });
      http.state.image = { ...IMAGE, topics: new Map(topics) };
    };
    const ask = async (): Promise<string> => (await http.get("/health/caught-up")).text();
    const behind = { replicas: [1, 2], isr: [2], leader: 2 };
    showing({ ...behind, leader: -1 });
    expect(await ask()).toBe("ok\n");
    showing(behind);
    expect(await ask()).toBe("a replica is not in sync yet\n");
    expect((await http.get("/health/ready")).status).toBe(200);
    http.state.health = { live: true, ready: false, reason: "broker 1 is fenced" };
    expect(await ask()).toBe("broker 1 is fenced\n");
    http.state.health = { live: true, ready: true, reason: "" };
    showing({ replicas: [1, 2], isr: [1, 2], leader: 2 });
    expect(await ask()).toBe("ok\n");
    showing(behind);
    expect(await ask()).toBe("ok\n");
  });

  test.each([
    ["nobody leads", { leader: -1 }],
    ["is being added", { adding: [1] }],
    ["is going away", { removing: [1] }],
    ["is no replica", { replicas: [2, 3] }],
  ])("does not wait for a replica where the broker or its partition %s", (_why, change) => {
    const [topic] = IMAGE.topics.values();
    const [state] = topic?.partitions ?? [];
    const partition = { ...(state as PartitionImage), isr: [2], leader: 2, ...change };
    const changed = { ...(topic as TopicImage), partitions: [partition] };
    const image = { ...IMAGE, topics: new Map([["topic-id", changed]]) };
    expect(new CaughtUp(fakeBroker({ image: () => image })).health().ready).toBe(true);
  });

  test("waits on only for what had no leader, whoever falls behind meanwhile", () => {
    const [topic] = IMAGE.topics.values();
    const inSync = { ...(topic?.partitions[0] as PartitionImage), replicas: [1, 2], isr: [1, 2] };
    const behind = { ...inSync, isr: [2], leader: 2 };
    const leaderless = { ...behind, leader: -1 };
    let partitions = [leaderless, inSync];
    const image = (): MetadataImage => {
      return { ...IMAGE, topics: new Map([["t", { ...(topic as TopicImage), partitions }]]) };
    };
    const caughtUp = new CaughtUp(fakeBroker({ image }));
    expect(caughtUp.health().ready).toBe(true);
    partitions = [leaderless, behind];
    expect(caughtUp.health().ready).toBe(true);
    partitions = [behind, behind];
    expect(caughtUp.health().reason).toBe("a replica is not in sync yet");
    partitions = [inSync, behind];
    expect(caughtUp.health().ready).toBe(true);
    partitions = [behind, behind];
    expect(caughtUp.health().ready).toBe(true);
  });

  test("answers anything else with a refusal", async () => {
    await using http = await openHttp();
    expect((await http.get("/")).status).toBe(404);
    expect((await http.get("/metrics/../etc/passwd")).status).toBe(404);
    expect((await http.get("/metrics", { method: "POST", body: "x" })).status).toBe(405);
    expect((await http.get("/metrics?x=1", { method: "HEAD" })).status).toBe(200);
  });

  test("serves on after garbage", async () => {
    await using http = await openHttp();
    await new Promise<void>((resolve) => {
      const socket = connect(http.server.port, "127.0.0.1");
      socket.on("error", () => {});
      socket.on("close", () => resolve());
      socket.resume();
      socket.end(Buffer.from([0, 1, 2, 255, 254, 13, 10, 13, 10]));
    });
    expect((await http.get("/health/live")).status).toBe(200);
  });

  test("cuts off who does not read its answer", async () => {
    await using http = await openHttp();
    for (let topic = 0; topic < 50_000; topic++) {
      const labels = { topic: `topic-${topic}` };
      http.ports.meter.count("kafka_server_brokertopicmetrics_messagesin_total", labels, 1);
    }
    const socket = connect(http.server.port, "127.0.0.1");
    socket.pause();
    const closed = new Promise((resolve) => socket.once("close", resolve));
    socket.write("GET /metrics HTTP/1.1\r\nhost: broker\r\n\r\n");
    await until(() => http.timers.delays.length === 1);
    http.timers.fire();
    socket.resume();
    await closed;
    // Who has its answer is left alone.
    expect((await http.get("/health/live")).status).toBe(200);
    await until(() => http.timers.delays.length === 0);
  });

  test("keeps an idle connection for longer than a load balancer does", async () => {
    await using http = await openHttp();
    expect((await http.get("/health/live")).headers.get("keep-alive")).toBe("timeout=620");
  });

  test("names a port in use", async () => {
    await using http = await openHttp();
    await expect(openHttp(http.server.port)).rejects.toMatchObject({ code: "PORT_IN_USE" });
  });
});

import { afterEach, describe, expect, it, vi } from "vitest";
import { Admin, Consumer, Producer, QueueConsumer } from "../../../src/client/index.ts";
import { startCluster } from "../../../src/testing/index.ts";
import { MemoryCluster } from "./memory-cluster.ts";

const cluster = new MemoryCluster();
cluster.createTopic("t", 1);
const base = { bootstrapServers: cluster.bootstrapServers, environment: { transport: cluster } };

function warnings(): () => unknown[] {
  const spy = vi.spyOn(process, "emitWarning").mockImplementation(() => undefined);
  return () => spy.mock.calls.map(([message]) => message);
}

afterEach(() => {
  vi.restoreAllMocks();
});

describe("an option that is unsafe to ignore", () => {
  it.each([
    { deadLetterTopic: "dead" },
    { attempts: 50 },
    { deliveryCountLimit: 10 },
    { fromBeginning: false },
    { autoOffsetReset: "latest" },
    { autoAck: false },
    { backoffMs: 3_600_000, retry: { attempts: 3 } },
  ])("%j would cost a queue its jobs", async (options) => {
    await using queue = new QueueConsumer({ groupId: "g", topics: ["t"], ...base });
    await expect(queue.run({ eachMessage: () => {}, ...options })).rejects.toMatchObject({
      code: "INVALID_ARGUMENT",
      field: Object.keys(options)[0],
    });
  });

  it.each([
    { maxAttempts: 10 },
    { "share.auto.offset.reset": "latest" },
    { "errors.deadletterqueue.topic.name": "dead" },
  ])("%j is refused by new QueueConsumer()", (options) => {
    const create = () => new QueueConsumer({ groupId: "g", topics: ["t"], ...base, ...options });
    expect(create).toThrow(`${Object.keys(options)[0]} is not an option`);
  });

  it.each([
    { autoOffsetReset: "latest" },
    { "auto.offset.reset": "error" },
    { enableAutoCommit: false },
  ])("%j is refused by a method if the constructor lacks it", async (options) => {
    await using consumer = new Consumer({ groupId: "g", ...base });
    const run = async () => consumer.run({ eachMessage: () => {}, ...options });
    await expect(run()).rejects.toMatchObject({ field: Object.keys(options)[0] });
  });

  it.each([
    { ssl: true },
    { TLS: {} },
    { sasl: { mechanism: "plain" } },
    { "security.protocol": "sasl_ssl" },
    { "ssl.ca.location": "ca.pem" },
    { "sasl.username": "alice" },
    { "transactional.id": "tx" },
    { "transactional.id": "tx" },
    { idempotent: true, acks: 1 },
    { createPartitioner: () => 0 },
    { serializers: {} },
  ])("makes the producer throw: %j", (options) => {
    const [field] = Object.keys(options);
    expect(() => new Producer({ ...base, ...options } as never)).toThrow(
      expect.objectContaining({ code: "INVALID_ARGUMENT", field }),
    );
  });

  it("is named without its value, which may be a secret", () => {
    expect(() => new Admin({ ...base, "sasl.password": "secret" } as never)).toThrow(
      /^sasl.password is not an option of new Admin\(\); set auth in the client's constructor: \{ username, password \} or \{ token \}$/,
    );
  });

  it.each([
    [{ numPartitions: 6 }, "use partitions"],
    [{ replicas: 3 }, "use replicationFactor"],
    [{ configEntries: [{ name: "cleanup.policy", value: "compact" }] }, "use configs"],
    [{ replicaAssignment: [{ partition: 0, replicas: [1] }] }, "use assignment"],
  ])("stops a topic from being created: %j", async (extra, advice) => {
    await using admin = new Admin(base);
    const topics = [{ name: "t", ...extra }];
    await expect(admin.createTopics(topics)).rejects.toThrow(advice);
    await expect(startCluster({ topics })).rejects.toThrow(advice);
    expect(cluster.unaryCalls).not.toContain("CreateTopics");
  });

  it("stops a deletion that the caller only wanted to validate", async () => {
    await using admin = new Admin(base);
    const deleted = admin.deleteTopics(["t"], { validateOnly: true } as never);
    await expect(deleted).rejects.toMatchObject({ field: "validateOnly" });
    expect(cluster.unaryCalls).not.toContain("DeleteTopics");
  });
});

describe("any other unknown option", () => {
  it("warns once, with Ottla's spelling", async () => {
    const seen = warnings();
    const options = { ...base, connectionTimeout: 1, "linger.ms": 5, requestTimeout: 9 };
    await new Producer(options).close();
    await new Producer(options).close();
    expect(seen()).toEqual([
      "connectionTimeout is not an option of new Producer() and is ignored; use connectTimeoutMs",
      "linger.ms is not an option of new Producer() and is ignored; use lingerMs",
      "requestTimeout is not an option of new Producer() and is ignored; use requestTimeoutMs",
    ]);
  });

  it("only warns if its value asks for what the client does anyway", async () => {
    const seen = warnings();
    const options = { ...base, ssl: false, sasl: undefined, idempotent: true };
    await new Producer(options).close();
    expect(seen()).toEqual([expect.stringMatching(/^ssl /), expect.stringMatching(/^idempotent /)]);
  });

  it("only warns in a record, whose other fields are the application's data", async () => {
    const seen = warnings();
    await using producer = new Producer(base);
    const rows = [{ value: "v", username: "alice", sslExpiry: 7 }];
    expect(await producer.sendBatch("t", rows)).toHaveLength(1);
    expect(seen()).toEqual([
      expect.stringMatching(/^username .* its options are topic, key/),
      expect.stringMatching(/^sslExpiry /),
    ]);
  });

  it("refuses a mode only if it names a start position", async () => {
    const seen = warnings();
    await new Consumer({ ...base, mode: "production" } as never).close();
    expect(seen()).toEqual([expect.stringMatching(/^mode /)]);
    for (const mode of ["latest", "manual"]) {
      expect(() => new Consumer({ ...base, mode } as never)).toThrow("set autoOffsetReset");
    }
  });

  it("warns in a record, unless that is a consumed message", async () => {
    const seen = warnings();
    await using producer = new Producer(base);
    await producer.send({ topic: "t", value: "v", offset: 7 } as never);
    await producer.send({ topic: "t", value: "v", compression: 1 } as never);
    expect(seen()).toEqual([expect.stringContaining("set compressionType in new Producer()")]);
  });
});

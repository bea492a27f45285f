/** The requests of no-rights.test.ts that test/unit/server/access/guard/request-cases.ts does not have. */
import type { ApiName } from "../../src/core/kafka-wire/api-keys.ts";
import { makeBatch } from "../support/storage.ts";
import { GRPC_CASES } from "../unit/server/access/guard/request-cases.ts";

const batch = makeBatch({ baseOffset: 0 }).bytes;

/** Requests that list everything, name a topic by its id, or would create one. */
export function kafkaVariants(topicId: string): readonly (readonly [ApiName, number, object])[] {
  const byId = [{ name: null, topicId }];
  const topicData = [{ topicId, partitionData: [{ index: 0, records: batch }] }];
  const fetched = [{ topicId, partitions: [{ partition: 0, partitionMaxBytes: 1_000 }] }];
  return [
    ["Metadata", 12, { topics: null }],
    ["Metadata", 12, { topics: byId }],
    ["Metadata", 9, { topics: [{ name: "new" }], allowAutoTopicCreation: true }],
    ["DescribeTopicPartitions", 0, { topics: [], cursor: null }],
    ["DeleteTopics", 6, { topics: byId, timeoutMs: 5_000 }],
    ["Produce", 13, { transactionalId: null, acks: 1, timeoutMs: 5_000, topicData }],
    ["Fetch", 13, { replicaId: -1, maxBytes: 1_000, forgottenTopicsData: [], topics: fetched }],
    ["OffsetFetch", 7, { groupId: "g", topics: null }],
    ["InitProducerId", 2, { transactionalId: "x", transactionTimeoutMs: 60_000 }],
  ];
}

export const GRPC_LISTINGS: Readonly<Record<string, object>> = {
  Metadata: { topics: [] },
  OffsetFetch: { groupId: "g" },
};

/** The service Records, and the streams. Each request is the first of a stream of its own. */
export function grpcStreamCases(topicId: string): Readonly<Record<string, readonly object[]>> {
  const send = { topic: "t", records: [{ value: Buffer.from("v") }] };
  const member = { groupId: "g", generationId: 1, memberId: "m" };
  const timeouts = { sessionTimeoutMs: 10_000, rebalanceTimeoutMs: 10_000 };
  const groupCalls = {
    join: { groupId: "g", ...timeouts, protocolType: "consumer", protocols: [{ name: "range" }] },
    sync: member,
    heartbeat: member,
    leave: { groupId: "g", members: [{ memberId: "m" }] },
    commit: GRPC_CASES["OffsetCommit"]?.[1],
    fetch: { groupId: "g" },
    consumerHeartbeat: {
      groupId: "new",
      memberId: "m",
      memberEpoch: 0,
      ...timeouts,
      topics: ["t"],
    },
  };
  const partitions = [
    { topicId, partition: 0, ranges: [{ firstOffset: 0, lastOffset: 0, type: 1 }] },
  ];
  const shareCalls = [{ fetch: { partitions, maxRecords: 1 } }, { acknowledge: { partitions } }];
  const start = { handle: 1, topic: "t", partition: 0, currentLeaderEpoch: -1, maxBytes: 1_000 };
  return {
    Send: [send],
    SendStream: [send],
    Read: [{ topic: "t" }],
    Subscribe: [{ start: { groupId: "g", topics: ["t"] } }],
    Produce: [{ correlationId: 1, acks: 1, timeoutMs: 5_000, partitions: [{ topic: "t", batch }] }],
    Fetch: [{ start: [start], creditBytes: 1_000 }],
    Session: Object.entries(groupCalls).map(([call, request]) => ({
      calls: [{ correlationId: 1, [call]: request }],
    })),
    ShareSession: shareCalls.map((call) => ({
      groupId: "queue",
      memberId: "m",
      calls: [{ correlationId: 1, ...call }],
    })),
  };
}

/** The routes that need no right. Their answers are filtered. */
export const OPEN_ROUTES: ReadonlySet<string> = new Set([
  ...[
    "",
    "/openapi.json",
    "/cluster",
    "/connectors",
    "/groups",
    "/limits",
    "/rights",
    "/queues",
    "/streams",
    "/subjects",
    "/topics",
    "/transactions",
  ].map((path) => `GET /api/v1${path}`),
  ...["GET", "POST", "DELETE"].map((method) => `${method} /api/v1/session`),
  ...[
    "/",
    "/v1/metadata/id",
    "/v1/metadata/version",
    "/associations/resources/{namespace}/{name}",
    "/associations/resources/{name}",
    "/contexts",
    "/schemas",
    "/schemas/types",
    "/subjects",
    "/brokers",
    "/topics",
  ].map((path) => `GET ${path}`),
]);

const ACL = {
  principal: "User:other",
  operation: "read",
  resourceType: "topic",
  resourceName: "t",
};
const PASSWORD = "a long enough password";
const SCHEMA = { schema: '"string"' };
const PROXY_RECORDS = { records: [{ value: "v" }] };

export const HTTP_QUERIES: Readonly<Record<string, string>> = {
  "DELETE /api/v1/topics/{topic}/records": "?before=end",
  "POST /api/v1/topics/{topic}/import": "?cursor=x.1.0.1.1000",
  "DELETE /api/v1/topics/{topic}/schedules": "?scheduleId=x",
  "DELETE /api/v1/topics/{topic}/holds": "?groupId=g",
  "GET /api/v1/rights": "?resourceType=topic&resourceName=t",
  "DELETE /api/v1/acls": `?${new URLSearchParams(ACL)}`,
  "GET /api/v1/acls/explain": `?${new URLSearchParams(ACL)}`,
  "GET /topics/{topic}/partitions/{partition}/records": "?offset=0",
};

export const HTTP_BODIES: Readonly<Record<string, unknown>> = {
  "POST /api/v1/session": {},
  "POST /api/v1/backups": {},
  "POST /api/v1/topics/{topic}/empty": { id: "x", partitions: [{ partition: 0, before: 1 }] },
  "POST /api/v1/cluster/rebalance": { execute: true },
  "POST /api/v1/cluster/upgrade": { execute: true },
  "POST /api/v1/brokers/{id}/decommission": { execute: true },
  "POST /api/v1/machines/{machine}/decommission": { execute: true },
  "POST /api/v1/cluster/voters": { voterIds: [1], execute: true },
  "POST /api/v1/reassignment": { partitions: [] },
  "PATCH /api/v1/reassignment": { throttleBytesPerSecond: 1 },
  "POST /api/v1/topics": { name: "new" },
  "POST /api/v1/topics/{topic}/partitions": { partitions: 9 },
  "PATCH /api/v1/topics/{topic}/configs": { configs: { "retention.ms": "1000" } },
  "POST /api/v1/topics/{topic}/records": { value: "v" },
  "POST /api/v1/topics/{topic}/import/check": { value: "v" },
  "POST /api/v1/topics/{topic}/import": { value: "v" },
  "POST /api/v1/subjects/{subject}/edit": { version: 1, original: "AAAAAAEC", json: "1" },
  "POST /api/v1/topics/{topic}/trace": { key: "k", value: "v" },
  "POST /api/v1/groups/{group}/reset-offsets": { to: { type: "earliest" }, execute: true },
  "POST /api/v1/queues/{group}/pause": {},
  "POST /api/v1/queues/{group}/resume": {},
  "POST /api/v1/queues/{group}/redrive": { letters: "all" },
  "POST /api/v1/queues/{group}/discard": { letters: "all" },
  "POST /api/v1/streams/{application}/redrive": { records: "all" },
  "POST /api/v1/streams/{application}/discard": { records: "all" },
  "POST /api/v1/transactions/{transactionalId}/abort": {},
  "POST /api/v1/users": { name: "new", password: PASSWORD },
  "PATCH /api/v1/users/{user}": { password: PASSWORD },
  "POST /api/v1/acls": { acls: [ACL] },
  "PATCH /api/v1/limits": { prefix: "other", maxPartitions: 1 },
  "PATCH /api/v1/quotas": { entity: { user: "other" }, values: { producer_byte_rate: 1 } },
  "POST /topics/{topic}": PROXY_RECORDS,
  "POST /topics/{topic}/partitions/{partition}": PROXY_RECORDS,
  "POST /registry/adopt": {},
  "POST /subjects/{subject}": SCHEMA,
  "POST /subjects/{subject}/versions": SCHEMA,
  "POST /compatibility/subjects/{subject}/versions": SCHEMA,
  "POST /compatibility/subjects/{subject}/versions/{version}": SCHEMA,
  "PUT /config": { compatibility: "NONE" },
  "PUT /config/{subject}": { compatibility: "NONE" },
  "PUT /mode": { mode: "READONLY" },
  "PUT /mode/{subject}": { mode: "READONLY" },
};

/**
 * Admin clients that change settings, elect preferred leaders, add partitions, delete records, and
 * list and describe topics. Each call is in the history.
 */
import type { OttlaError } from "../../../../src/client/index.ts";
import { toOttlaError } from "../../../../src/core/model/errors.ts";
import type { JsonObject, JsonValue } from "../../../history/format.ts";
import { makeAdmin } from "../client-kinds.ts";
import type { ClientInstance } from "../client-process.ts";
import { type ClientShared, historyKey } from "../client-shared.ts";
import type { AdminClient, ClientProtocol } from "../client-types.ts";
import type { AdminPlan } from "../workload-plan.ts";

/** These would say that client and broker misunderstand each other. */
const NEVER = new Set(["INVALID_ARGUMENT", "INVALID_REQUEST", "UNKNOWN_SERVER_ERROR"]);
/**
 * What no attempt can have changed or will. Of any other refusal an earlier attempt may know nothing: it
 * waits in a broker for a controller, and finds what the later one missed.
 */
const REFUSED = new Set(["INVALID_CONFIG"]);
const PARTITIONS_MOST = 6;

export class HistoryAdmin {
  readonly admin: AdminClient;
  readonly #shared: ClientShared;
  readonly #instance: ClientInstance;

  constructor(
    shared: ClientShared,
    instance: ClientInstance,
    options: { readonly requestTimeoutMs: number; readonly protocol?: ClientProtocol },
  ) {
    const { protocol = "grpc", requestTimeoutMs } = options;
    this.#shared = shared;
    this.#instance = instance;
    this.admin = makeAdmin(shared, instance, { protocol, requestTimeoutMs });
  }

  /** What `run` gave, or its error. */
  async call<Value>(
    call: string,
    args: JsonObject,
    run: (admin: AdminClient) => Promise<Value>,
    told: (value: Value) => JsonValue | undefined = () => undefined,
  ): Promise<{ readonly value: Value } | { readonly error: OttlaError }> {
    const { history } = this.#shared;
    const p = this.#instance.process;
    const of = history.write({ p, type: "invoke", f: "admin", call, args });
    try {
      const value = await run(this.admin);
      const result = told(value);
      const ok = { p, type: "ok", f: "admin", of } as const;
      history.write(result === undefined ? ok : { ...ok, result });
      return { value };
    } catch (thrown) {
      const error = this.refused(call, thrown);
      const { code } = error;
      history.write({ p, type: REFUSED.has(code) ? "fail" : "info", f: "admin", of, error: code });
      return { error };
    }
  }

  /** The error, if it is one that may come. */
  refused(call: string, thrown: unknown): OttlaError {
    const error = toOttlaError(thrown);
    if (NEVER.has(error.code)) {
      const { process } = this.#instance;
      const text = `${process} ${call}: ${error.code} ${error.message}`;
      this.#shared.cluster.fail("an admin call fails for a reason", text);
    }
    return error;
  }
}

export async function administer(
  shared: ClientShared,
  plan: AdminPlan,
  instance: ClientInstance,
): Promise<void> {
  const { prng } = instance;
  const admin = new HistoryAdmin(shared, instance, {
    requestTimeoutMs: prng.pick([1_000, 5_000, 30_000]),
    protocol: plan.protocol,
  });
  const chores = [look, look, ...choresOf(plan)];
  while (!instance.ending) {
    await instance.sleep((plan.intervalMs * prng.between(10, 190)) / 100);
    if (!instance.ending) await prng.pick(chores)(shared, instance, admin);
  }
  await admin.admin.close();
}

type Chore = (shared: ClientShared, instance: ClientInstance, admin: HistoryAdmin) => Promise<void>;

function choresOf(plan: AdminPlan): Chore[] {
  return [
    ...(plan.flips ? [flip, flip] : []),
    ...(plan.deletes ? [deleteRecords, deleteRecords, retain] : []),
    ...(plan.elects ? [elect] : []),
    ...(plan.grows ? [grow] : []),
  ];
}

/** Reads of all kinds. They change nothing, but must answer something that makes sense. */
async function look(
  shared: ClientShared,
  instance: ClientInstance,
  admin: HistoryAdmin,
): Promise<void> {
  const { prng } = instance;
  const { name } = prng.pick(shared.topics);
  const kind = prng.pick(["list", "describe", "cluster", "configs"] as const);
  if (kind === "list") await admin.call("listTopics", {}, (each) => each.listTopics());
  else if (kind === "cluster") {
    await admin.call("describeCluster", {}, (each) => each.describeCluster());
  } else if (kind === "describe") {
    await admin.call(
      "describeTopic",
      { topic: name, stale: true },
      async (each) => (await each.describeTopics([name]))[0],
      (topic) => ({ partitions: topic?.partitions.length ?? 0 }),
    );
  } else {
    const resources = [{ type: "topic", name }] as const;
    await admin.call("describeConfigs", { topic: name }, (each) => each.describeConfigs(resources));
  }
}

/** What may change at any time without losing anything. */
const FLIPS = [
  { key: "segment.bytes", values: ["1048576", "2097152", null] },
  { key: "max.message.bytes", values: ["3000", "20000", null] },
] as const;

async function flip(
  shared: ClientShared,
  instance: ClientInstance,
  admin: HistoryAdmin,
): Promise<void> {
  const { prng } = instance;
  const { name } = prng.pick(shared.topics);
  const { key, values } = prng.pick(FLIPS);
  await alter(admin, name, key, prng.pick(values as readonly (string | null)[]));
}

/** Records may go by age and size; and back to keeping all. */
async function retain(
  shared: ClientShared,
  instance: ClientInstance,
  admin: HistoryAdmin,
): Promise<void> {
  const { prng } = instance;
  const { name } = prng.pick(shared.topics);
  const [key, value] = prng.pick([
    ["retention.ms", "1000"],
    ["retention.bytes", "4096"],
    ["retention.ms", null],
    ["retention.bytes", null],
  ] as const);
  await alter(admin, name, key, value);
}

async function alter(
  admin: HistoryAdmin,
  topic: string,
  key: string,
  value: string | null,
): Promise<void> {
  const change =
    value === null
      ? ({ key, operation: "delete" } as const)
      : ({ key, operation: "set", value } as const);
  await admin.call("alterConfig", { topic, set: { [key]: value } }, (each) =>
    each.alterConfigs([{ type: "topic", name: topic, changes: [change] }], { confirm: true }),
  );
}

async function deleteRecords(
  shared: ClientShared,
  instance: ClientInstance,
  admin: HistoryAdmin,
): Promise<void> {
  const { history } = shared;
  const { prng, process: p } = instance;
  const { name: topic, partitionsCount } = prng.pick(shared.topics);
  const partition = prng.below(partitionsCount);
  let before = -1;
  if (prng.chance(3, 4)) {
    try {
      const places = await admin.admin.listOffsets([
        { topic, partition, offset: "beginning" },
        { topic, partition, offset: "end" },
      ]);
      const [start, end] = places.map(({ offset }) => offset) as [number, number];
      before = prng.between(start, Math.max(start, end));
    } catch (thrown) {
      admin.refused("listOffsets", thrown);
      return;
    }
  }
  const key = historyKey(topic, partition);
  const of = history.write({ p, type: "invoke", f: "deleteRecords", key, before });
  try {
    const beforeOffset = before < 0 ? "high-watermark" : before;
    const [deleted] = await admin.admin.deleteRecords([{ topic, partition, beforeOffset }]);
    const lowWatermark = deleted?.lowWatermark ?? -1;
    history.write({ p, type: "ok", f: "deleteRecords", of, lowWatermark });
  } catch (thrown) {
    const { code } = admin.refused("deleteRecords", thrown);
    // A topic that is only compacted refuses every attempt, so nothing may be missing afterwards.
    const type = code === "POLICY_VIOLATION" ? "fail" : "info";
    history.write({ p, type, f: "deleteRecords", of, error: code });
  }
}

async function elect(_: ClientShared, __: ClientInstance, admin: HistoryAdmin): Promise<void> {
  await admin.call("electLeaders", { type: "preferred" }, (each) =>
    each.electLeaders({ type: "preferred" }),
  );
}

async function grow(
  shared: ClientShared,
  instance: ClientInstance,
  admin: HistoryAdmin,
): Promise<void> {
  const topic = instance.prng.pick(shared.topics);
  const partitions = topic.partitionsCount + 1;
  if (partitions > PARTITIONS_MOST) return;
  const args = { topic: topic.name, partitions };
  const outcome = await admin.call("createPartitions", args, (each) =>
    each.createPartitions(args, { confirm: true }),
  );
  // Refused since there are as many already: an answer was lost.
  const there = "value" in outcome || outcome.error.code === "INVALID_PARTITIONS";
  if (there) topic.partitionsCount = Math.max(topic.partitionsCount, partitions);
}

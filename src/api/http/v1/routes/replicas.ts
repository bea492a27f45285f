/** The routes that show replication: samples of each replica's offsets, and the trace of a record. */
import { murmur2 } from "../../../../core/base/murmur2.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import type { BrokerId } from "../../../../core/model/ids.ts";
import type { ProbedReplica, ReplicaProbe } from "../../../../ports/replica-probe.ts";
import { peerRefusal } from "../../../services/gateway/peer-refusal.ts";
import { stateOf } from "../../../services/inspect/cluster-tally.ts";
import { errorBody } from "../../errors.ts";
import { type ServerEvent, sendEvents } from "../../event-stream.ts";
import {
  ReplicaSample,
  ReplicasQuery,
  type SampledGroup,
  Trace,
  TracedRecord,
} from "../replicas-contract.ts";
import { type Call, type Route, route, SENT } from "../route.ts";

type SampleCall = Call<"topic", ReturnType<typeof ReplicasQuery.parse>>;
type TraceCall = Call<"topic", unknown, ReturnType<typeof TracedRecord.parse>>;

const SAMPLE_EVERY_MS = 250;
/** A silent broker delays a sample by this long. */
const PATIENCE_MS = 1_000;
/** How long a trace waits for the followers after the producer has finished. */
const TRACE_MS = 2_000;
const TRACE_POLL_MS = 20;
const ACKS = { all: "all", 1: 1, 0: 0 } as const;

export const REPLICA_ROUTES: readonly Route[] = [
  route({
    method: "GET",
    path: "/topics/{topic}/replicas",
    api: "admin",
    name: "sampleReplicas",
    summary: "Sample each replica's offsets, or follow them with Accept: text/event-stream",
    query: ReplicasQuery,
    response: ReplicaSample,
    events: ReplicaSample,
    handle: async (call) => {
      if (!call.exchange.accepts("text/event-stream")) return await sample(call);
      await sendEvents(call.exchange, samples(call));
      return SENT;
    },
  }),
  route({
    method: "POST",
    path: "/topics/{topic}/trace",
    api: "records",
    name: "traceRecord",
    summary: "Write one record and time its replication on the leader",
    body: TracedRecord,
    response: Trace,
    handle: trace,
  }),
];

async function* samples(call: SampleCall): AsyncGenerator<ServerEvent> {
  const { clock, timers } = call.gateway.ports;
  while (!call.exchange.signal.aborted) {
    const nextMs = clock.monotonicMs() + SAMPLE_EVERY_MS;
    yield { event: "sample", data: JSON.stringify(await sample(call)) };
    await timers.sleep(Math.max(0, nextMs - clock.monotonicMs()));
  }
}

async function sample(call: SampleCall): Promise<ReplicaSample> {
  const { exchange, gateway, params, query } = call;
  const topic = await gateway.topic(exchange.caller, params.topic);
  const states = topic.partitions.slice(query.offset, query.offset + query.limit);
  const partitions = states.map((_, index) => query.offset + index);
  const holders = new Set(states.flatMap(({ replicas }) => replicas));
  const registered = exchange.broker.image().brokers;
  const ask = async (id: BrokerId) => {
    const registration = registered.get(id);
    const state = registration === undefined ? "fenced" : stateOf(registration);
    const request = { topicId: topic.id, partitions };
    try {
      return { id, state, logs: state === "fenced" ? undefined : await probe(call, id, request) };
    } catch (thrown) {
      const refusal = peerRefusal(thrown);
      return { id, state, logs: undefined, refusal: refusal && errorBody(refusal).error };
    }
  };
  const [group, brokers] = await Promise.all([
    sampleGroup(call, topic.name, partitions).catch(() => null),
    Promise.all([...holders].sort((left, right) => left - right).map(ask)),
  ]);
  const logOf = (brokerId: BrokerId, partition: number) => {
    const { logs } = brokers.find(({ id }) => id === brokerId) ?? {};
    const found = logs?.find((each) => each.partition === partition);
    if (found === undefined) return null;
    const { highWatermark, logEndOffset, logStartOffset } = found;
    return { logStartOffset, logEndOffset, highWatermark };
  };
  return {
    topic: topic.name,
    timeMs: gateway.ports.clock.wallMs(),
    total: topic.partitions.length,
    brokers: brokers.map(({ logs, ...broker }) => ({ ...broker, answered: logs !== undefined })),
    partitions: states.map(({ isr, leader, leaderEpoch, replicas }, index) => {
      const partition = query.offset + index;
      return {
        partition,
        leader: leader < 0 ? null : leader,
        leaderEpoch,
        isr: [...isr],
        replicas: replicas.map((brokerId) => ({ brokerId, log: logOf(brokerId, partition) })),
      };
    }),
    group,
  };
}

async function sampleGroup(
  { exchange, gateway, query: { group: groupId } }: SampleCall,
  topic: string,
  partitions: readonly number[],
): Promise<SampledGroup | null> {
  if (groupId === undefined) return null;
  const options = { timeoutMs: PATIENCE_MS };
  const wanted = partitions.map((partition) => ({ topic, partition }));
  const [[group], offsets] = await gateway.withAdmin(exchange.caller, (admin) =>
    Promise.all([
      admin.describeGroups([groupId], options),
      admin.listGroupOffsets(groupId, { ...options, partitions: wanted }),
    ]),
  );
  if (group === undefined) return null;
  return {
    groupId,
    state: group.state,
    generationId: group.generationId,
    members: group.members.map(({ assignment, clientId }) => ({
      clientId,
      partitions: assignment.filter((each) => each.topic === topic).map((each) => each.partition),
    })),
    offsets: offsets
      .filter(({ offset }) => offset >= 0)
      .map(({ offset, partition }) => ({ partition, offset })),
  };
}

async function trace(call: TraceCall): Promise<Trace> {
  const { body, exchange, gateway, params } = call;
  const { acks, key, value } = body;
  const { clock, timers } = gateway.ports;
  const topic = await gateway.topic(exchange.caller, params.topic);
  const keyHash = murmur2(Buffer.from(key)) & 0x7fff_ffff;
  const partition = keyHash % topic.partitions.length;
  const { isr = [], leader = -1 } = topic.partitions[partition] ?? {};
  const ask = async (options: Pick<ReplicaProbe, "tap" | "stepsOf">) =>
    (await probe(call, leader, { topicId: topic.id, partitions: [partition], ...options }))[0];
  const before = leader < 0 ? undefined : await ask({ tap: true });
  if (before === undefined) {
    const message = `${topic.name}-${partition} has no leader at present; try again`;
    throw new OttlaError("LEADER_NOT_AVAILABLE", message);
  }
  const sent = await gateway.withProducer(exchange.caller, ACKS[acks], async (producer) => {
    const startedMs = clock.monotonicMs();
    const { offset } = await producer.send({ topic: topic.name, partition, key, value });
    return { offset, producerMs: clock.monotonicMs() - startedMs };
  });
  // With acks=0 the producer learns no offset. It is certain only if no other record arrives.
  const offset = acks === "0" ? before.logEndOffset : sent.offset;
  const isComplete = ({ steps = [] }: ProbedReplica): boolean =>
    steps.some(({ type }) => type === "committed") &&
    steps.filter(({ type }) => type === "durable" || type === "replicated").length >= isr.length;
  const deadlineMs = clock.monotonicMs() + TRACE_MS;
  let after: ProbedReplica | undefined;
  do {
    await timers.sleep(TRACE_POLL_MS);
    // The record has been sent, so an error here must not make the client send it again.
    after = await ask({ stepsOf: offset }).catch(() => undefined);
  } while (after !== undefined && !isComplete(after) && clock.monotonicMs() < deadlineMs);
  const isKnown = acks !== "0" || after?.logEndOffset === offset + 1;
  // The leader also answers the SDK with acks=0, but the send does not wait for that.
  const steps = (after?.steps ?? []).filter(({ type }) => acks !== "0" || type !== "acknowledged");
  return {
    key,
    acks,
    keyHash,
    partition,
    offset: isKnown ? offset : null,
    leader,
    producerMs: sent.producerMs,
    steps: isKnown ? steps : [],
  };
}

function probe(
  { exchange, gateway }: Pick<Call, "exchange" | "gateway">,
  id: BrokerId,
  request: ReplicaProbe,
): Promise<readonly ProbedReplica[]> {
  return gateway.probeReplicas(exchange.caller, id, request, PATIENCE_MS);
}

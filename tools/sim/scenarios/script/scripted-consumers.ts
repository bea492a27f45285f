/** Members of a consumer group (KIP-848) for scenarios. The scenario sends each of their requests. */

import {
  decodeAssignment,
  encodeAssignment,
  encodeSubscription,
} from "../../../../src/core/group/classic/consumer-protocol.ts";
import {
  type ConsumerGroupHeartbeat,
  JOIN_EPOCH,
  LEAVE_EPOCH,
  type TopicIdPartitions,
} from "../../../../src/core/group/consumer/calls.ts";
import { NONE } from "../../../../src/core/model/ids.ts";
import { OFFSETS_TOPIC } from "../../../../src/core/model/internal-topics.ts";
import type { ListenerApi } from "../../../../src/server/access/broker-api.ts";
import { consumerProperties } from "../../clients/consumer-group-plan.ts";
import { type Script, type ScriptShape, TOPIC } from "./script.ts";
import { ScriptedGroup } from "./scripted-members.ts";

export const SESSION_MS = 4_000;
const BEAT_MS = 200;
const BEATS_MAX = 100;

export function consumerShape(properties: Readonly<Record<string, string>> = {}): ScriptShape {
  return {
    properties: {
      "offsets.topic.num.partitions": "1",
      "group.initial.rebalance.delay.ms": "0",
      ...consumerProperties(SESSION_MS, 0),
      ...properties,
    },
  };
}

export class ScriptedConsumers extends ScriptedGroup {
  readonly script: Script;

  constructor(script: Script) {
    super(script, "billing");
    this.script = script;
  }

  async join(memberId: string, rebalanceTimeoutMs = 60_000): Promise<ScriptedConsumer> {
    const member = new ScriptedConsumer(this, memberId, rebalanceTimeoutMs);
    const { error } = await this.ask(`${memberId} joins`, (api) => member.send(api));
    this.script.expectEqual(`${memberId} has joined`, error?.code, undefined);
    return member;
  }

  /** Sends one request to a broker, without retries. */
  async once<Value>(
    what: string,
    run: (api: ListenerApi) => Promise<Value>,
    to = this.coordinator,
  ): Promise<Value | undefined> {
    const called = this.script.clients.call(to, what, run);
    await this.script.until(`${what} is answered`, () => called.settled);
    return called.value;
  }

  /** The members send heartbeats until the condition holds. */
  async beatUntil(what: string, members: readonly ScriptedConsumer[], condition: () => boolean) {
    for (let beats = 0; beats < BEATS_MAX; beats++) {
      for (const member of members) await member.beat();
      if (condition()) return;
      await this.script.wait(BEAT_MS);
    }
    this.script.expect(what, false, `not within ${BEATS_MAX} heartbeats;`);
  }

  beatFor(durationMs: number, members: readonly ScriptedConsumer[]): Promise<void> {
    const { world } = this.script;
    const endMs = world.nowMs + durationMs;
    return this.beatUntil("time passes", members, () => world.nowMs >= endMs);
  }

  async grow(partitionsCount: number): Promise<void> {
    const request = { topic: TOPIC, partitionsCount, assignment: [], validateOnly: false };
    await this.once("grow", (api) => api.controller("create-partitions", request, 5_000));
  }

  async configureOffsetsTopic(configs: Readonly<Record<string, string>>): Promise<void> {
    const operations = Object.entries(configs).map(
      ([key, value]) => ({ key, operation: "set", value }) as const,
    );
    const resources = [{ resource: "topic", name: OFFSETS_TOPIC, operations }] as const;
    const altered = await this.once("configure", (api) =>
      api.controller("alter-configs", { resources, validateOnly: false }, 5_000),
    );
    this.script.expectEqual("the offsets topic is configured", altered?.resources[0]?.error, null);
  }

  async memberIds(): Promise<readonly string[]> {
    const { members } = await this.ask("describe", async (api) => {
      const [described] = await api.consumerGroupDescribe([this.groupId]);
      return described ?? { error: undefined, members: [] };
    });
    return members.map(({ memberId }) => memberId).sort();
  }
}

export class ScriptedConsumer {
  readonly memberId: string;
  epoch: number = JOIN_EPOCH;
  /** What the coordinator said last. */
  assigned: readonly TopicIdPartitions[] = [];
  /** While this is set, the member reports it as owned, whatever it is told. */
  keeps: readonly TopicIdPartitions[] | undefined;
  /** Of the last heartbeat. */
  errorCode: string | undefined;
  readonly #group: ScriptedConsumers;
  readonly #rebalanceTimeoutMs: number;

  constructor(group: ScriptedConsumers, memberId: string, rebalanceTimeoutMs = 60_000) {
    this.#group = group;
    this.memberId = memberId;
    this.#rebalanceTimeoutMs = rebalanceTimeoutMs;
  }

  get partitions(): readonly number[] {
    return this.assigned.flatMap(({ partitions }) => partitions);
  }

  get request(): ConsumerGroupHeartbeat {
    return {
      groupId: this.#group.groupId,
      memberId: this.memberId,
      memberEpoch: this.epoch,
      instanceId: null,
      rackId: null,
      clientId: this.memberId,
      clientHost: "/story",
      rebalanceTimeoutMs: this.#rebalanceTimeoutMs,
      subscribedTopicNames: [TOPIC],
      subscribedTopicRegex: null,
      serverAssignor: null,
      ownedPartitions: this.keeps ?? this.assigned,
    };
  }

  async send(api: ListenerApi) {
    const result = await api.consumerGroupHeartbeat(this.request);
    this.errorCode = result.error?.code;
    if (result.error === undefined) {
      this.epoch = result.memberEpoch;
      this.assigned = result.assignment ?? this.assigned;
    }
    return result;
  }

  async beat(to?: number): Promise<void> {
    if ((to ?? this.#group.coordinator) === NONE) return;
    await this.#group.once(`a heartbeat of ${this.memberId}`, (api) => this.send(api), to);
  }

  async leave(): Promise<void> {
    const request = { ...this.request, memberEpoch: LEAVE_EPOCH };
    await this.#group.ask(`${this.memberId} leaves`, (api) => api.consumerGroupHeartbeat(request));
  }

  /** Returns the error code, if any. */
  async commit(partition: number, generationId = this.epoch): Promise<string | undefined> {
    const rest = { offset: 0, leaderEpoch: NONE, metadata: "", retentionMs: NONE };
    const offsets = [{ topic: TOPIC, partition, ...rest }];
    const { groupId, memberId } = this.request;
    const request = { groupId, memberId, generationId, groupInstanceId: null, offsets };
    const result = await this.#group.ask("a commit", (api) => api.offsetCommit(request));
    return (result.error ?? result.partitions[0]?.error)?.code;
  }
}

/** A classic member with a cooperative assignor: it keeps its partitions while it rejoins. */
export class CooperativeMember {
  memberId = "";
  generation = NONE;
  owned: readonly number[] = [];
  readonly #group: ScriptedConsumers;

  constructor(group: ScriptedConsumers) {
    this.#group = group;
  }

  async join(): Promise<void> {
    const metadata = encodeSubscription({
      topics: [TOPIC],
      userData: null,
      ownedPartitions: [{ topic: TOPIC, partitions: this.owned }],
      generationId: this.generation,
      rackId: null,
    });
    const joined = await this.#group.ask("a classic member joins", (api) =>
      api.joinGroup({
        ...this.#identity,
        clientId: "classic",
        clientHost: "/story",
        sessionTimeoutMs: 30_000,
        rebalanceTimeoutMs: 30_000,
        protocolType: "consumer",
        protocols: [{ name: "cooperative-sticky", metadata }],
        requireKnownMemberId: false,
        canSkipAssignment: true,
      }),
    );
    this.#group.script.expectEqual("the classic member has joined", joined.error?.code, undefined);
    this.memberId = joined.memberId;
    this.generation = joined.generationId;
  }

  /** As the leader, it assigns `own` to itself. Returns the partitions that it is given. */
  async sync(own?: readonly number[], userData: Uint8Array | null = null) {
    const partitions = [{ topic: TOPIC, partitions: own ?? [] }];
    const assignment = encodeAssignment({ partitions, userData });
    const assignments = own === undefined ? [] : [{ memberId: this.memberId, assignment }];
    const synced = await this.#group.ask("a classic member syncs", (api) =>
      api.syncGroup({ ...this.#identity, protocolType: null, protocolName: null, assignments }),
    );
    this.#group.script.expectEqual("the classic member has synced", synced.error?.code, undefined);
    return decodeAssignment(synced.assignment).partitions.flatMap((each) => each.partitions);
  }

  get #identity() {
    const { generation: generationId, memberId } = this;
    return { groupId: this.#group.groupId, generationId, memberId, groupInstanceId: null };
  }
}

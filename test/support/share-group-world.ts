/** A shard with share groups, its log and its topics, driven step by step. */
import { Buffer } from "node:buffer";
import type { Proposal, ProposedRecord } from "../../src/core/coordinator/proposal-queue.ts";
import type { GroupError, Now, Token } from "../../src/core/group/calls.ts";
import type { KnownTopic, TopicCatalog } from "../../src/core/group/kind.ts";
import { GroupShard } from "../../src/core/group/shard.ts";
import type {
  AlteredShareOffsets,
  DeletedShareOffsets,
  DescribedShareGroup,
  ShareGroupHeartbeat,
  ShareGroupHeartbeatResult,
} from "../../src/core/group/share/calls.ts";
import { ShareGroups, type StoredShareOffsets } from "../../src/core/group/share/share-groups.ts";
import type {
  ShareStateReadResult,
  ShareStateRequest,
  ShareStateWrite,
} from "../../src/core/model/share-state.ts";

export const SESSION_MS = 45_000;
export const RETENTION_MS = 600_000;
export const MAX_SIZE = 8;

export class ShareGroupWorld {
  readonly topics = new Map<string, KnownTopic>();
  readonly catalog: TopicCatalog = {
    byName: (name) => this.topics.get(name),
    byId: (id) => [...this.topics.values()].find((topic) => topic.id === id),
    names: () => this.topics.keys(),
  };
  /** The committed records. */
  log: ProposedRecord[] = [];
  /** The wall clock stands still, so that it cannot hide a repeated state epoch. */
  now: Now = { monotonicMs: 0, wallMs: 1_000 };
  shard: GroupShard;
  readonly #answers = new Map<Token, unknown>();
  #token = 0;
  #topicsCount = 0;

  constructor(topics: Readonly<Record<string, number>>) {
    this.shard = this.#load();
    for (const [name, count] of Object.entries(topics)) this.setTopic(name, count);
  }

  get groups(): ShareGroups {
    return this.shard.kind(ShareGroups);
  }

  /** Creates or grows a topic. 0 partitions delete it. */
  setTopic(name: string, partitionsCount: number): void {
    const id = this.topics.get(name)?.id ?? `id-${++this.#topicsCount}`;
    if (partitionsCount === 0) this.topics.delete(name);
    else this.topics.set(name, { id, name, partitionsCount });
    this.shard.onTopicsChanged(this.now);
  }

  /** Uncommitted records are lost. */
  failOver(): void {
    this.shard = this.#load();
  }

  /** Keeps the last record of each key, and no tombstones. */
  compact(): void {
    const last = new Map(this.log.map((one) => [Buffer.from(one.key).toString("hex"), one]));
    const kept = new Set(last.values());
    this.log = this.log.filter((record) => kept.has(record) && record.value !== null);
  }

  commit(): readonly Proposal[] {
    const taken = this.shard.proposals.take();
    if (taken === undefined) return [];
    this.log.push(...taken.proposals.flat());
    this.shard.proposals.onCommitted(taken.sequence);
    return taken.proposals;
  }

  advance(ms: number): void {
    this.now = { ...this.now, monotonicMs: this.now.monotonicMs + ms };
    this.shard.tick(this.now);
  }

  /** Returns a function that gives the answer, or undefined while it is held. */
  send<Result>(call: (token: Token) => void): () => Result | undefined {
    const token = ++this.#token;
    call(token);
    return () => {
      for (const one of this.shard.proposals.takeAnswers())
        this.#answers.set(one.token, one.result);
      return this.#answers.get(token) as Result | undefined;
    };
  }

  call<Result>(call: (token: Token) => void): Result {
    const answer = this.send<Result>(call);
    this.commit();
    return answer() as Result;
  }

  sendHeartbeat(
    memberId: string,
    memberEpoch: number,
    subscribedTopicNames: readonly string[] | null = null,
    writeRefusal?: GroupError,
  ): () => ShareGroupHeartbeatResult | undefined {
    const request: ShareGroupHeartbeat = {
      groupId: "g",
      memberId,
      memberEpoch,
      rackId: null,
      clientId: "app",
      clientHost: "/10.0.0.1",
      subscribedTopicNames,
    };
    return this.send((token) => this.groups.heartbeat(token, request, this.now, writeRefusal));
  }

  heartbeat(...call: Parameters<ShareGroupWorld["sendHeartbeat"]>): ShareGroupHeartbeatResult {
    const answer = this.sendHeartbeat(...call);
    this.commit();
    return answer() as ShareGroupHeartbeatResult;
  }

  describe(): DescribedShareGroup {
    return this.call((token) => this.groups.describe(token, "g"));
  }

  request(topic: string, leaderEpoch: number, sequence: number, partition = 0): ShareStateRequest {
    const topicId = this.topics.get(topic)?.id ?? "unknown";
    return { groupId: "g", topicId, partition, leaderEpoch, sequence };
  }

  access(request: ShareStateRequest | ShareStateWrite): ShareStateReadResult {
    return this.call<[ShareStateReadResult]>((token) =>
      this.groups.accessStates(token, [request], this.now),
    )[0];
  }

  offsets(): StoredShareOffsets["partitions"] {
    return this.call<StoredShareOffsets>((token) =>
      this.groups.describeOffsets(token, { groupId: "g", partitions: null }),
    ).partitions;
  }

  alter(topic: string, startOffset: number, partition = 0): AlteredShareOffsets {
    const request = { groupId: "g", partitions: [{ topic, partition, startOffset }] };
    return this.call((token) => this.groups.alterOffsets(token, request, this.now));
  }

  deleteOffsets(topic: string): DeletedShareOffsets {
    const request = { groupId: "g", topics: [topic] };
    return this.call((token) => this.groups.deleteOffsets(token, request, this.now));
  }

  deleteGroup(): { error: GroupError | undefined } {
    return this.call((token) => this.shard.deleteGroup(token, "g", this.now));
  }

  #load(): GroupShard {
    const shard = new GroupShard({
      initialRebalanceDelayMs: 0,
      minSessionTimeoutMs: 1,
      maxSessionTimeoutMs: SESSION_MS,
      maxSize: MAX_SIZE,
      offsetMetadataMaxBytes: 100,
      offsetsRetentionMs: RETENTION_MS,
      commitTimeoutMs: 5_000,
    });
    const settings = { sessionTimeoutMs: SESSION_MS, heartbeatIntervalMs: 500, maxSize: MAX_SIZE };
    const options = { topics: this.catalog, settingsOf: () => settings, retentionMs: RETENTION_MS };
    shard.addKind((context) => new ShareGroups(context, options));
    for (const { key, value } of this.log) shard.replay(key, value);
    shard.loaded(this.now);
    return shard;
  }
}

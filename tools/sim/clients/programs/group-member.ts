/**
 * Lives of members of consumer groups: the SDK's consumers, which join, read, commit and leave. Some
 * are static, some commit by hand, some are slow; `Workload` lets them crash, and freezes them past
 * their sessions, so that they come back as zombies.
 */
import { Admin, type MessageBatch, type TopicPartition } from "../../../../src/client/index.ts";
import { OFFSETS_TOPIC } from "../../../../src/core/model/internal-topics.ts";
import { isKafkaMember, type MemberClient, makeMember } from "../client-kinds.ts";
import type { ClientInstance } from "../client-process.ts";
import { type ClientShared, errorCode, historyKey, recordName } from "../client-shared.ts";
import { isConsumerPhase, usesConsumerProtocol } from "../consumer-group-plan.ts";
import type { GroupLedger } from "../group-ledger.ts";
import type { GroupPlan } from "../workload-plan.ts";

/** What says that member and coordinator misunderstand each other. */
const NEVER = new Set([
  "CORRUPT_MESSAGE",
  "GROUP_ID_NOT_FOUND",
  "INCONSISTENT_GROUP_PROTOCOL",
  "INVALID_ARGUMENT",
  "INVALID_GROUP_ID",
  "INVALID_REGULAR_EXPRESSION",
  "INVALID_REQUEST",
  "INVALID_SESSION_TIMEOUT",
  "UNKNOWN_SERVER_ERROR",
  "UNSUPPORTED_ASSIGNOR",
]);
/** Another process has the static member's place, so this one ends. */
const REPLACED = new Set(["FENCED_INSTANCE_ID", "UNRELEASED_INSTANCE_ID"]);
const POLL_OVER = "the poll is over";
const POLL_BATCHES = 20;

type GivenBatch = MessageBatch<Buffer | null, Buffer | null>;

export interface Membership {
  readonly plan: GroupPlan;
  readonly index: number;
  readonly ledger: GroupLedger;
}

export async function consumeInGroup(
  shared: ClientShared,
  { plan, index, ledger }: Membership,
  instance: ClientInstance,
  isAwaited = (): boolean => false,
): Promise<void> {
  const { prng } = instance;
  const member = new HistoryMember(shared, instance, { plan, index, ledger });
  member.subscribe();
  // Some leave in order now and then, and come again as another process.
  const polls = prng.chance(1, 3) ? prng.between(20, 200) : Number.MAX_SAFE_INTEGER;
  for (let poll = 0; poll < polls && !instance.ending; poll++) {
    if (member.mustMigrate && !isAwaited()) break;
    const error = await member.poll();
    if (error !== undefined) {
      member.expect(error);
      if (REPLACED.has(errorCode(error))) break;
      await instance.sleep(100);
    }
    if (prng.chance(1, 4)) await member.commit();
    if (prng.chance(1, 30)) await member.consumer.committed().catch(member.expect);
    // A slow member takes less than is written: what piles up in a long run says nothing of liveness.
    if (prng.chance(1, plan.slowOneIn) && !isAwaited())
      await instance.sleep(prng.between(10, plan.slowMs));
  }
  await member.consumer.close({ timeoutMs: 5_000 }).catch(member.expect);
}

/** A member that writes into the history what it owns, is given and commits. */
class HistoryMember {
  readonly consumer: MemberClient;
  readonly #shared: ClientShared;
  readonly #instance: ClientInstance;
  readonly #plan: GroupPlan;
  readonly #ledger: GroupLedger;
  /** Undefined for a classic member that never changes its protocol. */
  readonly #protocols: GroupPlan["consumerProtocol"];
  readonly #usesConsumerProtocol: boolean;
  /** Undefined for a member that is not static. */
  readonly #groupInstanceId: string | undefined;
  /** Of each partition that it owns, behind the last record that it was given. */
  readonly #given = new Map<string, TopicPartition & { readonly offset: number }>();

  constructor(shared: ClientShared, instance: ClientInstance, { plan, index, ledger }: Membership) {
    this.#shared = shared;
    this.#instance = instance;
    this.#plan = plan;
    this.#ledger = ledger;
    this.#groupInstanceId = index < plan.staticCount ? `member ${index}` : undefined;
    this.#protocols = isKafkaMember(plan, index) ? undefined : plan.consumerProtocol;
    const { nowMs } = shared.cluster.world;
    this.#usesConsumerProtocol = usesConsumerProtocol(this.#protocols, instance.prng, nowMs);
    this.consumer = makeMember(shared, instance, plan, index, this.#usesConsumerProtocol);
  }

  /** Its group is moving to the other protocol, which takes a restart. */
  get mustMigrate(): boolean {
    if (this.#protocols?.users !== "migrating") return false;
    const { nowMs } = this.#shared.cluster.world;
    return isConsumerPhase(this.#protocols, nowMs) !== this.#usesConsumerProtocol;
  }

  /** What may be thrown; anything else ends the run. */
  readonly expect = (thrown: unknown): void => {
    if (!NEVER.has(errorCode(thrown))) return;
    const detail = `${this.#instance.process}: ${String(thrown)}`;
    this.#shared.cluster.fail("a group member fails for a reason", detail);
  };

  subscribe(): void {
    const topics = this.#shared.topics.map(({ name }) => name);
    const onRevoked = (partitions: readonly TopicPartition[]): void => this.#disown(partitions);
    const mayMatch = this.#usesConsumerProtocol && this.#protocols?.hasPatterns === true;
    const what =
      mayMatch && this.#instance.prng.chance(1, 2) ? { pattern: topics.join("|") } : { topics };
    this.consumer
      .subscribe({ ...what, onAssigned: (partitions) => this.#own(partitions), onRevoked })
      .catch(this.expect);
  }

  /** The error that ended it; undefined for the time being over. */
  async poll(): Promise<unknown> {
    const { environment } = this.#instance;
    const given = new AbortController();
    const timer = environment.timers.after(this.#plan.pollMs, () => given.abort(POLL_OVER));
    const batches = this.consumer.batches({ signal: given.signal });
    try {
      for (let count = 0; count < POLL_BATCHES; count++) {
        const { done, value: batch } = await batches.next();
        if (done === true) return undefined;
        this.#delivered(batch);
        this.consumer.acknowledge?.(batch);
      }
      return undefined;
    } catch (thrown) {
      return errorCode(thrown) === "ABORTED" ? undefined : thrown;
    } finally {
      timer.cancel();
      // As `for await` would: an iteration that is left open has its last batch in hand for ever.
      await batches.return?.();
    }
  }

  /** Everything that it was given; nothing of that can be in hand. */
  async commit(): Promise<void> {
    const { autoCommitMs, groupId: group } = this.#plan;
    if (autoCommitMs > 0) {
      await this.consumer.commit().catch(this.expect);
      return;
    }
    const { history } = this.#shared;
    const { process: p } = this.#instance;
    const places = [...this.#given.values()];
    const generation = this.consumer.groupMetadata()?.generationId;
    if (places.length === 0 || generation === undefined) return;
    const offsets = Object.fromEntries(
      places.map(({ offset, partition, topic }) => [historyKey(topic, partition), offset]),
    ) as Readonly<Record<string, number>>;
    const of = history.write({ p, type: "invoke", f: "commit", group, generation, offsets });
    try {
      await this.consumer.commit(places);
      history.write({ p, type: "ok", f: "commit", of });
    } catch (thrown) {
      this.expect(thrown);
      // Whether an attempt before this refusal was taken, and its answer lost, the client does not say.
      history.write({ p, type: "info", f: "commit", of, error: errorCode(thrown) });
    }
  }

  #own(partitions: readonly TopicPartition[]): void {
    const { autoCommitMs, groupId: group } = this.#plan;
    const generation = this.consumer.groupMetadata()?.generationId;
    if (partitions.length === 0 || generation === undefined) return;
    const keys = partitions.map(({ partition, topic }) => historyKey(topic, partition));
    for (const key of keys) this.#given.delete(key);
    const auto = autoCommitMs > 0 ? { auto: true } : {};
    const { process: p } = this.#instance;
    this.#shared.history.write({ p, type: "info", f: "own", group, generation, keys, ...auto });
  }

  #disown(partitions: readonly TopicPartition[]): void {
    if (partitions.length === 0) return;
    const keys = partitions.map(({ partition, topic }) => historyKey(topic, partition));
    for (const key of keys) this.#given.delete(key);
    const { process: p } = this.#instance;
    const { groupId: group } = this.#plan;
    this.#shared.history.write({ p, type: "info", f: "disown", group, keys });
  }

  #delivered(batch: GivenBatch): void {
    const { messages, partition, topic } = batch;
    const [first, last] = [messages[0], messages.at(-1)];
    if (first === undefined || last === undefined) return;
    const { groupId: group } = this.#plan;
    const key = historyKey(topic, partition);
    this.#ledger.delivered(group, batch, first.offset, last.offset + 1);
    const identity = this.consumer.groupMetadata();
    if (identity !== undefined) {
      const { generationId, memberId } = identity;
      this.#ledger.received(group, batch, {
        generationId,
        member: this.#groupInstanceId ?? memberId,
      });
    }
    this.#given.set(key, { topic, partition, offset: last.offset + 1 });
    const recs = { [key]: messages.map((each) => [each.offset, recordName(each)] as const) };
    this.#shared.history.write({
      p: this.#instance.process,
      type: "info",
      f: "deliver",
      group,
      recs,
    });
  }
}

/** Lets segments of the coordinators' own topic be closed early, so that they are compacted. */
export async function tuneOffsetsTopic(
  shared: ClientShared,
  instance: ClientInstance,
): Promise<void> {
  const { bootstrapServers } = shared;
  const { environment } = instance;
  const admin = new Admin({ bootstrapServers, environment, requestTimeoutMs: 3_000 });
  const changes = [
    { key: "segment.ms", operation: "set", value: "700" },
    { key: "min.cleanable.dirty.ratio", operation: "set", value: "0.01" },
  ] as const;
  while (!instance.ending) {
    try {
      await admin.alterConfigs([{ type: "topic", name: OFFSETS_TOPIC, changes }], {
        confirm: true,
      });
      break;
    } catch {
      // Nobody has used it yet, or nobody answers.
      await instance.sleep(500);
    }
  }
  await admin.close();
}

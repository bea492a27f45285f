/**
 * One group as the coordinator has it in memory: members, protocols, generation, offsets. It keeps
 * its counters consistent with its members. `membership.ts` decides the state transitions.
 *
 *   Empty --join--> PreparingRebalance --all joined--> CompletingRebalance --leader assigned--> Stable
 *                        ^    |  no members left              |                                   |
 *                        |    +--> Empty                      |                                   |
 *                        +------------- a member joined or left ----------------------------------+
 *
 * Dead is final: the group is being deleted.
 */
import { assert } from "../../base/assert.ts";
import { EMPTY_BYTES, equalBytes, utf8 } from "../../base/bytes.ts";
import type { Timed } from "../../coordinator/deadline-queue.ts";
import { NONE } from "../../model/ids.ts";
import type { GroupError, GroupState, JoinProtocol, Token } from "../calls.ts";
import type { GroupBeginning } from "../offsets/beginning.ts";
import { OffsetTable } from "../offsets/offset-table.ts";
import type { GroupValue } from "../offsets-topic/records.ts";
import { CONSUMER_PROTOCOL_TYPE, subscribedTopics } from "./consumer-protocol.ts";

const FROM: Readonly<Record<GroupState, readonly GroupState[]>> = {
  Empty: ["PreparingRebalance"],
  PreparingRebalance: ["Empty", "CompletingRebalance", "Stable"],
  CompletingRebalance: ["PreparingRebalance"],
  Stable: ["CompletingRebalance"],
  Dead: ["Empty"],
};

export interface MemberOptions {
  readonly id: string;
  readonly instanceId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  readonly sessionTimeoutMs: number;
  readonly rebalanceTimeoutMs: number;
  readonly protocols: readonly JoinProtocol[];
}

/** The fixed size of a member in the group's record: timeouts and lengths. */
const MEMBER_BYTES = 32;

/** A member's size in the group's record, without its metadata and assignment. */
export function identityBytes(
  member: Pick<MemberOptions, "id" | "instanceId" | "clientId" | "clientHost">,
): number {
  const { clientHost, clientId, id, instanceId } = member;
  return MEMBER_BYTES + utf8(id + (instanceId ?? "") + clientId + clientHost).length;
}

/** A member, or a client that was given a member id and has not joined with it yet (KIP-394). */
export interface Session extends Timed {
  readonly kind: "member" | "pending";
  readonly group: Group;
  readonly id: string;
}

export class Member implements Session {
  readonly kind = "member";
  readonly group: Group;
  readonly id: string;
  readonly instanceId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  readonly identityBytes: number;
  sessionTimeoutMs: number;
  rebalanceTimeoutMs: number;
  protocols: readonly JoinProtocol[];
  assignment: Uint8Array = EMPTY_BYTES;
  /** The id in the log. A static member may have returned under another id since. */
  recordedId: string;
  joinToken: Token | undefined;
  syncToken: Token | undefined;
  /** The member has not learned of a generation yet, so its client may have left unnoticed. */
  isNew = false;
  deadlineMs = Number.POSITIVE_INFINITY;
  queuedMs = Number.POSITIVE_INFINITY;

  constructor(group: Group, options: MemberOptions) {
    this.group = group;
    this.id = options.id;
    this.recordedId = options.id;
    this.instanceId = options.instanceId;
    this.clientId = options.clientId;
    this.clientHost = options.clientHost;
    this.identityBytes = identityBytes(options);
    this.sessionTimeoutMs = options.sessionTimeoutMs;
    this.rebalanceTimeoutMs = options.rebalanceTimeoutMs;
    this.protocols = options.protocols;
  }

  /** `protocol` is null while the group has not chosen one. */
  metadata(protocol: string | null): Uint8Array {
    return this.protocols.find(({ name }) => name === protocol)?.metadata ?? EMPTY_BYTES;
  }

  offers(protocols: readonly JoinProtocol[]): boolean {
    return (
      protocols.length === this.protocols.length &&
      protocols.every((protocol, index) => {
        const own = this.protocols[index];
        return own?.name === protocol.name && equalBytes(own.metadata, protocol.metadata);
      })
    );
  }
}

export class Group implements Timed {
  readonly kind = "group";
  readonly id: string;
  readonly offsets = new OffsetTable();
  readonly pending = new Map<string, Session>();
  /** Members that have not asked for this generation's assignment. */
  readonly pendingSync = new Set<string>();
  readonly #members = new Map<string, Member>();
  readonly #instances = new Map<string, string>();
  readonly #offers = new Map<string, number>();
  #state: GroupState = "Empty";
  #joiningCount = 0;
  #metadataBytes = 0;
  #identitiesBytes = 0;
  generation = 0;
  protocolType = "";
  protocolName: string | null = null;
  leaderId: string | null = null;
  stateTimestampMs = NONE;
  /** The topics that the members subscribe to. Undefined if this is not a consumer group. */
  subscribedTopics: ReadonlySet<string> | undefined;
  /** How much longer the first rebalance may wait for more members after the current delay. */
  initialRemainingMs = 0;
  /** The current rebalance began with an empty group, and its initial delay is not over. */
  isInitial = false;
  newMemberJoined = false;
  /**
   * The sequence number of the group's last proposal. Its answers wait for that to be committed.
   */
  proposedSequence = 0;
  /** Whether the log has, or will have, a record of it beside its offsets. */
  isRecorded = false;
  /** Undefined until a rebalance if the group was restored or copied, or began below `metadata.version` 14. */
  beginning: GroupBeginning | undefined;
  /** The beginning is written just before the group's first other record. */
  isBeginningRecorded = false;
  /** The timeout of the current join or sync phase. */
  deadlineMs = Number.POSITIVE_INFINITY;
  queuedMs = Number.POSITIVE_INFINITY;

  constructor(id: string) {
    this.id = id;
  }

  get state(): GroupState {
    return this.#state;
  }
  get members(): ReadonlyMap<string, Member> {
    return this.#members;
  }
  get allJoined(): boolean {
    return this.#joiningCount === this.#members.size && this.pending.size === 0;
  }
  get joiningCount(): number {
    return this.#joiningCount;
  }
  /** The total size of the members' protocol metadata. */
  get metadataBytes(): number {
    return this.#metadataBytes;
  }
  get identitiesBytes(): number {
    return this.#identitiesBytes;
  }
  /** The largest rebalance timeout of any member. */
  get rebalanceTimeoutMs(): number {
    let longest = 0;
    for (const { rebalanceTimeoutMs } of this.#members.values()) {
      longest = Math.max(longest, rebalanceTimeoutMs);
    }
    return longest;
  }

  moveTo(state: GroupState): void {
    assert(
      FROM[state].includes(this.#state),
      `group ${this.id} cannot go from ${this.#state} to ${state}`,
    );
    this.#state = state;
  }

  memberOf(instanceId: string): Member | undefined {
    const id = this.#instances.get(instanceId);
    return id === undefined ? undefined : this.#members.get(id);
  }

  /** The first member leads. */
  add(member: Member): void {
    assert(!this.#members.has(member.id), `member ${member.id} is in the group already`);
    this.#members.set(member.id, member);
    if (member.instanceId !== null) {
      assert(!this.#instances.has(member.instanceId), `instance ${member.instanceId} twice`);
      this.#instances.set(member.instanceId, member.id);
    }
    this.leaderId ??= member.id;
    this.#count(member, 1);
  }

  remove(member: Member): void {
    assert(
      member.joinToken === undefined && member.syncToken === undefined,
      "the member has a waiting request",
    );
    this.#members.delete(member.id);
    this.pendingSync.delete(member.id);
    if (member.instanceId !== null) this.#instances.delete(member.instanceId);
    this.#count(member, -1);
    if (this.leaderId === member.id) this.leaderId = this.#members.keys().next().value ?? null;
  }

  /** A static member has come back under a new id, in the place of the old one (KIP-345). */
  replace(old: Member, id: string): Member {
    assert(
      old.joinToken === undefined && old.syncToken === undefined,
      "the member has a waiting request",
    );
    const member = new Member(this, { ...old, id });
    member.assignment = old.assignment;
    member.recordedId = old.recordedId;
    this.#identitiesBytes += member.identityBytes - old.identityBytes;
    const members = [...this.#members.values()];
    this.#members.clear();
    for (const one of members) {
      const next = one === old ? member : one;
      this.#members.set(next.id, next);
    }
    if (member.instanceId !== null) this.#instances.set(member.instanceId, id);
    if (this.leaderId === old.id) this.leaderId = id;
    this.pendingSync.delete(old.id);
    return member;
  }

  update(
    member: Member,
    change: Pick<MemberOptions, "protocols" | "sessionTimeoutMs" | "rebalanceTimeoutMs">,
  ): void {
    this.#count(member, -1);
    member.protocols = change.protocols;
    this.#count(member, 1);
    member.sessionTimeoutMs = change.sessionTimeoutMs;
    member.rebalanceTimeoutMs = change.rebalanceTimeoutMs;
  }

  setJoinToken(member: Member, token: Token | undefined): void {
    this.#joiningCount += Number(token !== undefined) - Number(member.joinToken !== undefined);
    member.joinToken = token;
  }

  /** Whether a member with these protocols shares one with all current members. */
  supports(protocolType: string, protocols: readonly JoinProtocol[]): boolean {
    if (this.#members.size === 0) return protocolType !== "" && protocols.length > 0;
    if (protocolType !== this.protocolType) return false;
    return protocols.some(({ name }) => this.#offers.get(name) === this.#members.size);
  }

  /** Returns the most preferred protocol among those that all members support. */
  selectProtocol(): string {
    const votes = new Map<string, number>();
    for (const { protocols } of this.#members.values()) {
      const vote = protocols.find(({ name }) => this.#offers.get(name) === this.#members.size);
      assert(vote !== undefined, `the members of group ${this.id} have no protocol in common`);
      votes.set(vote.name, (votes.get(vote.name) ?? 0) + 1);
    }
    let best = "";
    for (const [name, count] of votes) if (count > (votes.get(best) ?? 0)) best = name;
    return best;
  }

  /** Picks a leader among the members with a waiting join, whose answer asks it to assign. */
  electLeader(): boolean {
    const leader = this.leaderId === null ? undefined : this.#members.get(this.leaderId);
    if (leader?.joinToken !== undefined) return true;
    for (const { id, joinToken } of this.#members.values()) {
      if (joinToken === undefined) continue;
      this.leaderId = id;
      return true;
    }
    return false;
  }

  /** Called when the protocol is chosen, or the last member gone. */
  noteSubscriptions(): void {
    this.subscribedTopics = this.#subscriptions();
  }

  isSubscribedTo(topic: string): boolean {
    return this.subscribedTopics?.has(topic) ?? this.protocolType === CONSUMER_PROTOCOL_TYPE;
  }

  /** Checks the member id and instance id of a request. */
  refusal(memberId: string, instanceId: string | null): GroupError | undefined {
    if (instanceId !== null) {
      const current = this.#instances.get(instanceId);
      if (current !== undefined && current !== memberId) {
        return {
          code: "FENCED_INSTANCE_ID",
          message: `group ${this.id}: member ${current} has taken the place of instance ${instanceId}`,
          field: "group.instance.id",
        };
      }
      if (current === undefined) return this.#unknown(`instance ${instanceId}`);
    }
    return this.#members.has(memberId) ? undefined : this.#unknown(`member ${memberId || '""'}`);
  }

  /** The log has, or will have, the group as it is now. */
  noteRecorded(): void {
    this.isRecorded = true;
    for (const member of this.#members.values()) member.recordedId = member.id;
  }

  toValue(): GroupValue {
    return {
      protocolType: this.protocolType,
      generation: this.generation,
      protocol: this.protocolName,
      leader: this.leaderId,
      stateTimestampMs: this.stateTimestampMs,
      completing: this.#state === "CompletingRebalance",
      members: [...this.#members.values()].map((member) => ({
        memberId: member.id,
        instanceId: member.instanceId,
        clientId: member.clientId,
        clientHost: member.clientHost,
        rebalanceTimeoutMs: member.rebalanceTimeoutMs,
        sessionTimeoutMs: member.sessionTimeoutMs,
        subscription: member.metadata(this.protocolName),
        assignment: member.assignment,
      })),
    };
  }

  /** Restores the group from its record, which holds metadata only for the chosen protocol. */
  replay(value: GroupValue): void {
    this.#members.clear();
    this.#instances.clear();
    this.#offers.clear();
    this.#metadataBytes = 0;
    this.#identitiesBytes = 0;
    this.generation = value.generation;
    this.stateTimestampMs = value.stateTimestampMs;
    this.isRecorded = true;
    for (const member of value.members) {
      const protocols = [{ name: value.protocol ?? "", metadata: member.subscription }];
      const joined = new Member(this, {
        ...member,
        id: member.memberId,
        instanceId: member.instanceId,
        protocols,
      });
      joined.assignment = member.assignment;
      this.add(joined);
    }
    this.protocolType = value.protocolType;
    this.protocolName = value.protocol;
    this.leaderId = value.leader;
    if (value.members.length === 0) this.#state = "Empty";
    else this.#state = value.completing ? "CompletingRebalance" : "Stable";
    this.noteSubscriptions();
  }

  /** The member's session expires right after the load, which starts a rebalance. */
  replayDeparture(memberId: string): void {
    const member = this.#members.get(memberId);
    if (member !== undefined) member.sessionTimeoutMs = 0;
  }

  /** The group's record was removed; what is left of it are offsets. */
  replayRemoval(): void {
    this.replay({
      protocolType: "",
      generation: 0,
      protocol: null,
      leader: null,
      stateTimestampMs: NONE,
      completing: false,
      members: [],
    });
    this.isRecorded = false;
  }

  /** The group has no state, in memory or in the log. */
  get isUnused(): boolean {
    return (
      this.#state === "Empty" &&
      !this.isRecorded &&
      !this.isBeginningRecorded &&
      this.#members.size === 0 &&
      this.pending.size === 0 &&
      this.offsets.isEmpty
    );
  }

  #count(member: Member, sign: 1 | -1): void {
    this.#identitiesBytes += sign * member.identityBytes;
    for (const { name, metadata } of member.protocols) {
      this.#offers.set(name, (this.#offers.get(name) ?? 0) + sign);
      this.#metadataBytes += sign * metadata.length;
    }
  }

  #subscriptions(): ReadonlySet<string> | undefined {
    if (this.protocolType !== CONSUMER_PROTOCOL_TYPE) return undefined;
    const topics = new Set<string>();
    for (const member of this.#members.values()) {
      const subscribed = subscribedTopics(member.metadata(this.protocolName));
      if (subscribed === undefined) return undefined;
      for (const topic of subscribed) topics.add(topic);
    }
    return topics;
  }

  #unknown(who: string): GroupError {
    return {
      code: "UNKNOWN_MEMBER_ID",
      message: `group ${this.id} does not know ${who}`,
      field: "member.id",
    };
  }
}

/** Share sessions, and the fetch and acknowledge operations that run in them. */

import type { ItemError } from "../../../core/metadata/commands.ts";
import { partitionKey, type TopicPartition } from "../../../core/model/ids.ts";
import type { InspectedPartition, PartitionReport } from "../../../core/queue/messages.ts";
import {
  ACKNOWLEDGE,
  acknowledgementsProblem,
  runsOf,
} from "../../../core/share-partition/acknowledgements.ts";
import { lockGraceMs } from "../../../core/share-partition/settings.ts";
import { HOLDING } from "../../../core/share-partition/suspects.ts";
import type { Ports } from "../../../ports/ports.ts";
import { OPENING_WAIT_MS } from "../../operations/openings.ts";
import {
  CLOSE_SESSION_EPOCH,
  emptySharePartition,
  OPEN_SESSION_EPOCH,
  type PendingShareFetch,
  refusedShare,
  refusedShareFetch,
  type ShareAcknowledgeRequest,
  type ShareApi,
  type ShareFetchRequest,
  type SharePartitionRequest,
  type SharePartitionResult,
  type ShareResult,
} from "./share-api.ts";
import { LONGEST_WAIT_MS, ShareFetch, type ShareFetchOptions } from "./share-fetch.ts";
import { SharePartition } from "./share-partition.ts";
import { SharePartitions, type SharePartitionsOptions } from "./share-partitions.ts";

export interface ShareServiceOptions
  extends SharePartitionsOptions,
    Pick<ShareFetchOptions, "countBytesOut"> {
  /** `group.share.max.share.sessions` */
  readonly maxSessions: number;
}

interface Session {
  readonly groupId: string;
  /** The owner of its locks. */
  readonly owner: string;
  /** The partitions that a fetch reads. */
  readonly partitions: Map<string, TopicPartition>;
  readonly unsubscribe: () => void;
  nextEpoch: number;
  fetchesCount: number;
  fetch: ShareFetch | undefined;
}

const ID_LENGTH = 32_767;
/** A worker's id is stored with its locks. */
const WORKER_ID_LENGTH = 128;
const MAX_EPOCH = 2 ** 31 - 1;
/** A session of this size keeps no more partitions that the metadata lacks. */
const UNKNOWN_PARTITIONS_COUNT = 1_000;

export class ShareService implements ShareApi {
  readonly #ports: Ports;
  readonly #options: ShareServiceOptions;
  readonly #partitions: SharePartitions;
  /** By owner and group id. */
  readonly #sessions = new Map<string, Session>();
  #isClosed = false;

  constructor(ports: Ports, options: ShareServiceOptions) {
    this.#ports = ports;
    this.#options = options;
    this.#partitions = new SharePartitions(ports, options);
    ports.meter.onCollect((set) => set("ottla_share_sessions", {}, this.#sessions.size));
  }

  shareFetch(request: ShareFetchRequest): PendingShareFetch {
    const { groupId, maxBytes, maxRecords, maxWaitMs, sessionEpoch } = request;
    if (request.isRenewal === true && (maxBytes !== 0 || maxRecords !== 0 || maxWaitMs !== 0)) {
      return refusedShareFetch(
        invalid("a fetch that renews locks must have 0 for maxBytes, maxRecords and maxWaitMs"),
      );
    }
    const session =
      this.#check(request) ??
      (sessionEpoch === OPEN_SESSION_EPOCH ? this.#open(request) : this.#continue(request));
    if ("code" in session) {
      const isFull = session.code === "SHARE_SESSION_LIMIT_REACHED";
      return isFull ? this.#refuseLater(session, maxWaitMs) : refusedShareFetch(session);
    }
    session.fetch?.supersede();
    const targets = this.#update(session, request);
    const acknowledged = this.#acknowledge(session, request);
    const wantsNothing = request.isWatch !== true && (maxRecords <= 0 || maxBytes <= 0);
    if (sessionEpoch === CLOSE_SESSION_EPOCH || wantsNothing) {
      return { done: acknowledged, finish: () => undefined };
    }
    const fetch = new ShareFetch(this.#ports, {
      request,
      owner: session.owner,
      targets,
      partitions: this.#partitions,
      openings: this.#options.partitions.openings,
      settings: this.#options.settingsOf(groupId),
      holding: () =>
        request.skipsIsolated === true
          ? HOLDING.isolated
          : Math.max(...this.#partitions.ofGroup(groupId).map((one) => one.holding(session.owner))),
      countBytesOut: this.#options.countBytesOut,
    });
    session.fetch = fetch;
    const done = acknowledged.then(async (result): Promise<ShareResult> => {
      const fetched = await fetch.run();
      const { isWorker, priorities } = request;
      // A worker that has taken the last records would otherwise learn that from an empty fetch.
      const rank = priorities || (isWorker && fetched.length > 0) ? fetch.readyRank() : 0;
      return {
        ...result,
        readyCount: fetch.readyCount,
        // Without priorities, a worker takes any rank to mean that nothing is ready.
        readyRank: priorities || rank > 0 ? rank : undefined,
        partitions: merged(result.partitions, fetched),
      };
    });
    done.catch((error: unknown) => this.#ports.fatal("a share fetch failed", error));
    return { done, finish: () => fetch.finish() };
  }

  shareAcknowledge(request: ShareAcknowledgeRequest): Promise<ShareResult> {
    if (request.sessionEpoch === OPEN_SESSION_EPOCH) {
      const message = "session epoch 0 opens a share session, which only a fetch can do";
      return Promise.resolve(refusedShare({ code: "INVALID_SHARE_SESSION_EPOCH", message }));
    }
    const session = this.#check(request) ?? this.#continue(request);
    return "code" in session
      ? Promise.resolve(refusedShare(session))
      : this.#acknowledge(session, request);
  }

  /** Stops serving partitions. Sessions that end after this release no locks. */
  handOver(): Promise<void> {
    return this.#partitions.handOver();
  }

  inspect(id: InspectedPartition): Promise<PartitionReport | null> {
    return this.#partitions.inspect(id);
  }

  close(): void {
    this.#isClosed = true;
    this.#partitions.close();
    for (const session of [...this.#sessions.values()]) this.#remove(session);
  }

  #check({ groupId, isWorker, memberId }: ShareAcknowledgeRequest): ItemError | undefined {
    if (this.#isClosed) return sessionNotFound("the broker is shutting down");
    for (const [field, { length }, limit] of [
      ["groupId", groupId, ID_LENGTH],
      ["memberId", memberId, isWorker === true ? WORKER_ID_LENGTH : ID_LENGTH],
    ] as const) {
      if (length === 0 || length > limit) {
        return invalid(`${field} has ${length} characters; expected 1 to ${limit}`);
      }
    }
    return undefined;
  }

  /** A member that opens its session again keeps its locks, as in Kafka. */
  #open(request: ShareFetchRequest): Session | ItemError {
    const { connection, groupId, partitions } = request;
    if (partitions.some(({ acknowledgements }) => acknowledgements.length > 0)) {
      return invalid("a fetch that opens a share session cannot acknowledge records");
    }
    if (connection.closed) return sessionNotFound("the connection is closed");
    const owner = ownerOf(request);
    const previous = this.#sessions.get(owner + groupId);
    if (previous !== undefined) this.#remove(previous);
    const { maxSessions } = this.#options;
    if (this.#sessions.size >= maxSessions) {
      const message = `the broker has ${maxSessions} share sessions, which is group.share.max.share.sessions`;
      return { code: "SHARE_SESSION_LIMIT_REACHED", message };
    }
    const session: Session = {
      groupId,
      owner,
      partitions: new Map(),
      unsubscribe: connection.onClose(() => {
        if (request.isWorker === true && connection.isEndedByBroker) this.#remove(session);
        else void this.#end(session);
      }),
      nextEpoch: 1,
      fetchesCount: 0,
      fetch: undefined,
    };
    this.#sessions.set(owner + groupId, session);
    connection.onReceiving = () => this.#renewAll(session, request);
    return session;
  }

  /** The member cannot name the records that are on their way, and its renewals' answers wait behind them. */
  #renewAll(session: Session, { checkTopic }: ShareFetchRequest): void {
    const { groupId, owner } = session;
    if (this.#sessions.get(owner + groupId) !== session) return;
    for (const partition of this.#partitions.ofGroup(groupId)) {
      if (partition.lockedCount > 0 && checkTopic?.(partition.leader.name.topic) === undefined)
        partition.renewAll(owner);
    }
  }

  #continue(request: ShareAcknowledgeRequest): Session | ItemError {
    const { memberId, sessionEpoch } = request;
    const session = this.#sessions.get(ownerOf(request) + request.groupId);
    if (session === undefined) return sessionNotFound(`member ${memberId} has none on this broker`);
    if (sessionEpoch === CLOSE_SESSION_EPOCH) return session;
    if (sessionEpoch !== session.nextEpoch) {
      const message = `the share session epoch is ${sessionEpoch}; expected ${session.nextEpoch}`;
      return { code: "INVALID_SHARE_SESSION_EPOCH", message };
    }
    session.nextEpoch = sessionEpoch === MAX_EPOCH ? 1 : sessionEpoch + 1;
    return session;
  }

  /** Returns the partitions to fetch. Each fetch begins at the next one, so that none starves. */
  #update(session: Session, request: ShareFetchRequest): TopicPartition[] {
    const unkept: TopicPartition[] = [];
    for (const { topicId, partition } of request.partitions) {
      const key = partitionKey(topicId, partition);
      if (session.partitions.has(key)) continue;
      const id = { topicId, partition };
      if (session.partitions.size >= UNKNOWN_PARTITIONS_COUNT && !this.#partitions.exists(id)) {
        unkept.push(id);
        continue;
      }
      session.partitions.set(key, id);
      this.#partitions.peek(session.groupId, id)?.verify();
    }
    for (const { topicId, partition } of request.forgotten) {
      session.partitions.delete(partitionKey(topicId, partition));
    }
    const all = [...session.partitions.values()];
    const first = session.fetchesCount % Math.max(1, all.length);
    // A busy worker alternates watches and fetches, and would otherwise skip every second partition.
    if (request.isWatch !== true && request.maxRecords > 0) session.fetchesCount++;
    return [...unkept, ...all.slice(first), ...all.slice(0, first)];
  }

  async #acknowledge(session: Session, request: ShareAcknowledgeRequest): Promise<ShareResult> {
    const settings = this.#options.settingsOf(session.groupId);
    const { openings } = this.#options.partitions;
    const results = request.partitions.map((one) => {
      const waitMs = one.acknowledgements.length === 0 ? 0 : OPENING_WAIT_MS;
      return openings.run(one, waitMs, () => this.#acknowledgeOne(session, request, one));
    });
    if (request.sessionEpoch === CLOSE_SESSION_EPOCH) await this.#end(session);
    const partitions = await Promise.all(results);
    return {
      error: undefined,
      lockDurationMs: settings.lockDurationMs,
      lockGraceMs: request.isWorker === true ? lockGraceMs(settings) : 0,
      deliveryCountLimit: settings.deliveryCountLimit,
      paused: settings.isPaused,
      forbidsRenewals: !settings.isRenewalEnabled,
      readyCount: 0,
      readyRank: undefined,
      partitions,
    };
  }

  async #acknowledgeOne(
    { groupId, owner }: Session,
    { checkTopic, isRenewal, isWorker }: ShareAcknowledgeRequest,
    one: SharePartitionRequest,
  ): Promise<SharePartitionResult> {
    const { acknowledgements } = one;
    const result = emptySharePartition(one);
    if (acknowledgements.length === 0) return result;
    const partition = this.#partitions.open(groupId, one, checkTopic);
    if (!(partition instanceof SharePartition)) {
      return { ...result, acknowledgeError: partition.error, leader: partition.leader };
    }
    const highest = isRenewal === false ? ACKNOWLEDGE.reject : ACKNOWLEDGE.renew;
    const problem = acknowledgementsProblem(
      acknowledgements,
      isWorker ? ACKNOWLEDGE.start : highest,
    );
    if (problem !== undefined) return { ...result, acknowledgeError: invalid(problem) };
    const { isRenewalEnabled } = this.#options.settingsOf(groupId);
    if (
      !isRenewalEnabled &&
      runsOf(acknowledgements).some(({ type }) => type === ACKNOWLEDGE.renew)
    ) {
      const message = `group ${groupId} has share.renew.acknowledge.enable=false`;
      return { ...result, acknowledgeError: { code: "INVALID_RECORD_STATE", message } };
    }
    const failure = await (isWorker
      ? partition.acknowledgeWhenLoaded(owner, one)
      : partition.acknowledge(owner, one));
    if (failure === undefined) return result;
    const { error, leader } = this.#partitions.refusal(one, failure);
    return { ...result, acknowledgeError: error, leader };
  }

  async #end(session: Session): Promise<void> {
    this.#remove(session);
    // A lock from an earlier leader may be in a partition that the session has never named.
    const partitions = this.#partitions.ofGroup(session.groupId);
    await Promise.all(partitions.map((one) => one.releaseAll(session.owner)));
  }

  #remove(session: Session): void {
    session.unsubscribe();
    session.fetch?.supersede();
    this.#sessions.delete(session.owner + session.groupId);
  }

  /** Clients retry at once, so the refusal takes as long as an empty fetch. */
  #refuseLater(error: ItemError, maxWaitMs: number): PendingShareFetch {
    let finish = (): void => undefined;
    const done = new Promise<ShareResult>((resolve) => {
      const waitMs = Math.min(Math.max(0, maxWaitMs), LONGEST_WAIT_MS);
      const timer = this.#ports.timers.after(waitMs, () => finish());
      finish = () => {
        timer.cancel();
        resolve(refusedShare(error));
      };
    });
    return { done, finish };
  }
}

/** The principal is part of it, so that a member id gives no access to another user's locks. */
function ownerOf({ principal, memberId }: ShareAcknowledgeRequest): string {
  return JSON.stringify([principal ?? "", memberId]);
}

function merged(
  acknowledged: readonly SharePartitionResult[],
  fetched: readonly SharePartitionResult[],
): readonly SharePartitionResult[] {
  if (fetched.length === 0) return acknowledged;
  if (acknowledged.length === 0) return fetched;
  const results = new Map<string, SharePartitionResult>();
  for (const one of [...acknowledged, ...fetched]) {
    const key = partitionKey(one.topicId, one.partition);
    const earlier = results.get(key);
    const acknowledgeError = earlier?.acknowledgeError ?? one.acknowledgeError;
    results.set(key, { ...one, acknowledgeError, leader: one.leader ?? earlier?.leader });
  }
  return [...results.values()];
}

function invalid(message: string): ItemError {
  return { code: "INVALID_REQUEST", message };
}

function sessionNotFound(reason: string): ItemError {
  return { code: "SHARE_SESSION_NOT_FOUND", message: `there is no share session: ${reason}` };
}

/**
 * Runs `rejoin` once in each leader epoch of a tiered partition, before its first upload. Where the
 * metadata may have gone back in time, the partition also waits for that before it serves clients.
 */

import { awaitsStore } from "../../../core/metadata/recoveries.ts";
import { type RemoteLog, remoteLogOf } from "../../../core/metadata/remote-logs.ts";
import { isTieredTopic, type UnknownChanges } from "../../../core/metadata/remote-settings.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { type LeaderEpoch, NONE, type Offset } from "../../../core/model/ids.ts";
import { hasClone } from "../../../core/tier/clones.ts";
import type { ObjectStore } from "../../../ports/object-store.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { LeaderReplica } from "../../replication/leader-replica.ts";
import type { ElectedReplica } from "../../replication/remote-part.ts";
import { sleep } from "../../storage/cleaner/pace.ts";
import type { PartitionLog } from "../../storage/log-api.ts";
import { Bucket } from "../bucket.ts";
import { isSoleOwner } from "../sweep/tokens.ts";
import { assertLeads } from "../upload/partition-commits.ts";
import { StoreTurns } from "../upload/store-turns.ts";
import { ChoiceNeeded } from "./decide.ts";
import { type RejoinContext, rejoin } from "./rejoin.ts";

export interface RejoinerOptions extends Pick<RejoinContext, "send" | "watch"> {
  readonly bucket: () => Bucket;
  readonly choice: () => UnknownChanges;
}

interface Check {
  replica: ElectedReplica;
  /** The log end when the replica was first elected. */
  readonly firstEnd: Offset;
  checkedEpoch?: LeaderEpoch;
  /** The remote log in which an upload last met a damaged object. */
  damagedLog?: RemoteLog | undefined;
  /** The marked token at which the leader last looked whether the clone is gone. */
  cloneToken?: string | undefined;
  running?: Promise<void> | undefined;
  isHeld: boolean;
  /** The partition was new or not tiered when elected. So it served, and may have made backups, uncompared. */
  exemptEpoch?: LeaderEpoch;
  /** The setting under which the replica asked the operator. It does not lead until a comparison has used another. */
  askedAt?: UnknownChanges | undefined;
  /** The wait for the store before the replica first leads. */
  wait: "due" | "begun" | "over";
}

/** After a start, a store that does not answer delays a partition for this long. */
const START_WAIT_MS = 3_000;
const RETRY_MS = 1_000;
const WARN_EVERY_MS = 60_000;

export class Rejoiner {
  readonly #ports: Ports;
  readonly #options: RejoinerOptions;
  readonly #checks = new WeakMap<PartitionLog, Check>();
  readonly #turns = new StoreTurns();
  readonly #abort = new AbortController();
  #warnedMs = Number.NEGATIVE_INFINITY;
  #undecidedCount = 0;
  /** The store's answers to all comparisons. */
  #answeredCount = 0;
  /** Comparisons that have found changes, and may be waiting for the controller. */
  #heldCount = 0;

  constructor(ports: Ports, options: RejoinerOptions) {
    this.#ports = ports;
    this.#options = options;
    ports.meter.onCollect((set) =>
      set("ottla_remote_undecided_partitions", {}, this.#undecidedCount),
    );
  }

  /** If it returns false, it calls `replica.retry` later. */
  mayLead(replica: ElectedReplica): boolean {
    const { log, name, leaderEpoch } = replica;
    const image = this.#options.watch.image();
    const fresh: Check = { replica, firstEnd: log.logEndOffset, isHeld: false, wait: "due" };
    const check = this.#checks.get(log) ?? fresh;
    this.#checks.set(log, check);
    check.replica = replica;
    if (check.isHeld) return false;
    // Every start raises the epoch, so a partition in epoch 0 is new.
    if (leaderEpoch === 0 || !isTieredTopic(image, name.topic)) {
      check.checkedEpoch ??= NONE;
      check.exemptEpoch = leaderEpoch;
    }
    if (check.checkedEpoch === leaderEpoch || check.exemptEpoch === leaderEpoch) return true;
    const isRecovered = awaitsStore(image, name);
    const mustWait = isRecovered || check.askedAt !== undefined;
    if (!mustWait && (!isCold(check) || check.wait === "over")) return true;
    if (check.wait !== "begun") {
      this.#wait(check, mustWait).catch((error: unknown) =>
        this.#ports.fatal("a tiered partition could not be compared with the store", error),
      );
    }
    return false;
  }

  /** Rejects as the store does, and if the comparison has ended the leader's epoch. */
  async beforeUpload(leader: LeaderReplica): Promise<void> {
    const check = this.#checks.get(leader.log);
    const image = this.#options.watch.image();
    if (check === undefined || !isTieredTopic(image, leader.name.topic)) return;
    const { bucket, watch } = this.#options;
    const token = image.remoteTokens.at(-1);
    if (hasClone(image.remoteTokens) && token !== check.cloneToken) {
      check.cloneToken = token;
      const isCloneGone = await this.#turns.run(() => isSoleOwner(bucket(), watch.image));
      // This commits a revision above the clone's objects, so that no later start takes them.
      if (isCloneGone) check.checkedEpoch = NONE;
    }
    while (check.checkedEpoch !== leader.leaderEpoch) {
      assertLeads(leader);
      await this.#run(check);
    }
  }

  /** Repeats the comparison, which replaces a lost manifest if the log objects are there. */
  onDamage({ log, name }: LeaderReplica): void {
    const check = this.#checks.get(log);
    const remote = remoteLogOf(this.#options.watch.image(), name.topicId, name.partition);
    if (check === undefined || check.damagedLog === remote) return;
    check.damagedLog = remote;
    check.checkedEpoch = NONE;
  }

  close(): void {
    this.#abort.abort();
  }

  async #wait(check: Check, mustWait: boolean): Promise<void> {
    const { timers } = this.#ports;
    const { signal } = this.#abort;
    check.wait = "begun";
    const isUndecided = check.askedAt === this.#options.choice();
    const attempt = (isUndecided ? this.#awaitChoice() : this.#run(check)).catch(
      async (error: unknown) => {
        if (!(error instanceof OttlaError)) throw error;
        if (!mustWait || error instanceof ChoiceNeeded) return;
        this.#warn(check, error);
        await sleep(timers, RETRY_MS, signal);
      },
    );
    await (mustWait ? attempt : this.#whileStoreAnswers(attempt));
    check.wait = "over";
    if (!signal.aborted) check.replica.retry();
  }

  /** A comparison makes many calls, and partitions take turns, so a long wait alone does not show that the store is down. */
  async #whileStoreAnswers(attempt: Promise<void>): Promise<void> {
    const { signal } = this.#abort;
    const settled = attempt.then(() => "settled");
    for (let seenCount = NONE; seenCount < this.#answeredCount || this.#heldCount > 0;) {
      seenCount = this.#answeredCount;
      const first = await Promise.race([settled, sleep(this.#ports.timers, START_WAIT_MS, signal)]);
      if (first === "settled" || signal.aborted) return;
    }
  }

  #counted({ clusterId, crc32c, store }: Bucket): Bucket {
    const counted = <Answer>(call: Promise<Answer>): Promise<Answer> => {
      call.then(
        () => this.#answeredCount++,
        () => undefined,
      );
      return call;
    };
    const watched: ObjectStore = {
      url: store.url,
      get: (key, range) => counted(store.get(key, range)),
      list: (folder, continuation) => counted(store.list(folder, continuation)),
      folders: (folder) => store.folders(folder),
      put: (key, body) => store.put(key, body),
      delete: (key) => store.delete(key),
    };
    return new Bucket(watched, clusterId, crc32c);
  }

  async #awaitChoice(): Promise<void> {
    this.#undecidedCount++;
    await sleep(this.#ports.timers, RETRY_MS, this.#abort.signal);
    this.#undecidedCount--;
  }

  #run(check: Check): Promise<void> {
    const compare = async (): Promise<void> => {
      const { bucket, choice, ...options } = this.#options;
      const { log, name, leaderEpoch, highWatermark } = check.replica;
      const isIdleSinceStart = (): boolean => isCold(check) && log.logEndOffset === check.firstEnd;
      const hold = (): void => {
        check.isHeld = true;
        this.#heldCount++;
      };
      const shared = {
        ...options,
        ports: this.#ports,
        bucket: this.#counted(bucket()),
        choice: choice(),
        mayHaveUploaded: check.exemptEpoch === leaderEpoch,
      };
      const hasAsked = check.askedAt !== undefined;
      check.checkedEpoch = await rejoin(
        { ...shared, highWatermark, log, name, isIdleSinceStart, hold, hasAsked },
        leaderEpoch,
      ).catch((error: unknown) => {
        if (error instanceof ChoiceNeeded) this.#ask(check, error, shared.choice);
        throw error;
      });
      check.askedAt = undefined;
    };
    check.running ??= this.#turns.run(compare).finally(() => {
      check.running = undefined;
      if (!check.isHeld) return;
      check.isHeld = false;
      this.#heldCount--;
      this.#answeredCount++;
      if (!this.#abort.signal.aborted) check.replica.retry();
    });
    return check.running;
  }

  #ask(check: Check, question: ChoiceNeeded, choice: UnknownChanges): void {
    const { topic, partition } = check.replica.name;
    const fields = { topic, partition, reason: question.message };
    this.#ports.logger.error(
      "a tiered partition serves no clients until an operator decides",
      fields,
    );
    check.askedAt = choice;
  }

  #warn({ replica: { name } }: Check, { code, message }: OttlaError): void {
    const { clock, logger } = this.#ports;
    if (this.#abort.signal.aborted || clock.monotonicMs() - this.#warnedMs < WARN_EVERY_MS) return;
    this.#warnedMs = clock.monotonicMs();
    const fields = { topic: name.topic, partition: name.partition, code, message };
    logger.warn("a recovered partition serves no clients until the object store answers", fields);
  }
}

/** Whether the replica has had no sign since the broker's start that the metadata is current. */
function isCold({ checkedEpoch, replica }: Check): boolean {
  return checkedEpoch === undefined && !replica.hasFollowed;
}

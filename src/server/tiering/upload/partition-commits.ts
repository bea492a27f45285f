/**
 * One leader's commits of its remote log. A commit whose outcome is unknown is repeated before anything
 * else happens, so the leader never builds on a manifest that the controller has already replaced.
 */
import type { MetadataImage } from "../../../core/metadata/image.ts";
import {
  type RemoteLog,
  type RemoteLogCommit,
  remoteLogOf,
  remoteRevisionOf,
  type StoredRemoteLog,
} from "../../../core/metadata/remote-logs.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { Offset } from "../../../core/model/ids.ts";
import type { Origin } from "../../../core/tier/keys.ts";
import type { LeaderReplica } from "../../replication/leader-replica.ts";
import { Serial } from "../../storage/serial.ts";
import type { ImageWatch } from "../image-watch.ts";
import type { CommitBatcher } from "./commit-batcher.ts";

export interface Base {
  readonly remote: StoredRemoteLog | undefined;
  /** Of the next commit. */
  readonly origin: Origin;
}

export class PartitionCommits {
  readonly #leader: LeaderReplica;
  readonly #watch: ImageWatch;
  readonly #batcher: CommitBatcher;
  readonly #serial = new Serial();
  #pending: RemoteLogCommit | undefined;
  /** The highest offset of a DeleteRecords request. */
  #deletedBelow: Offset = 0;

  constructor(leader: LeaderReplica, watch: ImageWatch, batcher: CommitBatcher) {
    this.#leader = leader;
    this.#watch = watch;
    this.#batcher = batcher;
  }

  /** As this broker's metadata has it, which may lack a pending commit. */
  get remote(): StoredRemoteLog | undefined {
    const { topicId, partition } = this.#leader.name;
    return remoteLogOf(this.#watch.image(), topicId, partition);
  }

  base(): Promise<Base> {
    return this.#serial.run(() => this.#settled());
  }

  /** Rejects with INVALID_UPDATE_VERSION if another commit has taken the revision. */
  commit(origin: Origin, log: Omit<RemoteLog, "revision">): Promise<void> {
    return this.#serial.run(async () => {
      const base = await this.#settled();
      if (base.origin.revision !== origin.revision) {
        throw new OttlaError("INVALID_UPDATE_VERSION", "the remote log changed during the upload");
      }
      await this.#commit(base, log);
    });
  }

  /** Resolves once no tiered log starts below `offset`, or can come to. It does not need the store. */
  deleteBefore(offset: Offset): Promise<void> {
    this.#deletedBelow = Math.max(this.#deletedBelow, offset);
    return this.#serial.run(async () => {
      if (this.#pending?.tiered !== true && this.remote?.tiered !== true) return;
      const base = await this.#settled();
      const { remote } = base;
      if (remote?.tiered !== true || remote.startOffset >= offset) return;
      await this.#commit({ remote, origin: { ...base.origin, revision: remote.revision } }, remote);
    });
  }

  async #commit({ origin, remote }: Base, log: Omit<RemoteLog, "revision">): Promise<void> {
    const { name, log: local } = this.#leader;
    // Until the store is part of the log, records below the local start are deleted ones.
    const localStart = log.tiered && remote?.tiered !== true ? local.logStartOffset : 0;
    const deletedBelow = log.tiered ? this.#deletedBelow : 0;
    const startOffset = Math.max(log.startOffset, localStart, deletedBelow);
    const { topicId, partition } = name;
    this.#pending = { ...log, ...origin, topicId, partition, startOffset };
    await this.#settled();
  }

  async #settled(): Promise<Base> {
    const { name, leaderEpoch } = this.#leader;
    const pending = this.#pending;
    assertLeads(this.#leader);
    if (pending !== undefined && !isCommitted(this.#watch.image(), pending)) {
      const refusal = await this.#batcher.send(pending);
      if (refusal !== null) throw new OttlaError(refusal.code, refusal.message);
      await this.#watch.until((image) => this.#leader.closed || isCommitted(image, pending));
      assertLeads(this.#leader);
    }
    this.#pending = undefined;
    const revision = remoteRevisionOf(this.#watch.image(), name) + 1;
    return { remote: this.remote, origin: { leaderEpoch, revision } };
  }
}

function isCommitted({ remoteLogs }: MetadataImage, commit: RemoteLogCommit): boolean {
  const { revision = 0, startOffset = 0 } =
    remoteLogs.get(commit.topicId)?.get(commit.partition) ?? {};
  return revision === commit.revision
    ? startOffset >= commit.startOffset
    : revision > commit.revision;
}

export function assertLeads({ closed, name }: LeaderReplica): void {
  if (!closed) return;
  const message = `this broker no longer leads ${name.topic}-${name.partition}`;
  throw new OttlaError("NOT_LEADER_OR_FOLLOWER", message);
}

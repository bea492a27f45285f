/** Finds a group's coordinator, and keeps one Session stream to it. */

import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import type { BrokerId } from "../../../core/model/ids.ts";
import type { ClusterClient } from "../../cluster/cluster-client.ts";
import { errorFrom } from "../../errors.ts";
import type { GroupCore } from "./core/group-core.ts";
import type { SendCallsEffect } from "./core/session-calls.ts";
import type { GroupDriverOptions, GroupParts } from "./parts.ts";
import { SessionStream } from "./session-stream.ts";

export class CoordinatorSession {
  readonly #parts: GroupParts;
  readonly #core: GroupCore;
  readonly #cluster: ClusterClient;
  readonly #options: GroupDriverOptions;
  #session: { readonly brokerId: BrokerId; readonly stream: SessionStream } | undefined;

  constructor(parts: GroupParts) {
    this.#parts = parts;
    this.#core = parts.core;
    this.#cluster = parts.cluster;
    this.#options = parts.options;
  }

  send(effect: SendCallsEffect): void {
    const { brokerId } = effect;
    if (this.#session !== undefined && this.#session.brokerId !== brokerId) {
      this.dropStream(this.#session.brokerId);
    }
    this.#session ??= this.#openStream(brokerId);
    if (this.#session !== undefined)
      this.#session.stream.send(effect, this.#options.leavesWhenClosed);
    else
      this.#lost(
        brokerId,
        new OttlaError("BROKER_NOT_AVAILABLE", `broker ${brokerId} is not known`),
      );
  }

  dropStream(brokerId: BrokerId): void {
    if (this.#session?.brokerId !== brokerId) return;
    this.#session.stream.close();
    this.#session = undefined;
  }

  lookUp(): void {
    this.#findCoordinator().then(
      () => this.#parts.touch(),
      (thrown: unknown) => {
        const error = toOttlaError(thrown);
        // Once the cluster has been reached, the consumer retries without a time limit.
        const final = !error.retriable || !this.#cluster.wasReached;
        this.#core.onLookupFailed(error, { final }, this.#cluster.nowMs());
        this.#parts.touch();
      },
    );
  }

  close(): void {
    this.#session?.stream.close();
  }

  #openStream(
    brokerId: BrokerId,
  ): { readonly brokerId: BrokerId; readonly stream: SessionStream } | undefined {
    const connection = this.#cluster.connection(brokerId);
    if (connection === undefined) return undefined;
    const stream = new SessionStream(connection, {
      onAnswers: (answers) => {
        if (this.#session?.stream !== stream) return;
        this.#core.onAnswers(brokerId, answers, this.#cluster.nowMs());
        this.#parts.touch();
      },
      onEnd: (error) => {
        if (this.#session?.stream !== stream) return;
        this.#session = undefined;
        this.#lost(brokerId, error);
      },
    });
    return { brokerId, stream };
  }

  #lost(brokerId: BrokerId, error: OttlaError): void {
    this.#core.onStreamLost(brokerId, error, this.#cluster.nowMs());
    this.#parts.touch();
  }

  async #findCoordinator(): Promise<void> {
    const { groupId, requestTimeoutMs: timeoutMs } = this.#options.core;
    const options = { timeoutMs, signal: this.#parts.closing, hedge: true };
    const response = await this.#cluster.find("FindCoordinator", { groupIds: [groupId] }, options);
    // A partitioned coordinator still names itself, so the next lookup goes to another broker.
    this.#cluster.rotateBroker();
    const found = response.coordinators[0];
    if (found === undefined || found.error !== null) {
      throw found?.error ? errorFrom(found.error) : noCoordinator(groupId);
    }
    if (found.coordinator === null) throw noCoordinator(groupId);
    const { brokerId, leaderEpoch } = found.coordinator;
    if (this.#cluster.cache.broker(brokerId) === undefined) {
      await this.#cluster.refresh([], {
        timeoutMs,
        signal: this.#parts.closing,
        allowAutoTopicCreation: false,
      });
    }
    this.#core.onCoordinator({ brokerId, leaderEpoch }, this.#cluster.nowMs());
  }
}

function noCoordinator(groupId: string): OttlaError {
  const message = `group ${groupId} has no coordinator at the moment`;
  return new OttlaError("COORDINATOR_NOT_AVAILABLE", message);
}

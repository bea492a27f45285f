/**
 * Carries share state to coordinators and dead letters to leaders, and serves the same calls for other
 * brokers. It keeps one stream to each broker, and calls this broker directly. Each call looks up the
 * coordinator, so a retry follows a failover.
 */

import { refusedState } from "../../../core/group/share/states.ts";
import type { ItemError } from "../../../core/metadata/commands.ts";
import { type BrokerId, NONE } from "../../../core/model/ids.ts";
import {
  NO_SHARE_STATE,
  type ShareStateReadResult,
  type ShareStateRequest,
  type ShareStateResult,
  type ShareStateWrite,
} from "../../../core/model/share-state.ts";
import type {
  DeadLetters,
  ShareCall,
  SharesDown,
  SharesUp,
} from "../../../core/replica/share-messages.ts";
import type { PeerStream } from "../../../ports/peer-network.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { GroupApi } from "../../coordinator/groups/group-api.ts";
import {
  type ShareGroupCoordinator,
  shareLevelRefusal,
} from "../../coordinator/groups/share-group-coordinator.ts";
import { BrokerLinks, type BrokerLinksOptions } from "../../links/broker-links.ts";
import type { ProduceOne, ProduceResult } from "../../operations/produce/produce-api.ts";
import { ShareLink } from "./share-link.ts";
import { ShareMessageBatch } from "./share-message-batch.ts";
import type { ShareStore } from "./share-store.ts";

export interface ShareLinksOptions extends BrokerLinksOptions {
  readonly self: BrokerId;
  readonly groups: Pick<GroupApi, "findCoordinator">;
  readonly coordinator: Pick<ShareGroupCoordinator, "accessState">;
  readonly produce: (one: ProduceOne) => Promise<Pick<ProduceResult, "error">>;
}

/** How long a dead letter waits for the in-sync replicas. */
const PRODUCE_TIMEOUT_MS = 10_000;

export class ShareLinks implements ShareStore {
  readonly #options: ShareLinksOptions;
  readonly #links: BrokerLinks<ShareLink>;

  constructor(ports: Ports, options: ShareLinksOptions) {
    this.#options = options;
    this.#links = new BrokerLinks(options, (link) => new ShareLink(ports, link));
  }

  read(request: ShareStateRequest): Promise<ShareStateReadResult> {
    const { awaitsHandover, groupId, leaderEpoch, partition, sequence, topicId } = request;
    return this.#callCoordinator({
      groupId,
      topicId,
      partition,
      leaderEpoch,
      sequence,
      awaitsHandover,
      ifStarted: request.ifStarted,
    });
  }

  write(request: ShareStateWrite): Promise<ShareStateResult> {
    return this.#callCoordinator(request);
  }

  produce(leader: BrokerId, letters: DeadLetters): Promise<{ error: ItemError | undefined }> {
    return this.#call(leader, letters);
  }

  /** Serves a stream that another broker opened. */
  accept(stream: PeerStream<SharesDown, SharesUp>): void {
    const outgoing = new ShareMessageBatch<SharesDown["answers"][number]>((answers) =>
      stream.send({ answers }),
    );
    stream.onMessage = ({ calls }) => {
      for (const { call, id } of calls) {
        void this.#serve(call).then((result) => outgoing.add({ id, result }, result));
      }
    };
  }

  onMetadata(): void {
    this.#links.onMetadata();
  }

  close(): void {
    this.#links.close();
  }

  async #callCoordinator(request: ShareStateRequest): Promise<ShareStateReadResult> {
    const { coordinator, error } = await this.#options.groups.findCoordinator(request.groupId);
    if (coordinator === undefined) return refusedState(error as ItemError);
    return await this.#call(coordinator.brokerId, request);
  }

  #call(brokerId: BrokerId, call: ShareCall): Promise<ShareStateReadResult> {
    const { image, self } = this.#options;
    if (brokerId === self) return this.#serve(call);
    // A broker of an older release does not know the channel.
    const link = shareLevelRefusal(image().metadataVersion) ?? this.#links.to(brokerId);
    return link instanceof ShareLink ? link.call(call) : Promise.resolve(refusedState(link));
  }

  async #serve(call: ShareCall): Promise<ShareStateReadResult> {
    const { coordinator, produce } = this.#options;
    if (!("batch" in call)) return await coordinator.accessState(call);
    const { isLetters, partition, topic, topicId } = call;
    if (topicId !== undefined && this.#options.image().topicIds.get(topic) !== topicId) {
      return refusedState({
        code: "UNKNOWN_TOPIC_ID",
        message: `topic ${topic} has another id here`,
      });
    }
    // The log keeps and patches the bytes, and the caller may send them again.
    const batch = new Uint8Array(call.batch);
    const one = {
      topic,
      partition,
      batch,
      isLetters,
      acks: -1,
      timeoutMs: PRODUCE_TIMEOUT_MS,
    } as const;
    return { error: (await produce(one)).error, stateEpoch: NONE, state: NO_SHARE_STATE };
  }
}

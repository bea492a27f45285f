/**
 * The `shares` channel. It carries share state to coordinators, and batches of dead letters or scheduled
 * records to leaders. Each call looks up the coordinator, so a retry follows a failover.
 */

import { refusedState } from "../../../core/group/share/states.ts";
import type { ItemError } from "../../../core/metadata/commands.ts";
import { takesLettersOf } from "../../../core/metadata/letter-origins.ts";
import { isDefaultLetterTopic } from "../../../core/model/dead-letters.ts";
import { type BrokerId, NONE } from "../../../core/model/ids.ts";
import {
  NO_SHARE_STATE,
  type ShareStateReadResult,
  type ShareStateRequest,
  type ShareStateResult,
  type ShareStateWrite,
} from "../../../core/model/share-state.ts";
import type {
  BrokerBatch,
  ShareCall,
  SharesDown,
  SharesUp,
} from "../../../core/replica/share-messages.ts";
import type { PeerStream } from "../../../ports/peer-network.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { GroupApi } from "../../coordinator/groups/group-api.ts";
import type { ShareGroupCoordinator } from "../../coordinator/groups/share-group-coordinator.ts";
import { CallChannel, type Peers } from "../../links/call-channel.ts";
import { MessageBatch } from "../../links/message-batch.ts";
import type { PartitionProduce, ProduceResult } from "../../operations/produce/produce-api.ts";
import { DEAD_LETTERS, SCHEDULED_DELIVERY } from "../../operations/produce/writer.ts";
import type { LetterTopics } from "./letter-topics.ts";
import { bytesOf, MESSAGE_BYTES } from "./message-size.ts";
import type { ShareStore } from "./share-store.ts";

export interface ShareLinksOptions extends Peers {
  readonly groups: Pick<GroupApi, "findCoordinator">;
  readonly coordinator: Pick<ShareGroupCoordinator, "accessState">;
  readonly letterTopics: Pick<LetterTopics, "prepare">;
  readonly produce: (request: PartitionProduce) => Promise<Pick<ProduceResult, "error">>;
}

/** How long a batch waits for the in-sync replicas. */
const PRODUCE_TIMEOUT_MS = 10_000;

export class ShareLinks implements ShareStore {
  readonly #options: ShareLinksOptions;
  readonly #channel: CallChannel<"shares", ShareCall, ShareStateReadResult>;

  constructor(ports: Ports, options: ShareLinksOptions) {
    this.#options = options;
    this.#channel = new CallChannel(ports, options, {
      channel: "shares",
      sender: (send) => {
        const outgoing = new MessageBatch<SharesUp["calls"][number]>(MESSAGE_BYTES, (calls) =>
          send({ calls }),
        );
        return (id, call) => outgoing.add({ id, call }, bytesOf(call));
      },
      receive: ({ answers }, settle) => {
        for (const { id, result } of answers) settle(id, result);
      },
      unanswered: refusedState,
      answerHere: (call) => this.#serve(call),
    });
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
      ...(request.epochsToLoss && { epochsToLoss: request.epochsToLoss }),
    });
  }

  write(request: ShareStateWrite): Promise<ShareStateResult> {
    return this.#callCoordinator(request);
  }

  prepareLetters(groupId: string, source: string, wanted: string): Promise<string> {
    return this.#options.letterTopics.prepare(groupId, source, wanted);
  }

  produce(leader: BrokerId, batch: BrokerBatch): Promise<{ error: ItemError | undefined }> {
    return this.#channel.call(leader, batch);
  }

  /** Serves a stream that another broker opened. */
  accept(stream: PeerStream<SharesDown, SharesUp>): void {
    const outgoing = new MessageBatch<SharesDown["answers"][number]>(MESSAGE_BYTES, (answers) =>
      stream.send({ answers }),
    );
    stream.onMessage = ({ calls }) => {
      for (const { call, id } of calls) {
        void this.#serve(call).then((result) => outgoing.add({ id, result }, bytesOf(result)));
      }
    };
  }

  onMetadata(): void {
    this.#channel.onMetadata();
  }

  close(): void {
    this.#channel.close();
  }

  async #callCoordinator(request: ShareStateRequest): Promise<ShareStateReadResult> {
    const { coordinator, error } = await this.#options.groups.findCoordinator(request.groupId);
    if (coordinator === undefined) return refusedState(error as ItemError);
    return await this.#channel.call(coordinator.brokerId, request);
  }

  async #serve(call: ShareCall): Promise<ShareStateReadResult> {
    const { coordinator, produce } = this.#options;
    if (!("batch" in call)) return await coordinator.accessState(call);
    const { isLetters, partition, source = "", topic, topicId } = call;
    if (topicId !== undefined && this.#options.image().topicIds.get(topic) !== topicId) {
      return refusedState({
        code: "UNKNOWN_TOPIC_ID",
        message: `topic ${topic} has another id here`,
      });
    }
    // This broker checks the letters' readers, so it must know their source first.
    if (isDefaultLetterTopic(topic) && !takesLettersOf(this.#options.image(), topic, source)) {
      const message = `the leader of ${topic} does not know yet that it takes these letters`;
      return refusedState({ code: "LEADER_NOT_AVAILABLE", message });
    }
    // The log keeps and patches the bytes, and the caller may send them again.
    const batch = new Uint8Array(call.batch);
    const request = {
      topic,
      partition,
      batch,
      acks: -1,
      timeoutMs: PRODUCE_TIMEOUT_MS,
      writer: isLetters ? DEAD_LETTERS : SCHEDULED_DELIVERY,
    } as const;
    return { error: (await produce(request)).error, stateEpoch: NONE, state: NO_SHARE_STATE };
  }
}

/** Sends a transaction's offsets to the coordinators of their groups (KIP-447). */
import type { OttlaError } from "../../../core/model/errors.ts";
import { NONE } from "../../../core/model/ids.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import type { ClusterClient } from "../../cluster/cluster-client.ts";
import { CoordinatorLink } from "../../cluster/coordinator-link.ts";
import { UNKNOWN_TOPIC_MS } from "../../cluster/leader-calls.ts";
import type { TransactionOffsetCommitRequest } from "../../cluster/messages.ts";
import type { CallOptions } from "../../cluster/transport.ts";
import { throwIf } from "../../errors.ts";
import { isTransient } from "../core/transaction-core.ts";
import type { GroupOffsets } from "./open-transaction.ts";

type Producer = Omit<TransactionOffsetCommitRequest, "commit">;

export class OffsetCommits {
  readonly #cluster: ClusterClient;
  /** The links of the latest transaction's groups, by group id. */
  #links = new Map<string, CoordinatorLink>();

  constructor(cluster: ClusterClient) {
    this.#cluster = cluster;
  }

  /** Rejects with the first error. */
  async send(
    producer: Producer,
    groups: ReadonlyMap<string, GroupOffsets>,
    options: CallOptions,
  ): Promise<void> {
    const known = this.#links;
    this.#links = new Map();
    await Promise.all(
      [...groups].map(([id, offsets]) => {
        const link = known.get(id) ?? new CoordinatorLink(this.#cluster, { type: "group", id });
        this.#links.set(id, link);
        return this.#sendGroup(link, producer, offsets, options);
      }),
    );
  }

  async #sendGroup(
    link: CoordinatorLink,
    producer: Producer,
    { group, offsets }: GroupOffsets,
    options: CallOptions,
  ): Promise<void> {
    const { generationId = NONE, groupId, groupInstanceId = "", memberId = "" } = group;
    const startMs = this.#cluster.nowMs();
    // The coordinator may not know yet about a topic that was just created.
    const shouldRetry = (error: OttlaError): boolean =>
      isUnknownTopic(error)
        ? this.#cluster.nowMs() - startMs < UNKNOWN_TOPIC_MS
        : isTransient(error) &&
          error.code !== "ILLEGAL_GENERATION" &&
          error.code !== "UNKNOWN_MEMBER_ID";
    const all = [...offsets.values()];
    for (let at = 0; at < all.length; at += LIMITS.offsetsPerRequestCount) {
      const some = all.slice(at, at + LIMITS.offsetsPerRequestCount);
      const commit = { groupId, generationId, memberId, groupInstanceId, offsets: some };
      await link.call(
        {
          send: async (connection, call) => {
            const request = { ...producer, commit };
            const { partitions } = await connection.call("TransactionOffsetCommit", request, call);
            for (const { error, partition, topic } of partitions) {
              throwIf(error, `${topic}-${partition}: `);
            }
          },
          shouldRetry,
        },
        options,
      );
    }
  }
}

function isUnknownTopic({ code }: OttlaError): boolean {
  return code === "UNKNOWN_TOPIC_OR_PARTITION" || code === "UNKNOWN_TOPIC_ID";
}

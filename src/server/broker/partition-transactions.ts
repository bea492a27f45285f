/** Assembles a broker's part in transactions as a partition leader, and its links to other brokers. */

import { NONE } from "../../core/model/ids.ts";
import type { Verification } from "../../core/replica/transaction-messages.ts";
import type { Ports } from "../../ports/ports.ts";
import type { PartitionVerifier } from "../coordinator/transactions/partition-links.ts";
import type { Lifecycle } from "../lifecycle/lifecycle.ts";
import { AppendPermits } from "../operations/transactions/append-permits.ts";
import {
  MarkerWriter,
  type MarkerWriterOptions,
} from "../operations/transactions/marker-writer.ts";
import { type LocalAnswers, PeerServer } from "../operations/transactions/peer-server.ts";
import { Permissions } from "../operations/transactions/permissions.ts";
import { TransactionLinks } from "../operations/transactions/transaction-links.ts";

export interface PartitionTransactionsOptions
  extends Pick<MarkerWriterOptions, "partitions" | "writeOffsetsMarker"> {
  readonly lifecycle: Lifecycle;
  /** A function, because the coordinator is built later: it needs `links`. */
  readonly coordinator: () => PartitionVerifier;
}

export class PartitionTransactions {
  readonly links: TransactionLinks;
  readonly permissions: Permissions;
  readonly permits: AppendPermits;
  readonly markers: MarkerWriter;

  constructor(ports: Ports, { coordinator, lifecycle, ...options }: PartitionTransactionsOptions) {
    const { config, incarnationId, leaderHere, loader } = lifecycle;
    const image = () => loader.image;
    const local: LocalAnswers = {
      verifyPartition: (request) => coordinator().verifyPartition(request),
      writeMarker: (marker) => this.markers.write(marker),
    };
    this.links = new TransactionLinks(ports, {
      self: config.nodeId,
      incarnationId,
      image,
      interBrokerListenerName: config.interBrokerListenerName,
      local,
    });
    this.permissions = new Permissions(ports.timers, {
      image,
      coordinatorOf: (transactionalId) => coordinator().coordinatorOf(transactionalId),
      links: this.links,
    });
    this.permits = new AppendPermits(ports.timers, async (request) => {
      const answer = await this.permissions.ask(request);
      return answer.error && lifecycle.session.activeId === NONE ? whenCutOff(answer) : answer;
    });
    this.markers = new MarkerWriter(ports, {
      ...options,
      image,
      leaderHere,
      permits: this.permits,
    });
    const server = new PeerServer(local);
    lifecycle.onTransactionsStream = (stream) => server.accept(stream);
    loader.subscribe(() => this.links.onMetadata());
  }
}

/**
 * A broker that reaches neither the coordinator nor a controller has probably been replaced. After the
 * usual NOT_ENOUGH_REPLICAS, a client would retry here without refreshing its metadata.
 */
function whenCutOff(answer: Verification): Verification {
  if (answer.error?.code !== "COORDINATOR_NOT_AVAILABLE") return answer;
  const message = `this broker reaches no controller and may no longer lead: ${answer.error.message}`;
  return { ...answer, error: { code: "NOT_LEADER_OR_FOLLOWER", message } };
}

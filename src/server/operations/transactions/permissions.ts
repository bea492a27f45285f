/**
 * Asks the coordinator whether a transaction may write to a partition (KIP-890). The coordinator sends
 * markers only to the partitions that it knows, so a write to any other would stay open for ever.
 */

import type { ItemError } from "../../../core/metadata/commands.ts";
import type { MetadataImage } from "../../../core/metadata/image.ts";
import { NONE } from "../../../core/model/ids.ts";
import type { Verification, VerifyPartition } from "../../../core/replica/transaction-messages.ts";
import type { Timers } from "../../../ports/clock.ts";
import type { PartitionVerifier } from "../../coordinator/transactions/partition-links.ts";
import type { TransactionLinks } from "./transaction-links.ts";

export interface PermissionRequest extends Omit<VerifyPartition, "add"> {
  /** With 1 the partition must be in the transaction already. With 2 it is added. */
  readonly version: 1 | 2;
}

export interface PermissionsOptions {
  readonly image: () => MetadataImage;
  readonly coordinatorOf: PartitionVerifier["coordinatorOf"];
  readonly links: Pick<TransactionLinks, "verify">;
}

/** The longest that a write waits for the coordinator. */
const DEADLINE_MS = 5_000;

export class Permissions {
  readonly #timers: Timers;
  readonly #options: PermissionsOptions;

  constructor(timers: Timers, options: PermissionsOptions) {
    this.#timers = timers;
    this.#options = options;
  }

  /**
   * Never rejects. An unreachable coordinator is COORDINATOR_NOT_AVAILABLE. A fenced producer gets
   * INVALID_PRODUCER_EPOCH, which is what clients expect from a partition.
   */
  ask({ version, ...request }: PermissionRequest): Promise<Verification> {
    const { coordinatorOf, links } = this.#options;
    const { coordinator, error } = coordinatorOf(request.transactionalId);
    if (coordinator === undefined) {
      return Promise.resolve(refused(error ?? unavailable("the transaction has no coordinator")));
    }
    const { brokerId } = coordinator;
    return new Promise((resolve) => {
      const timer = this.#timers.after(DEADLINE_MS, () => {
        resolve(refused(unavailable(`broker ${brokerId} did not answer within ${DEADLINE_MS} ms`)));
      });
      void links.verify(brokerId, { ...request, add: version === 2 }).then((answer) => {
        timer.cancel();
        resolve(answer.error === undefined ? answer : refused(forPartition(answer.error)));
      });
    });
  }
}

function forPartition(error: ItemError): ItemError {
  if (error.code === "BROKER_NOT_AVAILABLE") return unavailable(error.message);
  return error.code === "PRODUCER_FENCED" ? { ...error, code: "INVALID_PRODUCER_EPOCH" } : error;
}

function unavailable(message: string): ItemError {
  return { code: "COORDINATOR_NOT_AVAILABLE", message };
}

function refused(error: ItemError): Verification {
  return { error, coordinatorEpoch: NONE };
}

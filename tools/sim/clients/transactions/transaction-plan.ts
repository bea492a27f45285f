/** What the transactional clients of one run do. */

import { type AssignorName, COMPRESSIONS, type Compression } from "../../../../src/client/index.ts";
import type { Prng } from "../../../../src/core/base/prng.ts";
import type { Features } from "../../simulations/features.ts";
import type { ConsumerProtocolPlan } from "../consumer-group-plan.ts";

/** The SDK, or the Kafka protocol in the classic flow (1) or that of KIP-890 (2). */
export type TransactionFlow = "sdk" | 1 | 2;

export interface TransactorPlan {
  readonly flow: TransactionFlow;
  readonly transactionalId: string;
  readonly transactionTimeoutMs: number;
  readonly requestTimeoutMs: number;
  /** Mean time between two transactions. */
  readonly intervalMs: number;
  readonly compression: Compression;
  /** One transaction in so many is aborted on purpose. */
  readonly abortOneIn: number;
  /** One transaction in so many stalls for up to twice its timeout. */
  readonly stallOneIn: number;
  /** One request in so many arrives late, on another connection; 0: none does. Not for the SDK. */
  readonly delayOneIn: number;
  /** The assignor of the SDK's transformers. */
  readonly strategy?: AssignorName;
  /** Which of the SDK's transformers use the consumer protocol. Default: none. */
  readonly consumerProtocol?: ConsumerProtocolPlan;
}

export interface TransactionsPlan {
  /** They write to the run's topics. Two with the same transactional id fence each other. */
  readonly producers: readonly TransactorPlan[];
  /** They copy the run's first topic to `OUTPUT_TOPIC`, as one group. */
  readonly transformers: readonly TransactorPlan[];
  /** Mean time until one of them is frozen, and comes back as a zombie; 0: none is. */
  readonly freezeMs: number;
  readonly properties: Readonly<Record<string, string>>;
}

export const OUTPUT_TOPIC = "invoices";
export const OUTPUT_PARTITIONS = 2;
export const TRANSFORM_GROUP = "transform";
/** Two producers with one id would otherwise fence each other before either commits. */
export const FENCED_PAUSE_MS = [200, 2_500] as const;

export function drawTransactions(prng: Prng, features: Features): TransactionsPlan {
  const flows: readonly TransactionFlow[] = features.has("kafka") ? [1, 2, 1, 2, "sdk"] : ["sdk"];
  const idsCount = prng.between(1, 3);
  const producers = Array.from({ length: idsCount + prng.pick([0, 0, 1]) }, (_, index) =>
    drawTransactor(prng, prng.pick(flows), `txn-${index % idsCount}`),
  );
  // The SDK's transformers are fenced by their group (KIP-447), the others by their common id.
  const isGroup = !features.has("kafka") || prng.chance(1, 4);
  const strategy = prng.pick(["range", "cooperative-sticky"] as const);
  const transformersCount = features.has("transforms") ? prng.between(1, 2) : 0;
  const transformers = Array.from({ length: transformersCount }, (_, index) =>
    isGroup
      ? { ...drawTransactor(prng, "sdk", `transform-${index}`), strategy }
      : drawTransactor(prng, prng.pick([1, 2] as const), "transform"),
  );
  return {
    producers,
    transformers,
    freezeMs: prng.pick([0, 2_000, 6_000]),
    properties: {
      "transaction.state.log.num.partitions": String(prng.between(1, 3)),
      // Short enough to expire the ids of frozen producers.
      ...(prng.chance(1, 6)
        ? {
            "transactional.id.expiration.ms": "1500",
            "transactional.id.max.expired.count": "1",
            "transaction.remove.expired.transaction.cleanup.interval.ms": "500",
          }
        : {}),
      ...(prng.chance(1, 3)
        ? { "internal.transaction.first.producer.epoch": String(prng.between(32_750, 32_765)) }
        : {}),
    },
  };
}

function drawTransactor(
  prng: Prng,
  flow: TransactionFlow,
  transactionalId: string,
): TransactorPlan {
  return {
    flow,
    transactionalId,
    transactionTimeoutMs: prng.pick([700, 3_000, 10_000]),
    requestTimeoutMs: prng.pick([1_000, 4_000]),
    intervalMs: prng.pick([20, 150, 500]),
    compression: prng.chance(2, 3) ? "none" : prng.pick(COMPRESSIONS),
    abortOneIn: prng.pick([2, 5, 20]),
    stallOneIn: prng.pick([15, 200]),
    delayOneIn: prng.pick([0, 10, 40]),
  };
}

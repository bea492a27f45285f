/**
 * TLS, compressed batches, transactions and commits. Kafka needs ten minutes of warm-up, so each is
 * compared with the work that it cannot avoid. `bench/peers` has the comparisons with Kafka.
 */
import { startCluster } from "../../../src/testing/index.ts";
import { commitCosts } from "../kafka/commits.ts";
import { compressionCosts } from "../kafka/compression.ts";
import { tlsCosts } from "../kafka/tls.ts";
import { transactionCosts } from "../kafka/transactions.ts";
import type { Rows } from "../sweep.ts";

export const ROWS: Rows = {
  async tls(sweep) {
    await using secure = await startCluster({ brokers: 3, secure: true });
    await using plain = await startCluster({ brokers: 3 });
    return await tlsCosts(secure, plain, sweep);
  },
  // Followers would add the same cost to both sides of the next two rows, and so hide a gap.
  async compression(sweep) {
    await using cluster = await startCluster({ brokers: 1 });
    return await compressionCosts(cluster, sweep);
  },
  async "offset-commits"(sweep) {
    await using cluster = await startCluster({ brokers: 1 });
    return await commitCosts(cluster, sweep);
  },
  async transactions(sweep) {
    await using cluster = await startCluster({ brokers: 3 });
    return await transactionCosts(cluster, sweep);
  },
};

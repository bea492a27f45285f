/** Mutants of the rules by which records go only when someone means it. */
import type { TestMutant } from "./mutant.ts";

const KEPT_TEST = "test/simulation/kept-records.test.ts";

export const KEPT_RECORD_MUTANTS: readonly TestMutant[] = [
  {
    name: "backfill-ages-from-its-timestamps",
    file: "src/server/replication/leader-replica.ts",
    find: "if (times !== log.appendTimes) log.setAppendTimes(times);",
    replace: "",
    test: KEPT_TEST,
  },
  {
    name: "follower-forgets-append-times",
    file: "src/server/replication/follower-replica.ts",
    find: "if (fetched.appendTimes?.length) log.setAppendTimes(fetched.appendTimes);",
    replace: "",
    test: KEPT_TEST,
  },
  {
    name: "mirror-forgets-append-times",
    file: "src/mirror/source/kafka-source.ts",
    find: "includeAppendTimes: true,",
    replace: "",
    test: "test/simulation/mirror-switch.test.ts",
  },
  {
    name: "lagging-member-counts-as-a-copy",
    file: "src/core/replica/partition-leader.ts",
    find: "this.#state.isr.length - this.#laggingCount",
    replace: "this.#state.isr.length",
    test: "test/unit/core/replica/partition-leader.test.ts",
  },
  {
    name: "acknowledgement-passes-earlier-messages",
    file: "src/client/consumer/core/unacknowledged.ts",
    find: "let next = from;",
    replace: "let next = Math.max(from, ...acknowledged);",
    test: "test/unit/client/abandoned-messages.test.ts",
  },
  {
    name: "cursor-outlives-an-unclean-election",
    file: "src/core/metadata/delta.ts",
    find: "isLoss ? leaderEpoch : old.lossEpoch",
    replace: "old.lossEpoch",
    test: "test/unit/core/metadata/decide.test.ts",
  },
  {
    name: "queue-skips-the-offsets-that-are-used-again",
    file: "src/core/group/share/states.ts",
    find: "afterLoss(stored, request)",
    replace: "stored.state",
    test: "test/unit/core/group/share-groups.test.ts",
  },
  {
    name: "group-skips-the-offsets-that-are-used-again",
    file: "src/core/group/offsets/losses.ts",
    find: "else if (offset < value.offset)",
    replace: "else if (false)",
    test: "test/simulation/unclean-election.test.ts",
  },
  {
    name: "offset-of-an-offline-partition-gets-no-epoch",
    file: "src/server/coordinator/groups/partition-starts.ts",
    find: "isOlder ? lossEpoch - 1 : leaderEpoch",
    replace: "NONE",
    test: "test/simulation/unclean-election.test.ts",
  },
  {
    name: "idle-consumer-learns-no-epoch",
    file: "src/server/operations/fetch/streaming-fetch.ts",
    find: "!cursor.answered && cursor.lastEpoch === NONE",
    replace: "false",
    test: "test/simulation/unclean-election.test.ts",
  },
  {
    name: "group-goes-back-after-each-restart",
    file: "src/core/group/offsets-topic/records.ts",
    find: "if (lossEpoch !== undefined) value = { ...value, lossEpoch };",
    replace: "",
    test: "test/simulation/unclean-election.test.ts",
  },
  {
    name: "shorter-retention-needs-no-confirmation",
    file: "src/core/metadata/confirmations.ts",
    find: "if (losses.length === 0) return;",
    replace: "if (losses.length >= 0) return;",
    test: KEPT_TEST,
  },
  {
    name: "unread-tombstone-expires",
    file: "src/core/record/batch-compaction.ts",
    find: "nowMs < this.#horizonMs + holdMs",
    replace: "nowMs < this.#horizonMs",
    test: KEPT_TEST,
  },
  {
    name: "own-topics-stay-small",
    file: "src/core/metadata/decide/repair/grow-own-topics.ts",
    find: "if (properties.has(key)) continue;",
    replace: "if (!properties.has(key)) continue;",
    test: KEPT_TEST,
  },
  {
    name: "slow-broker-leaves-one-rack",
    file: "src/core/model/set-aside.ts",
    find: "racks.size !== 1",
    replace: "racks.size >= 0",
    test: "test/unit/core/replica/set-aside-racks.test.ts",
  },
  {
    name: "removed-broker-is-heard",
    file: "src/adapters/peers/grpc-peer-network.ts",
    find: "proven.some((id) => this.#removedIds.has(id))",
    replace: "false",
    test: "test/unit/adapters/tls/tls-acceptor.test.ts",
  },
];

/**
 * A leader proposes an ISR while it is behind the controller, ahead of it, or unaware that a
 * follower has restarted. Delayed messages and deposed controllers cause this. The proposal must be
 * refused with the right error, because the leader's next step depends on it. Sources: KAFKA-14154
 * (a proposal from the future), KIP-497 (partition epochs), KIP-903 (broker epochs).
 */
import type { Prng } from "../../../src/core/base/prng.ts";
import type {
  AlterPartitionItem,
  AlterPartitionResult,
} from "../../../src/core/metadata/commands.ts";
import type { ErrorCode } from "../../../src/core/model/errors.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { partitionByKey, partitionsOf } from "../observers/run-context.ts";
import { askController } from "./controller-request.ts";

/** Until everybody has heard of what the controller decided at the same time. */
const PROPAGATION_MS = 300;

interface Form {
  readonly what: string;
  readonly refusal: ErrorCode;
  readonly make: (item: AlterPartitionItem) => AlterPartitionItem;
}

const FORMS: readonly Form[] = [
  {
    what: "in a leader epoch that is over",
    refusal: "FENCED_LEADER_EPOCH",
    make: (item) => ({ ...item, leaderEpoch: item.leaderEpoch - 1 }),
  },
  {
    what: "in a leader epoch that this controller has not reached",
    refusal: "NOT_CONTROLLER",
    make: (item) => ({ ...item, leaderEpoch: item.leaderEpoch + 1 }),
  },
  {
    what: "for a state that has passed",
    refusal: "INVALID_UPDATE_VERSION",
    make: (item) => ({ ...item, partitionEpoch: item.partitionEpoch - 1 }),
  },
  {
    what: "with a member in its former life",
    refusal: "INELIGIBLE_REPLICA",
    make: ({ newIsr, ...item }) => ({
      ...item,
      newIsr: newIsr.map((member, index) =>
        index === 0 ? { ...member, brokerEpoch: member.brokerEpoch - 1 } : member,
      ),
    }),
  },
];

/** To be called while everybody is well. The returned function says whether it is over. */
export function sendStaleIsrProposal(cluster: Cluster, prng: Prng): () => boolean {
  const { brokers } = cluster.newestImage();
  const epochOf = (id: number): number => brokers.get(id)?.epoch ?? -1;
  const [key, state] = prng.pick([...partitionsOf(cluster.newestImage())]);
  const { isr, leader, leaderEpoch, partitionEpoch } = state;
  const dash = key.lastIndexOf("-");
  const { what, refusal, make } = prng.pick(FORMS);
  const item = make({
    topicId: key.slice(0, dash),
    partition: Number(key.slice(dash + 1)),
    leaderEpoch,
    partitionEpoch,
    newIsr: isr.map((brokerId) => ({ brokerId, brokerEpoch: epochOf(brokerId) })),
  });
  cluster.world.note(`a misled leader proposes an ISR of ${key} ${what}`);
  const body = { brokerId: leader, brokerEpoch: epochOf(leader), partitions: [item] };
  const judge = (found: ErrorCode | undefined): void => {
    if (found === refusal) return;
    // It has changed meanwhile, and other words may be right; a grant is not, and changes it itself.
    const now = partitionByKey(cluster.newestImage(), key);
    if (found !== undefined && now?.partitionEpoch !== partitionEpoch) return;
    cluster.fail(
      "C8 a proposal is refused for what is wrong with it",
      `one ${what} for ${key} is answered with ${found ?? "a grant"}, not ${refusal}`,
    );
  };
  let judging = false;
  const question = { from: "misled-leader", name: "alter-partition", body } as const;
  const isOver = askController(cluster, prng, question, ({ body: answer, error }) => {
    if (error !== null) return;
    const { partitions } = answer as { readonly partitions: readonly AlterPartitionResult[] };
    const found = partitions[0]?.error?.code;
    judging = true;
    cluster.world.schedule(PROPAGATION_MS, "a misled leader is judged", () => {
      judging = false;
      judge(found);
    });
  });
  return () => isOver() && !judging;
}

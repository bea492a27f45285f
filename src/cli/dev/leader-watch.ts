/** Reports every partition leader change, as a client of the cluster sees it. */
import type { Admin, AdminOptions, TopicDescription } from "../../client/index.ts";
import type { DevEvent } from "./dev-supervisor.ts";

type LeaderChanged = Extract<DevEvent, { readonly event: "leader-changed" }>;

interface Leadership {
  readonly leader: number;
  readonly leaderEpoch: number;
}

const PERIOD_MS = 250;
const TIMEOUT_MS = 2_000;

/** The latest known leaders. Brokers can lag behind each other, so stale responses are ignored. */
export class LeaderTracker {
  #known: ReadonlyMap<string, Leadership> = new Map();

  /** The changes since the last call; a topic seen for the first time is no change. */
  update(topics: readonly TopicDescription[]): readonly LeaderChanged[] {
    const changes: LeaderChanged[] = [];
    const next = new Map<string, Leadership>();
    for (const { name, id, partitions } of topics) {
      for (const { partition, leader, leaderEpoch } of partitions) {
        const key = `${id}-${partition}`;
        const before = this.#known.get(key);
        if (before !== undefined && leaderEpoch < before.leaderEpoch) {
          next.set(key, before);
          continue;
        }
        next.set(key, { leader, leaderEpoch });
        if (before === undefined || before.leader === leader) continue;
        const previousLeader = before.leader;
        changes.push({
          event: "leader-changed",
          topic: name,
          partition,
          leader,
          previousLeader,
          leaderEpoch,
        });
      }
    }
    this.#known = next;
    return changes;
  }
}

/** Settles once `signal` aborts. Cluster errors never cause a rejection. */
export async function watchLeaders(
  connection: AdminOptions,
  report: (event: LeaderChanged) => void,
  signal: AbortSignal,
): Promise<void> {
  const { Admin } = await import("../../client/index.ts");
  await using admin = new Admin(connection);
  const book = new LeaderTracker();
  while (!signal.aborted) {
    const topics = await topicsOf(admin, signal);
    if (topics !== undefined) for (const change of book.update(topics)) report(change);
    await pause(PERIOD_MS, signal);
  }
}

/** Undefined if no broker responds. Broker exits are reported elsewhere. */
async function topicsOf(
  admin: Admin,
  signal: AbortSignal,
): Promise<readonly TopicDescription[] | undefined> {
  try {
    return await admin.listTopics({ timeoutMs: TIMEOUT_MS, signal });
  } catch {
    return undefined;
  }
}

function pause(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      clearTimeout(timer);
      signal.removeEventListener("abort", done);
      resolve();
    };
    const timer = setTimeout(done, ms);
    signal.addEventListener("abort", done);
  });
}

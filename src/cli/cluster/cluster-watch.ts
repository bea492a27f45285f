/** `ottla cluster describe --watch`: the current state of the cluster and its recent changes. */

import { silentIdsOf } from "../../api/services/inspect/broker-conditions.ts";
import { tally, withoutSilent } from "../../api/services/inspect/cluster-tally.ts";
import type { Admin, ClusterDescription, TopicDescription } from "../../client/index.ts";
import { toOttlaError } from "../../core/model/errors.ts";
import type { OutputFormat } from "../output.ts";
import { printable, writeJson, writeLine } from "../output.ts";
import { ClusterChanges } from "./cluster-changes.ts";
import { hasController, printCluster, withLag } from "./print-cluster.ts";

/** How long to wait for an unresponsive broker before trying another one. */
const ANSWER_MS = 1_500;
const NEWS_KEPT = 12;

/** Each call of `show` redraws the screen. A failure is displayed, and the next call retries. */
export class ClusterWatch {
  readonly #admin: Admin;
  readonly #output: OutputFormat;
  readonly #news = new ClusterChanges();
  #kept: readonly string[] = [];

  constructor(admin: Admin, output: OutputFormat) {
    this.#admin = admin;
    this.#output = output;
  }

  async show(clear: () => Promise<void>): Promise<void> {
    let cluster: ClusterDescription;
    let topics: readonly TopicDescription[];
    try {
      [cluster, topics] = await Promise.all([
        this.#admin.describeCluster({ includeProblems: true, timeoutMs: ANSWER_MS }),
        this.#admin.listTopics({ timeoutMs: ANSWER_MS }),
      ]);
    } catch (thrown) {
      const { message } = toOttlaError(thrown);
      await clear();
      if (this.#output === "json") await writeJson({ error: message });
      else await writeLine(`No broker answers: ${printable(message)}`);
      return;
    }
    const events = this.#news.update(cluster, topics);
    const counted = tally(withoutSilent(topics, silentIdsOf(cluster.problems)));
    const { byBroker: _, ...partitions } = counted;
    if (this.#output === "json") {
      const underReplicatedCount = hasController(cluster) ? counted.underReplicatedCount : null;
      await writeJson({ ...withLag(cluster), ...partitions, underReplicatedCount, events });
      return;
    }
    const time = new Date().toISOString().slice(11, 19);
    this.#kept = [...this.#kept, ...events.map((event) => `${time}  ${event}`)].slice(-NEWS_KEPT);
    await clear();
    await printCluster(cluster, counted);
    await writeLine("");
    for (const line of this.#kept) await writeLine(line);
  }
}

/** A release's application stops with unread repartition records, and the current build continues it. */
import { buildRelease, loadBuild, REPOSITORY, type Release } from "../builds.ts";
import { newCluster } from "../data/streams.ts";
import { CASE, finishBacklog, stopWithBacklog } from "../data/streams-backlog.ts";

export async function expectStreamsContinue(release: Release): Promise<void> {
  const [old, current] = await Promise.all([buildRelease(release), loadBuild(REPOSITORY)]);
  await using cluster = await newCluster();
  await cluster.start(1, old);
  await stopWithBacklog({ build: old, cluster, given: CASE });
  await finishBacklog({ build: current, cluster, given: CASE });
}

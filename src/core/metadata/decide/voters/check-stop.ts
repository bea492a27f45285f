/** Says whether nodes can stop now without the loss of the quorum or of a writable partition. */
import { compareText, count, named } from "../../../base/text.ts";
import { OttlaError } from "../../../model/errors.ts";
import type { BrokerId } from "../../../model/ids.ts";
import { majorityCount } from "../../../model/majority.ts";
import type { MetadataImage } from "../../image.ts";
import { configuredMinIsr, effectiveMinIsr } from "../../image-configs.ts";
import { chosenNodes } from "../../machines.ts";
import type { NodeChoice, QuorumFacts, StopCheck } from "../../voters.ts";
import type { DecideContext, Decision } from "../decision.ts";
import { isRunning } from "./candidates.ts";

export function decideCheckStop(
  image: MetadataImage,
  choice: NodeChoice,
  context: Pick<DecideContext, "quorum">,
): Decision<StopCheck> {
  const brokerIds = chosenNodes(image, choice);
  if (brokerIds.length === 0) {
    const message = "the request names no node; expected a machine or broker ids";
    throw new OttlaError("INVALID_REQUEST", message, { field: "machine" });
  }
  const { reasons, topics } = partitionsAtRisk(image, brokerIds);
  const lostQuorum = whyQuorumIsLost(image, context.quorum(), brokerIds);
  return { records: [], reply: { brokerIds, reasons: [...lostQuorum, ...reasons], topics } };
}

function whyQuorumIsLost(
  image: MetadataImage,
  quorum: QuorumFacts,
  stopping: readonly BrokerId[],
): readonly string[] {
  const { voterIds } = quorum;
  const others = voterIds.filter((id) => !stopping.includes(id));
  const down = others.filter((id) => !isRunning(image, quorum, id));
  const needed = majorityCount(voterIds.length);
  if (others.length === voterIds.length || others.length - down.length >= needed) return [];
  const why =
    others.length < needed
      ? `Add voters on other machines with "ottla cluster voters".`
      : `Start or replace ${named("voter", down)} first.`;
  return [
    `There would be no controller: it needs ${needed} of ${named("voter", voterIds)}. ${why}`,
  ];
}

function partitionsAtRisk(
  image: MetadataImage,
  stopping: readonly BrokerId[],
): Pick<StopCheck, "reasons" | "topics"> {
  const staysUp = (id: BrokerId): boolean =>
    !stopping.includes(id) && image.brokers.get(id)?.inControlledShutdown !== true;
  const topics = new Set<string>();
  const lagging = new Set<BrokerId>();
  let laggingCount = 0;
  let thinCount = 0;
  for (const { name, partitions } of image.topics.values()) {
    const configured = configuredMinIsr(image, name);
    for (const state of partitions) {
      const { isr, replicas } = state;
      const needed = effectiveMinIsr(configured, state);
      const inSync = isr.filter(staysUp);
      if (inSync.length >= needed || !isr.some((id) => stopping.includes(id))) continue;
      topics.add(name);
      const others = replicas.filter((id) => !stopping.includes(id));
      if (others.length < needed) {
        thinCount++;
        continue;
      }
      laggingCount++;
      for (const id of others) if (!inSync.includes(id)) lagging.add(id);
    }
  }
  const reasons: string[] = [];
  if (laggingCount > 0) {
    reasons.push(
      `${count(laggingCount, "partition")} would take no writes with acks=all. Wait for the replicas on ${named("broker", lagging)} to be in sync.`,
    );
  }
  if (thinCount > 0) {
    reasons.push(
      `${count(thinCount, "partition")} would take no writes with acks=all, and waiting does not help: fewer than min.insync.replicas replicas are elsewhere. Add or spread replicas, or accept the pause.`,
    );
  }
  return { reasons, topics: [...topics].sort(compareText) };
}

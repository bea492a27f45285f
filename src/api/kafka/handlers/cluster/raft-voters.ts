/**
 * AddRaftVoter and RemoveRaftVoter. A voter's address comes from its registration, and not from the
 * request. The request's directory id must be that of the node's metadata log, or zero.
 */
import type { Requests, ResponseInputs } from "../../../../core/kafka-wire/messages.ts";
import { ZERO_UUID } from "../../../../core/kafka-wire/reader.ts";
import type { QuorumDescription } from "../../../../core/metadata/commands.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import type { BrokerId } from "../../../../core/model/ids.ts";
import { LIMITS } from "../../../../core/model/limits.ts";
import type { RequestContext } from "../../handler.ts";
import { errorFields, settled } from "../common/admin-requests.ts";

const POLL_MS = 100;

export async function addRaftVoter(
  request: Requests["AddRaftVoter"],
  context: RequestContext,
): Promise<ResponseInputs["AddRaftVoter"]> {
  const reply = await settled(add(request, context));
  return errorFields("error" in reply ? reply.error : null);
}

export async function removeRaftVoter(
  request: Requests["RemoveRaftVoter"],
  context: RequestContext,
): Promise<ResponseInputs["RemoveRaftVoter"]> {
  const reply = await settled(remove(request, context));
  return errorFields("error" in reply ? reply.error : null);
}

async function add(request: Requests["AddRaftVoter"], context: RequestContext): Promise<void> {
  const { ackWhenCommitted, clusterId, voterDirectoryId, voterId } = request;
  const { quorum, wanted } = await quorumFor("AddRaftVoter", clusterId, context);
  if (wanted.includes(voterId) && quorum.voters.some(({ id }) => id === voterId)) {
    const message = `node ${voterId} is already one of the voters, ${wanted}`;
    throw new OttlaError("DUPLICATE_VOTER", message, { field: "voter_id" });
  }
  const known = quorum.observers.filter(({ id }) => id === voterId).map((one) => one.directoryId);
  if (voterDirectoryId !== ZERO_UUID && known.length > 0 && !known.includes(voterDirectoryId)) {
    const message = `voter_directory_id is ${voterDirectoryId}; node ${voterId} has ${known.join(" or ")}`;
    throw new OttlaError("INVALID_REQUEST", message, { field: "voter_directory_id" });
  }
  const timeoutMs = Math.min(Math.max(request.timeoutMs, POLL_MS), LIMITS.kafkaAdminWaitMs);
  const isDone = (ids: readonly BrokerId[]): boolean => !ackWhenCommitted || ids.includes(voterId);
  await change(context, {
    from: wanted,
    to: [...new Set([...wanted, voterId])],
    isDone,
    timeoutMs,
  });
}

async function remove(request: Requests["RemoveRaftVoter"], context: RequestContext) {
  const { clusterId, voterDirectoryId, voterId } = request;
  const { quorum, wanted } = await quorumFor("RemoveRaftVoter", clusterId, context);
  const { directoryId = voterDirectoryId } = quorum.voters.find(({ id }) => id === voterId) ?? {};
  if (!wanted.includes(voterId) || ![ZERO_UUID, directoryId].includes(voterDirectoryId)) {
    const voters = quorum.voters.map((each) => `${each.id} with directory ${each.directoryId}`);
    const message = `node ${voterId} with directory ${voterDirectoryId} is not a voter; the voters are ${voters.join(", ")}`;
    throw new OttlaError("VOTER_NOT_FOUND", message, { field: "voter_id" });
  }
  await change(context, {
    from: wanted,
    to: wanted.filter((id) => id !== voterId),
    isDone: (ids) => !ids.includes(voterId),
    timeoutMs: LIMITS.kafkaAdminWaitMs,
  });
}

async function quorumFor(
  request: string,
  clusterId: string | null,
  { broker }: RequestContext,
): Promise<{ readonly quorum: QuorumDescription; readonly wanted: readonly BrokerId[] }> {
  broker.require(request, "alter", "cluster");
  const own = broker.image().clusterId;
  if (clusterId !== null && clusterId !== own) {
    const message = `cluster_id is ${clusterId}; this is cluster ${own}`;
    throw new OttlaError("INCONSISTENT_CLUSTER_ID", message, { field: "cluster_id" });
  }
  const quorum = await broker.describeQuorum();
  return { quorum, wanted: quorum.wantedVoterIds ?? quorum.voters.map(({ id }) => id) };
}

interface Change {
  readonly from: readonly BrokerId[];
  readonly to: readonly BrokerId[];
  readonly isDone: (voterIds: readonly BrokerId[]) => boolean;
  readonly timeoutMs: number;
}

async function change({ broker, ports }: RequestContext, wanted: Change): Promise<void> {
  const { from, isDone, timeoutMs, to } = wanted;
  const untilMs = ports.clock.monotonicMs() + timeoutMs;
  const asked = { voterIds: to, expectedIds: from, validateOnly: false };
  await broker.controller("change-voters", asked, timeoutMs);
  while (!isDone((await broker.describeQuorum()).voters.map(({ id }) => id))) {
    if (ports.clock.monotonicMs() >= untilMs) {
      const message = `the voters are not ${to} after ${timeoutMs} ms; the controller goes on with the change`;
      throw new OttlaError("REQUEST_TIMED_OUT", message);
    }
    await ports.timers.sleep(POLL_MS);
  }
}

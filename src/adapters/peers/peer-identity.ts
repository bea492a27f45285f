/** Which broker a message between brokers claims to come from. */
import type { ControllerRequestName } from "../../core/metadata/commands.ts";
import type { ControllerUp } from "../../core/metadata/session-messages.ts";
import type { BrokerId } from "../../core/model/ids.ts";
import type { RaftStreamMessage } from "../../core/raft/messages.ts";
import type { ReplicationDown, ReplicationUp } from "../../core/replica/messages.ts";
import type { PeerChannel } from "../../ports/peer-network.ts";

/** In these requests `brokerId` is the sender. In others it is the broker that an operator chose. */
const OWN_REQUESTS: ReadonlySet<string> = new Set<ControllerRequestName>([
  "register-broker",
  "alter-partition",
  "commit-remote-logs",
  "rejoin-remote-log",
  "allocate-producer-ids",
  "replicas-failed",
  "assign-directories",
]);

/** Undefined if the message names no sender. Raft checks later messages against the hello. */
export function senderOf(channel: PeerChannel, message: unknown): BrokerId | undefined {
  if (channel === "replication") {
    const replication = message as ReplicationUp | ReplicationDown;
    return replication.type === "hello" ? replication.brokerId : undefined;
  }
  if (channel === "raft") {
    const raft = message as RaftStreamMessage;
    return raft.type === "hello" ? raft.node.id : undefined;
  }
  if (channel !== "controller") return undefined;
  const up = message as ControllerUp;
  if (up.type === "heartbeat") return up.brokerId;
  const isOwn = up.type === "request" && OWN_REQUESTS.has(up.name);
  return isOwn ? (up.body as { readonly brokerId?: BrokerId } | null)?.brokerId : undefined;
}

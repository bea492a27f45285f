/** Names a quorum node by broker and directory, because a wiped broker is a different node. */
import type { RaftNode } from "../../../../src/core/raft/messages.ts";

export function raftName({ id, directoryId }: RaftNode): string {
  return `${id}/${directoryId}`;
}

/**
 * A recovery forks the metadata log: the survivor continues it without the lost voters, which may
 * still hold other entries. Raft is safe only among nodes on the same side of every fork, so each
 * node names its recoveries in its hello.
 */
import type { RaftMessage } from "../../core/raft/messages.ts";

/** Where a peer's log stands. `rival`: each log has been through a recovery that the other has not. */
export type Lineage = "same" | "older" | "newer" | "rival";

export function lineageOf(peer: readonly string[] = [], own: readonly string[] = []): Lineage {
  if (peer.some((id, at) => at < own.length && own[at] !== id)) return "rival";
  if (peer.length === own.length) return "same";
  return peer.length < own.length ? "older" : "newer";
}

/**
 * Across a fork, only the messages pass with which the newer leader replaces the older log by its
 * snapshot. No vote crosses it. A superseded node also ignores its own side, so that the lost voters
 * cannot keep a quorum among themselves.
 */
export function mayStep({ type }: RaftMessage, sender: Lineage, isSuperseded: boolean): boolean {
  switch (sender) {
    case "same":
      return !isSuperseded;
    case "older":
      return (
        type === "observe-request" || type === "append-response" || type === "snapshot-response"
      );
    case "newer":
      return type === "append-request" || type === "snapshot-request";
    case "rival":
      return false;
  }
}

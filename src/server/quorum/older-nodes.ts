/** Recognizes the nodes that keep a cluster from being migrated. */
import { fullStopError } from "../../core/metadata/migration.ts";
import type { OttlaError } from "../../core/model/errors.ts";
import { sortedIds } from "../../core/model/ids.ts";
import type { RaftHello } from "./cluster-formation.ts";

/** For a cluster at a `level` that needs the migration. Undefined if no sender runs an older release. */
export function olderNodesError(
  level: number,
  hellos: readonly RaftHello[],
): OttlaError | undefined {
  const older = hellos.filter(({ lowestLevel }) => lowestLevel === undefined);
  if (older.length === 0) return undefined;
  const ids = sortedIds(older.map(({ node }) => node.id)).join(", ");
  return fullStopError(level, `these nodes still run an older release: ${ids}`);
}

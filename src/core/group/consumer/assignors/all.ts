import type { ServerAssignor } from "../assignor.ts";
import { RANGE_ASSIGNOR } from "./range.ts";
import { UNIFORM_ASSIGNOR } from "./uniform.ts";

const BY_NAME: ReadonlyMap<string, ServerAssignor> = new Map([
  ["uniform", UNIFORM_ASSIGNOR],
  ["range", RANGE_ASSIGNOR],
  ["org.apache.kafka.coordinator.group.assignor.UniformAssignor", UNIFORM_ASSIGNOR],
  ["org.apache.kafka.coordinator.group.assignor.RangeAssignor", RANGE_ASSIGNOR],
]);

/**
 * The assignors that `group.consumer.assignors` names, the default first. Java plug-ins cannot be
 * loaded and are skipped. If none is left, both built-in assignors are offered.
 */
export function serverAssignors(names: readonly string[]): readonly ServerAssignor[] {
  const known = new Set(names.flatMap((name) => BY_NAME.get(name) ?? []));
  return known.size > 0 ? [...known] : [UNIFORM_ASSIGNOR, RANGE_ASSIGNOR];
}

import { needs, useRights } from "../../lib/rights.ts";

/** Why the user cannot change the cluster. Undefined if they can, or until the rights are known. */
export function useWhyNotAlter(): string | undefined {
  const { isKnown, may } = useRights("cluster");
  return isKnown && !may("alter") ? needs("alter", "cluster") : undefined;
}

/** What the user may do. Pages ask first, because the brokers audit every refused request. */
import type { Rights, RightsQuery } from "../../src/api/http/v1/access-contract.ts";
import { printable } from "./format.ts";
import { useApi } from "./resource.ts";

export type Operation = Rights["operations"][number];
export type ResourceType = RightsQuery["resourceType"];

export interface UserRights {
  readonly isKnown: boolean;
  /** False until the rights are known. */
  readonly may: (operation: Operation) => boolean;
}

/** The sentence that names a missing right. */
export function needs(operation: Operation, type: ResourceType, name?: string): string {
  const right = operation.replace(/(?:^|-)(\w)/g, (_, first: string) => first.toUpperCase());
  const resource = name === undefined ? "the cluster" : `${type} ${printable(name)}`;
  return `It needs ${right} on ${resource}. An administrator can add an ACL.`;
}

const REFRESH_MS = 10_000;

/** The last answers, so that a page that opens again does not wait. */
const answers = new Map<string, Rights>();

/** If the question fails, the requests themselves decide. */
export function useRights(resourceType: ResourceType, resourceName = "kafka-cluster"): UserRights {
  const target = `/rights?${new URLSearchParams({ resourceType, resourceName })}`;
  const { value, error } = useApi<Rights>(target, {}, REFRESH_MS);
  if (value !== undefined) answers.set(target, value);
  const operations = answers.get(target)?.operations;
  return {
    isKnown: operations !== undefined || error !== undefined,
    may: (operation) => operations?.includes(operation) ?? error !== undefined,
  };
}

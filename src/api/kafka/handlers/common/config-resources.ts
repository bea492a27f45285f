/** The resources that configuration requests name. */
import type { ConfigResourceType } from "../../../../core/metadata/records.ts";
import { invalidRequest } from "./admin-requests.ts";
import { RESOURCE_TYPES } from "./config-numbers.ts";

/** Throws INVALID_REQUEST. */
export function resourceOf(type: number): ConfigResourceType {
  if (type === RESOURCE_TYPES.topic) return "topic";
  if (type === RESOURCE_TYPES.broker) return "broker";
  if (type === RESOURCE_TYPES.group) return "group";
  throw invalidRequest(
    `resource_type is ${type}; expected ${RESOURCE_TYPES.topic} (topic), ${RESOURCE_TYPES.broker} (broker) or ${RESOURCE_TYPES.group} (group)`,
  );
}

export interface ResourceName {
  readonly resourceType: number;
  readonly resourceName: string;
}

export function idOf({ resourceName, resourceType }: ResourceName): string {
  return `${resourceType} ${resourceName}`;
}

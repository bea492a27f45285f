/** ListConfigResources (KIP-1142). */
import type { Requests, ResponseInputs } from "../../../../core/kafka-wire/messages.ts";
import { configuredGroups } from "../../../../core/metadata/group-configs.ts";
import type { RequestContext } from "../../handler.ts";
import { errorNumber } from "../../wire-errors.ts";
import { RESOURCE_TYPES } from "../common/config-numbers.ts";

/** Version 0 lists only client metrics. */
const ANY_RESOURCE = 1;
const LISTED: readonly number[] = Object.values(RESOURCE_TYPES);

export function listConfigResources(
  { resourceTypes }: Requests["ListConfigResources"],
  { broker, version }: RequestContext,
): ResponseInputs["ListConfigResources"] {
  const refusal = broker.refusal("ListConfigResources", "describe-configs", "cluster");
  if (refusal !== undefined) return { errorCode: errorNumber(refusal), configResources: [] };
  if (version < ANY_RESOURCE) return { errorCode: 0, configResources: [] };
  const types = resourceTypes.length === 0 ? LISTED : [...new Set(resourceTypes)];
  if (types.some((type) => !LISTED.includes(type))) {
    return { errorCode: errorNumber({ code: "UNSUPPORTED_VERSION" }), configResources: [] };
  }
  const { brokers, topicIds } = broker.image();
  const names = (type: number): Iterable<string> => {
    if (type === RESOURCE_TYPES.topic) return topicIds.keys();
    if (type === RESOURCE_TYPES.group) return configuredGroups(broker.image());
    if (type === RESOURCE_TYPES.broker || type === RESOURCE_TYPES.brokerLogger) {
      return [...brokers.keys()].map(String);
    }
    return [];
  };
  return {
    errorCode: 0,
    configResources: types.flatMap((resourceType) =>
      [...names(resourceType)].map((resourceName) => ({ resourceName, resourceType })),
    ),
  };
}

/** DescribeConfigs. */

import type { ConfigType } from "../../../../core/config/definitions.ts";
import type { Requests, ResponseInputs } from "../../../../core/kafka-wire/messages.ts";
import { inTurns } from "../../../../server/concurrency/in-turns.ts";
import type { DescribedConfigEntry } from "../../../../server/operations/admin/admin-api.ts";
import type { RequestContext } from "../../handler.ts";
import { KAFKA_VERSION } from "../../levels.ts";
import type { ErrorFields } from "../common/admin-requests.ts";
import { errorFields, refusalOf, withFewRepeats } from "../common/admin-requests.ts";
import { unknownOrBad } from "../common/cluster-view.ts";
import { CONFIG_SOURCES, CONFIG_TYPES, isShown, RESOURCE_TYPES } from "../common/config-numbers.ts";
import { idOf, resourceOf } from "../common/config-resources.ts";

/** Tools ask for all topics in one request; a thousand take a tenth of a second. */
const DESCRIBED_AT_ONCE_COUNT = 50;

type Described = ResponseInputs["DescribeConfigs"]["results"][number];
/** In this response, Kafka's message for no error is empty instead of null. */
const NO_ERROR: ErrorFields = { errorCode: 0, errorMessage: "" };

/** Tools describe these along with topics and brokers. Ottla has no settings for them. */
const WITHOUT_CONFIGS: ReadonlySet<number> = new Set([
  RESOURCE_TYPES.brokerLogger,
  RESOURCE_TYPES.clientMetrics,
]);

/**
 * Kafka 4.0 removed this broker key, but consoles read it first. They can translate the feature
 * `metadata.version` only if they are newer than its level.
 */
const PROTOCOL_VERSION: DescribedConfigEntry = {
  key: "inter.broker.protocol.version",
  value: KAFKA_VERSION.name,
  isSet: true,
  source: "DEFAULT_CONFIG",
  fallbacks: [],
  readOnly: true,
  type: "string",
  documentation: "The Kafka version whose protocol Ottla serves to clients.",
  hasEffect: false,
};

export async function describeConfigs(
  { resources, includeDocumentation, includeSynonyms }: Requests["DescribeConfigs"],
  { broker, ports }: RequestContext,
): Promise<ResponseInputs["DescribeConfigs"]> {
  const describe = (asked: (typeof resources)[number]): Described => {
    const { resourceType, resourceName, configurationKeys } = asked;
    const identity = { resourceType, resourceName };
    try {
      if (WITHOUT_CONFIGS.has(resourceType) && resourceName !== "") {
        return { ...identity, ...NO_ERROR, configs: [] };
      }
      const resource = resourceOf(resourceType);
      const [described] = broker.describeConfigs([{ resource, name: resourceName }]);
      if (described?.error !== undefined) {
        const { code } = described.error;
        const named = code === "UNKNOWN_TOPIC_OR_PARTITION" ? unknownOrBad(resourceName) : code;
        return { ...identity, ...errorFields({ ...described.error, code: named }), configs: [] };
      }
      // As with null, no keys means all of them.
      const wanted = configurationKeys?.length ? new Set(configurationKeys) : undefined;
      const allBrokers = resource === "broker" && resourceName === "";
      const all = [
        ...(described?.entries ?? []),
        ...(resource === "broker" ? [PROTOCOL_VERSION] : []),
      ];
      const entries = all.filter(isShown).filter(
        ({ key, source }) =>
          (wanted === undefined || wanted.has(key)) &&
          // The cluster-wide resource has only the dynamic defaults.
          (!allBrokers || source === "DYNAMIC_DEFAULT_BROKER_CONFIG"),
      );
      const configs = entries.map((entry) => {
        const config = configOf(entry, includeSynonyms, includeDocumentation);
        // Some clients fail on a tagged field that they do not know.
        return broker.isMirror ? { origin: entry.origin, ...config } : config;
      });
      return { ...identity, ...NO_ERROR, configs };
    } catch (thrown) {
      return { ...identity, ...errorFields(refusalOf(thrown)), configs: [] };
    }
  };
  const asked = withFewRepeats(resources, idOf);
  const results = await inTurns(
    ports,
    asked,
    async (piece) => piece.map(describe),
    DESCRIBED_AT_ONCE_COUNT,
  );
  return { results };
}

function configOf(
  entry: DescribedConfigEntry,
  includeSynonyms: boolean,
  includeDocumentation: boolean,
): Described["configs"][number] {
  const type = entry.type as ConfigType;
  const isSensitive = type === "password";
  return {
    name: entry.key,
    value: isSensitive || !entry.isSet ? null : entry.value,
    readOnly: entry.readOnly,
    configSource: CONFIG_SOURCES[entry.source],
    isSensitive,
    synonyms: includeSynonyms
      ? entry.fallbacks.map(({ key, value, source }) => ({
          name: key,
          value,
          source: CONFIG_SOURCES[source],
        }))
      : [],
    configType: CONFIG_TYPES[type],
    documentation: includeDocumentation ? entry.documentation : null,
  };
}

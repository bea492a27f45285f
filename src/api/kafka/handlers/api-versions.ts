/** ApiVersions: the supported APIs and their versions. */
import { APIS, advertisedRange } from "../../../core/kafka-wire/api-keys.ts";
import type { Requests, ResponseInputs } from "../../../core/kafka-wire/messages.ts";
import type { ErrorCode } from "../../../core/model/errors.ts";
import { NONE } from "../../../core/model/ids.ts";
import type { Handler, RequestContext } from "../handler.ts";
import { shownFeatures } from "../levels.ts";
import { errorNumber } from "../wire-errors.ts";

const SOFTWARE_NAME = /^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$/;
/** KIP-511 came with version 3. */
const NAMES_SOFTWARE = 3;
/** Earlier clients fail on a supported feature whose lowest level is 0 (KAFKA-17011). */
const ALLOWS_LEVEL_ZERO = 4;

/** The response to an unsupported version of ApiVersions (KIP-511). */
export function apiVersionsRefusal(): ResponseInputs["ApiVersions"] {
  const { lowest, highest } = advertisedRange("ApiVersions");
  const apiKey = { apiKey: APIS.ApiVersions.key, minVersion: lowest, maxVersion: highest };
  return { errorCode: errorNumber("UNSUPPORTED_VERSION"), apiKeys: [apiKey] };
}

export const apiVersions: Handler<"ApiVersions"> = (request, context) => {
  const { clientSoftwareName: name, clientSoftwareVersion: version } = request;
  if (context.version >= NAMES_SOFTWARE) {
    if (!SOFTWARE_NAME.test(name) || !SOFTWARE_NAME.test(version)) {
      return { errorCode: errorNumber("INVALID_REQUEST"), apiKeys: [] };
    }
    context.connection.clientSoftware = `${name} ${version}`;
  }
  const refusal = destinationRefusal(request, context);
  if (refusal !== undefined) return { errorCode: errorNumber(refusal), apiKeys: [] };
  const { metadataVersion } = context.broker.image();
  const apiKeys = context.server.served.map((api) => {
    const { lowest, highest } = advertisedRange(api);
    return { apiKey: APIS[api].key, minVersion: lowest, maxVersion: highest };
  });
  return { errorCode: 0, apiKeys, ...featureFields(metadataVersion, context.version) };
};

/** A client with stale metadata can reach another broker, or another cluster, at an address (KIP-1242). */
function destinationRefusal(
  { clusterId, nodeId }: Requests["ApiVersions"],
  { broker }: RequestContext,
): ErrorCode | undefined {
  if (clusterId === null && nodeId === NONE) return undefined;
  if (clusterId === null || nodeId === NONE) return "INVALID_REQUEST";
  const isThisBroker = clusterId === broker.image().clusterId && nodeId === broker.brokerId;
  return isThisBroker ? undefined : "REBOOTSTRAP_REQUIRED";
}

function featureFields(
  metadataVersion: number,
  version: number,
): Omit<ResponseInputs["ApiVersions"], "errorCode" | "apiKeys"> {
  const features = shownFeatures(metadataVersion);
  if (features.length === 0) return {};
  const supported = features.map(({ name, supported: [minVersion, maxVersion] }) => ({
    name,
    minVersion,
    maxVersion,
  }));
  return {
    supportedFeatures: supported.filter(
      ({ minVersion }) => minVersion > 0 || version >= ALLOWS_LEVEL_ZERO,
    ),
    // Java's clients take the features with the highest epoch, so it must rise with each change.
    finalizedFeaturesEpoch: metadataVersion,
    finalizedFeatures: features.map(({ level, name }) => ({
      name,
      minVersionLevel: level,
      maxVersionLevel: level,
    })),
  };
}

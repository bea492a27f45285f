/** ApiVersions: the supported APIs and their versions. */
import { APIS, advertisedRange } from "../../../kafka-wire/api-keys.ts";
import type { ResponseInputs } from "../../../kafka-wire/messages.ts";
import { TRANSACTIONS_METADATA_VERSION } from "../../../model/metadata-version.ts";
import type { Handler } from "../handler.ts";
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
  const apiKeys = context.server.served.map((api) => {
    const { lowest, highest } = advertisedRange(api);
    return { apiKey: APIS[api].key, minVersion: lowest, maxVersion: highest };
  });
  const { metadataVersion } = context.broker.image();
  return { errorCode: 0, apiKeys, ...featuresAt(metadataVersion, context.version) };
};

/**
 * With transaction.version 2, clients that read features take the flow of KIP-890. metadata.version
 * is not reported, because Ottla's levels are not Kafka's.
 */
function featuresAt(
  metadataVersion: number,
  version: number,
): Omit<ResponseInputs["ApiVersions"], "errorCode" | "apiKeys"> {
  if (metadataVersion < TRANSACTIONS_METADATA_VERSION) return {};
  const name = "transaction.version";
  return {
    supportedFeatures: version < ALLOWS_LEVEL_ZERO ? [] : [{ name, minVersion: 0, maxVersion: 2 }],
    // Java's clients take the features with the highest epoch, so it must rise with each change.
    finalizedFeaturesEpoch: metadataVersion,
    finalizedFeatures: [{ name, minVersionLevel: 2, maxVersionLevel: 2 }],
  };
}

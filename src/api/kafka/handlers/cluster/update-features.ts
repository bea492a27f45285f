/** UpdateFeatures (KIP-584). The only feature is `metadata.version`, with Ottla's own levels. */
import type { Requests, ResponseInputs } from "../../../../core/kafka-wire/messages.ts";
import type { RequestContext } from "../../handler.ts";
import { FEATURES, featuresAt } from "../../levels.ts";
import { errorFields, settled, waitOf } from "../common/admin-requests.ts";

export async function updateFeatures(
  { featureUpdates, timeoutMs, validateOnly }: Requests["UpdateFeatures"],
  { broker }: RequestContext,
): Promise<ResponseInputs["UpdateFeatures"]> {
  const refusal = broker.refusal("UpdateFeatures", "alter", "cluster");
  if (refusal !== undefined) return { ...errorFields(refusal), results: [] };
  // Setup scripts for Kafka turn features on. Asking for a feature's present level changes nothing.
  const present = featuresAt(broker.image().metadataVersion);
  const changes = featureUpdates.filter(
    (one) =>
      !present.some(({ level, name }) => name === one.feature && level === one.maxVersionLevel),
  );
  const features = new Set(featureUpdates.map(({ feature }) => feature));
  const done = {
    ...errorFields(null),
    results: [...features].map((feature) => ({ feature, ...errorFields(null) })),
  };
  const unknown = changes.find(({ feature }) => feature !== "metadata.version");
  const fixed = FEATURES.findLast(({ name }) => name === unknown?.feature);
  if (fixed !== undefined) {
    const { level, name, since } = fixed;
    return refused(`${name} cannot be set: it is ${level} from metadata.version ${since} on`);
  }
  if (unknown !== undefined) {
    const name = JSON.stringify(unknown.feature.slice(0, 100));
    return refused(`the feature ${name} is unknown; the only feature is metadata.version`);
  }
  // As in Kafka, the last update of a feature wins.
  const update = changes.at(-1);
  if (update === undefined) return done;
  const request = { metadataVersion: update.maxVersionLevel, validateOnly };
  const reply = await settled(broker.upgradeCluster(request, waitOf(timeoutMs)));
  if (!("error" in reply)) return done;
  if (reply.error.code === "FEATURE_UPDATE_FAILED") return refused(reply.error.message);
  return { ...errorFields(reply.error), results: [] };
}

/** Kafka refuses the whole request, and has no results for single features then. */
function refused(message: string): ResponseInputs["UpdateFeatures"] {
  return { ...errorFields({ code: "INVALID_UPDATE_VERSION", message }), results: [] };
}

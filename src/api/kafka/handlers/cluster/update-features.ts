/** UpdateFeatures (KIP-584). The only feature that can change is Ottla's own level. */
import type { Requests, ResponseInputs } from "../../../../core/kafka-wire/messages.ts";
import type { RequestContext } from "../../handler.ts";
import {
  FEATURES,
  KAFKA_LEVEL_FEATURE,
  KAFKA_VERSION,
  OTTLA_LEVEL_FEATURE,
  shownFeatures,
} from "../../levels.ts";
import { errorFields, settled, waitOf } from "../common/admin-requests.ts";

export async function updateFeatures(
  { featureUpdates, timeoutMs, validateOnly }: Requests["UpdateFeatures"],
  { broker }: RequestContext,
): Promise<ResponseInputs["UpdateFeatures"]> {
  const refusal = broker.refusal("UpdateFeatures", "alter", "cluster");
  if (refusal !== undefined) return { ...errorFields(refusal), results: [] };
  // Setup scripts for Kafka turn features on. Asking for a feature's present level changes nothing.
  const present = shownFeatures(broker.image().metadataVersion);
  const changes = featureUpdates.filter(
    (one) =>
      !present.some(({ level, name }) => name === one.feature && level === one.maxVersionLevel),
  );
  const features = new Set(featureUpdates.map(({ feature }) => feature));
  const done = {
    ...errorFields(null),
    results: [...features].map((feature) => ({ feature, ...errorFields(null) })),
  };
  const unknown = changes.find(({ feature }) => feature !== OTTLA_LEVEL_FEATURE);
  if (unknown?.feature === KAFKA_LEVEL_FEATURE) {
    const { level, name } = KAFKA_VERSION;
    return refused(
      `${KAFKA_LEVEL_FEATURE} cannot be set: it is ${level} (${name}), the Kafka version whose protocol Ottla serves; Ottla's own level is ${OTTLA_LEVEL_FEATURE}`,
    );
  }
  const fixed = FEATURES.find(({ name }) => name === unknown?.feature);
  if (fixed !== undefined) {
    return refused(`${fixed.name} cannot be set: it is always ${fixed.level}`);
  }
  if (unknown !== undefined) {
    const name = JSON.stringify(unknown.feature.slice(0, 100));
    return refused(`the feature ${name} is unknown; only ${OTTLA_LEVEL_FEATURE} can be set`);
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

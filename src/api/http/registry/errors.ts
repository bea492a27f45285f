/** Errors in the form of Confluent's Schema Registry. Clients need this form for every error. */
import type { OttlaError } from "../../../core/model/errors.ts";
import { RegistryError } from "../../../core/registry/errors.ts";
import { errorBody, type Refusal, statusOf } from "../errors.ts";

export const REGISTRY_TYPE = "application/vnd.schemaregistry.v1+json";

export function registryRefusal(error: OttlaError): Refusal {
  const code = error instanceof RegistryError ? error.registryCode : statusOf(error);
  const body = { error_code: code, message: errorBody(error).error.message };
  return { status: Number(String(code).slice(0, 3)), mediaType: REGISTRY_TYPE, body };
}

/** Errors in the form of Confluent's REST Proxy. The status is the first three digits of the code. */
import { OttlaError } from "../../../core/model/errors.ts";
import { errorBody, HttpError, type Refusal, statusOf } from "../errors.ts";

export const V2_TYPE = "application/vnd.kafka.v2+json";

export const REST_CODES = {
  offsetOutOfRange: 40002,
  topicNotFound: 40401,
  partitionNotFound: 40402,
  wrongFormat: 40601,
  invalidBody: 422,
  kafkaError: 50002,
  retriableKafkaError: 50003,
} as const;

export class RestError extends OttlaError {
  readonly restCode: number;

  constructor(restCode: number, message: string) {
    super("INVALID_REQUEST", message);
    this.restCode = restCode;
  }
}

export function restRefusal(error: OttlaError): Refusal {
  const code = restCodeOf(error);
  const body = { error_code: code, message: errorBody(error).error.message };
  return { status: Number(String(code).slice(0, 3)), mediaType: V2_TYPE, body };
}

export function kafkaErrorCode({ retriable }: OttlaError): number {
  return retriable ? REST_CODES.retriableKafkaError : REST_CODES.kafkaError;
}

function restCodeOf(error: OttlaError): number {
  if (error instanceof RestError) return error.restCode;
  if (error instanceof HttpError) return error.status;
  if (error.code === "UNKNOWN_TOPIC_OR_PARTITION") {
    return error.field === "partition" ? REST_CODES.partitionNotFound : REST_CODES.topicNotFound;
  }
  if (error.code === "OFFSET_OUT_OF_RANGE") return REST_CODES.offsetOutOfRange;
  const status = statusOf(error);
  return status < 500 ? status : kafkaErrorCode(error);
}

/** Says why a request to S3 failed, and whether to try it again. S3's code counts before the status. */
import type { HttpResponse } from "./exchange.ts";
import { textOf } from "./xml.ts";

export interface Failure {
  /** `expired`: try again with fresh credentials. `config`: an operator has to act. */
  readonly kind: "transient" | "throttled" | "expired" | "config";
  readonly reason: string;
  readonly retryAfterMs?: number;
  /** The server's certificate was refused. */
  readonly isUntrusted?: boolean;
}

/** These can come with a status below 500. The last three mean that the body was damaged or cut on its way. */
const TRANSIENT_CODES = [
  ...["InternalError", "ServiceUnavailable", "RequestTimeout", "OperationAborted"],
  ...["BadDigest", "IncompleteBody", "ClientDisconnect"],
];
const THROTTLED_CODES = ["SlowDown", "ThrottlingException", "KMS.ThrottlingException"];
const EXPIRED_CODES = ["ExpiredToken", "TokenRefreshRequired"];
const NOT_S3 = "check that endpoint is the address of an S3 API";
const ADVICE: Readonly<Record<string, string>> = {
  AccessDenied:
    "check the credentials; they need s3:GetObject, s3:PutObject, s3:DeleteObject and s3:ListBucket",
  InvalidAccessKeyId: "the access key id is wrong",
  InvalidObjectState: "a lifecycle rule has archived the object; restore it in S3",
  InvalidToken: "the session token is wrong",
  NoSuchBucket: "create the bucket, or correct its name",
  RequestTimeTooSkewed: "correct this machine's clock",
  SignatureDoesNotMatch: "the secret access key is wrong",
};
const REGION_CODES = [
  "AuthorizationHeaderMalformed",
  "IllegalLocationConstraintException",
  "PermanentRedirect",
];
const TEXT_CHARACTERS = 200;

export function errorCodeOf({ body }: HttpResponse): string | undefined {
  return textOf(body.toString(), "Code");
}

export function failureOfResponse(response: HttpResponse): Failure {
  const { status, headers } = response;
  const xml = response.body.toString();
  const code = errorCodeOf(response) ?? "";
  // Only these fields are shown: the others can repeat the signed request, with its session token.
  const message = textOf(xml, "Message");
  const id = headers["x-amz-request-id"];
  const said = [`HTTP ${status}`, code, message && `"${message}"`, id && `(request ${id})`]
    .filter((part) => part !== undefined && part !== "")
    .map((part) => short(part as string))
    .join(" ");
  if (THROTTLED_CODES.includes(code) || status === 429 || status === 503) {
    const retryAfterMs = 1_000 * Number(headers["retry-after"]) || 0;
    return { kind: "throttled", reason: said, retryAfterMs };
  }
  if (EXPIRED_CODES.includes(code))
    return { kind: "expired", reason: `${said}: renew the credentials` };
  // S3 answers 307 for a new bucket, until its name has reached all DNS servers.
  const isPassing =
    (status >= 500 && status !== 501) || status === 408 || code === "TemporaryRedirect";
  if (isPassing || TRANSIENT_CODES.includes(code)) return { kind: "transient", reason: said };
  if (status === 407) {
    return { kind: "config", reason: `${said}: check the user and password in the proxy's URL` };
  }
  if (code.startsWith("KMS.") || message?.includes("kms:")) {
    const advice = "check kmsKeyId; the credentials need kms:GenerateDataKey and kms:Decrypt";
    return { kind: "config", reason: `${said}: ${advice}` };
  }
  const region = textOf(xml, "Region") ?? headers["x-amz-bucket-region"];
  const advice = REGION_CODES.includes(code)
    ? `set region to ${region === undefined ? "the bucket's region" : short(String(region))}`
    : code === ""
      ? NOT_S3
      : ADVICE[code];
  return { kind: "config", reason: advice === undefined ? said : `${said}: ${advice}` };
}

/** A successful status, with a response that S3 would not send. */
export function notS3(what: string): Failure {
  return { kind: "config", reason: `the response ${what}: ${NOT_S3}` };
}

export function failureOfConnection(thrown: unknown): Failure {
  const { code = "", message } = thrown as NodeJS.ErrnoException;
  // An AggregateError, from trying each address of a host, has no message.
  const reason = short(message || code);
  if (/CERT|SELF_SIGNED|UNABLE_TO_VERIFY/.test(code)) {
    const advice = "for a private CA, add ca=FILE to the URL, or set NODE_EXTRA_CA_CERTS";
    return {
      kind: "config",
      isUntrusted: true,
      reason: `the store's certificate is not accepted (${reason}); ${advice}`,
    };
  }
  if (code === "EPROTO" || code.startsWith("ERR_SSL_")) {
    return { kind: "config", reason: "the TLS handshake failed: does endpoint need http://?" };
  }
  if (code.startsWith("HPE_")) return notS3("is not HTTP");
  const isUnreached = code === "ENOTFOUND" || code === "ECONNREFUSED";
  const advice = isUnreached ? ": the store is down, or endpoint or region is wrong" : "";
  return { kind: "transient", reason: reason + advice };
}

function short(text: string): string {
  return text.replace(/\s+/g, " ").slice(0, TEXT_CHARACTERS);
}

/** Parses the URL of an object store. No error repeats the URL, because a wrong one may hold a secret. */
import { OttlaError } from "../../model/errors.ts";
import { quoteValue } from "../secrets.ts";

export const STORE_URL = "remote.log.storage.url";

const ENCRYPTIONS = ["AES256", "aws:kms", "aws:kms:dsse"] as const;
const ROLE_SOURCES = ["web-identity", "container", "instance"] as const;
export type RoleSource = (typeof ROLE_SOURCES)[number];

export interface DirectoryLocation {
  readonly kind: "directory";
  readonly url: string;
}

export interface S3Location {
  readonly kind: "s3";
  readonly url: string;
  readonly bucket: string;
  /** "" or ends with "/". */
  readonly prefix: string;
  /** Scheme, host and port. */
  readonly endpoint: string;
  readonly region: string;
  /** Whether the bucket is named in the path or in the host name. */
  readonly addressing: "path" | "virtual";
  /** `static`: the standard environment variables, else the shared credentials file. */
  readonly credentials: "static" | RoleSource;
  /** The PEM file of the authorities that replace Node's own for this store. */
  readonly caFile: string | undefined;
  /** Server-side encryption. Undefined leaves it to the bucket's default. */
  readonly sse: (typeof ENCRYPTIONS)[number] | undefined;
  readonly kmsKeyId: string | undefined;
}

export type StoreLocation = DirectoryLocation | S3Location;

type Refuse = (problem: string, expected: string) => never;

const FORMS = "s3://BUCKET/PREFIX?region=NAME&endpoint=URL or file:///DIRECTORY";
const PARAMETERS = ["endpoint", "region", "addressing", "credentials", "ca", "sse", "kmsKeyId"];
const KEYS_ELSEWHERE = "the keys in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY instead";
/** S3 limits a key to 1,024 bytes, and Ottla's keys follow the prefix. */
const PREFIX_CHARACTERS = 512;

/** Throws INVALID_CONFIG for `field`. */
export function parseStoreUrl(text: string, field: string = STORE_URL): StoreLocation {
  const refuse: Refuse = (problem, expected) => {
    throw new OttlaError("INVALID_CONFIG", `${field} ${problem}; expected ${expected}`, { field });
  };
  const trimmed = text.trim();
  if (/^\w+:\/\/[^/?]*:[^?]*@|^\w+:\/\/[^/?]*@/.test(trimmed)) {
    refuse("holds credentials", KEYS_ELSEWHERE);
  }
  if (!URL.canParse(trimmed)) refuse("is not a URL", FORMS);
  const url = new URL(trimmed);
  if (url.hash !== "") refuse("has a fragment after #", FORMS);
  if (url.protocol === "s3:") return s3Location(url, refuse);
  if (url.protocol !== "file:") refuse(`has the scheme ${quoteValue(url.protocol)}`, FORMS);
  if (!/^file:\/\/\/[^/]/i.test(trimmed) || url.search !== "" || /%(2f|00)/i.test(url.pathname)) {
    refuse("names no directory", "file:///DIRECTORY, with three slashes and an absolute path");
  }
  return { kind: "directory", url: url.href.replace(/\/+$/, "") };
}

function s3Location(url: URL, refuse: Refuse): S3Location {
  const bucket = url.host;
  if (!/^[a-z0-9][a-z0-9._-]{1,61}[a-z0-9]$/.test(bucket)) {
    refuse(
      `has the bucket ${quoteValue(bucket)}`,
      "3 to 63 lower-case letters, digits, dots and hyphens; a server's address goes into ?endpoint=URL",
    );
  }
  const path = url.pathname.replace(/^\/|\/$/g, "");
  if (!/^([\w.=+@-]+(\/[\w.=+@-]+)*)?$/.test(path) || path.length > PREFIX_CHARACTERS) {
    refuse(
      `has the prefix ${quoteValue(path)}`,
      `at most ${PREFIX_CHARACTERS} letters, digits and _ . = + @ -, with single slashes between names`,
    );
  }
  const parameters = url.searchParams;
  for (const name of parameters.keys()) {
    if (!PARAMETERS.includes(name)) {
      const isSecret = /key|secret|token|password/i.test(name) && !/kms/i.test(name);
      refuse(
        `has the parameter ${quoteValue(name)}`,
        isSecret ? KEYS_ELSEWHERE : oneOf(PARAMETERS),
      );
    }
    if (parameters.getAll(name).length > 1) refuse(`repeats ${name}`, "each parameter once");
  }
  const choice = <Value extends string>(name: string, values: readonly Value[]) => {
    const given = parameters.get(name);
    if (given === null) return undefined;
    return values.find((value) => value === given) ?? refuse(`has a wrong ${name}`, oneOf(values));
  };
  const given = parameters.get("endpoint");
  const region = parameters.get("region") ?? (given === null ? "" : "us-east-1");
  if (!/^[\w-]{1,64}$/.test(region)) {
    refuse(
      region === "" ? "has no region" : `has the region ${quoteValue(region)}`,
      "?region=NAME, such as eu-west-1, or ?endpoint=URL for a store other than Amazon's",
    );
  }
  const endpoint = endpointOf(given ?? amazonEndpoint("s3", region), refuse);
  // Amazon's certificate does not cover a host name with a dot in its bucket.
  const usual = given === null && !bucket.includes(".") ? "virtual" : "path";
  const addressing = choice("addressing", ["path", "virtual"]) ?? usual;
  if (addressing === "virtual" && /^[\d.]+$|^\[/.test(endpoint.hostname)) {
    refuse("has addressing=virtual and an IP address", "a host name in endpoint");
  }
  const caFile = parameters.get("ca") ?? undefined;
  if (caFile === "") refuse("has an empty ca", "the path of a file of PEM certificates");
  if (caFile !== undefined && endpoint.protocol === "http:") {
    refuse("has ca and an endpoint without TLS", "https:// in endpoint");
  }
  const kmsKeyId = parameters.get("kmsKeyId") ?? undefined;
  const sse = choice("sse", ENCRYPTIONS) ?? (kmsKeyId === undefined ? undefined : "aws:kms");
  if (kmsKeyId !== undefined && !/^[!-~]{1,2048}$/.test(kmsKeyId)) {
    refuse(`has the kmsKeyId ${quoteValue(kmsKeyId)}`, "the id, ARN or alias of a KMS key");
  }
  if (kmsKeyId !== undefined && sse === "AES256") {
    refuse("has kmsKeyId and sse=AES256", "sse=aws:kms or sse=aws:kms:dsse with a KMS key");
  }
  return {
    kind: "s3",
    url: url.href,
    bucket,
    prefix: path === "" ? "" : `${path}/`,
    endpoint: endpoint.origin,
    region,
    addressing,
    credentials: choice("credentials", ["static", ...ROLE_SOURCES]) ?? "static",
    caFile,
    sse,
    kmsKeyId,
  };
}

export function amazonEndpoint(service: "s3" | "sts", region: string): string {
  const ending = region.startsWith("cn-") ? "com.cn" : region.startsWith("eusc-") ? "eu" : "com";
  return `https://${service}.${region}.amazonaws.${ending}`;
}

function endpointOf(text: string, refuse: Refuse): URL {
  if (text.includes("@")) refuse("holds credentials", KEYS_ELSEWHERE);
  if (!/^https?:\/\/[^/?#]+\/?$/.test(text) || !URL.canParse(text)) {
    refuse(`has the endpoint ${quoteValue(text)}`, "https://HOST[:PORT] or http://HOST[:PORT]");
  }
  return new URL(text);
}

function oneOf(values: readonly string[]): string {
  return `one of ${values.join(", ")}`;
}

/** The TLS settings of one listener. They hold secrets, so they are never logged. */
import { OttlaError } from "../../model/errors.ts";
import type { Listener } from "../broker-config.ts";
import { refuse } from "../refuse.ts";
import { ListenerValues, type SecuritySources } from "./listener-values.ts";
import { type PrincipalRule, parsePrincipalRules } from "./principal-rules.ts";

/** Content that is in a file or in the setting itself. `key` names the setting in errors. */
export type Source =
  { readonly key: string; readonly file: string } | { readonly key: string; readonly text: string };

/** PEM, PKCS12 or JKS: the content decides. */
export interface StoreSettings {
  readonly sources: readonly Source[];
  readonly password: Source | undefined;
}

export type TlsVersion = "TLSv1.2" | "TLSv1.3";

export interface TlsSettings {
  /** The private key and the certificate chain. */
  readonly keyStore: StoreSettings;
  /** Default: the password of the key store. */
  readonly keyPassword: Source | undefined;
  /** Without sources, no certificate is trusted. */
  readonly trustStore: StoreSettings;
  readonly clientAuth: "none" | "requested" | "required";
  readonly minVersion: TlsVersion;
  readonly maxVersion: TlsVersion;
  /** Standard or OpenSSL names. Empty for Node's defaults. */
  readonly cipherSuites: readonly string[];
  /** Whether a broker that connects to another one checks its host name. */
  readonly verifiesHostName: boolean;
  readonly principalRules: readonly PrincipalRule[];
  readonly reloadIntervalMs: number;
  readonly handshakeTimeoutMs: number;
  readonly pendingHandshakesCount: number;
}

/** Old configurations list others too. Those are never offered. */
export const TLS_VERSIONS: readonly TlsVersion[] = ["TLSv1.2", "TLSv1.3"];

/** Undefined for a listener without TLS. A client needs no key store. Throws INVALID_CONFIG. */
export function tlsSettingsOf(
  { properties }: Pick<SecuritySources, "properties">,
  listener: Pick<Listener, "name" | "tls" | "login"> & Partial<Pick<Listener, "protocol">>,
  side: "broker" | "client" = "broker",
): TlsSettings | undefined {
  if (listener.tls !== true) return undefined;
  const values = new ListenerValues(properties, listener);
  const keyStore = storeOf(values, "ssl.keystore.password", [
    ["ssl.keystore.location"],
    ["ssl.certificate.location", "ssl.key.location"],
    ["ssl.keystore.certificate.chain", "ssl.keystore.key"],
  ]);
  if (keyStore.sources.length === 0 && side === "broker") {
    const allowed = `a key store, or ssl.certificate.location and ssl.key.location, because listener ${listener.name} uses TLS; ottla security init creates them`;
    refuse("ssl.keystore.location", undefined, allowed);
  }
  const trustStore = storeOf(values, "ssl.truststore.password", [
    ["ssl.truststore.location"],
    ["ssl.ca.location"],
    ["ssl.truststore.certificates"],
  ]);
  const clientAuth = clientAuthOf(values, listener);
  if (clientAuth !== "none" && trustStore.sources.length === 0) {
    const allowed = `a trust store, or ssl.ca.location, because listener ${listener.name} checks the certificates of those who connect`;
    refuse("ssl.truststore.location", undefined, allowed);
  }
  const rulesKey = "ssl.principal.mapping.rules";
  return {
    keyStore,
    keyPassword: passwordOf(values, "ssl.key.password"),
    trustStore,
    clientAuth,
    ...versionsOf(values),
    cipherSuites: values.list("ssl.cipher.suites"),
    verifiesHostName: values.text("ssl.endpoint.identification.algorithm") !== undefined,
    principalRules: parsePrincipalRules(values.key(rulesKey), values.text(rulesKey) ?? ""),
    reloadIntervalMs: values.number("ssl.reload.interval.ms"),
    handshakeTimeoutMs: values.number("ssl.handshake.timeout.ms"),
    pendingHandshakesCount: values.number("ssl.max.pending.handshakes"),
  };
}

/** As in Kafka, only its own `ssl.client.auth` applies to a listener with logins. */
function clientAuthOf(
  values: ListenerValues,
  { login, protocol }: Partial<Listener>,
): TlsSettings["clientAuth"] {
  const key = "ssl.client.auth";
  if (protocol === "INTERNAL") return "required";
  if (login === true && values.ownKey(key) === undefined) return "none";
  return (values.text(key) ?? "none") as TlsSettings["clientAuth"];
}

/** Each form is a set of keys that belong together. A listener's own form replaces the broker's. */
function storeOf(
  values: ListenerValues,
  passwordKey: string,
  forms: readonly (readonly string[])[],
): StoreSettings {
  const isSet = (key: string): boolean => values.text(key) !== undefined;
  const given = forms.filter((keys) => keys.some(isSet));
  const own = given.filter((keys) => keys.some((key) => values.ownKey(key) !== undefined));
  const [form = [], other] = own.length > 0 ? own : given;
  const nameOf = (keys: readonly string[]): string => values.key(keys.find(isSet) ?? "");
  if (other !== undefined) refuseBoth(nameOf(form), nameOf(other));
  const sources = form.map((key): Source => {
    const value = values.text(key);
    if (value === undefined) refuse(key, undefined, `a value, because ${nameOf(form)} is set`);
    return key.endsWith(".location")
      ? { key: values.key(key), file: value }
      : { key: values.key(key), text: value };
  });
  return { sources, password: passwordOf(values, passwordKey) };
}

function passwordOf(values: ListenerValues, key: string): Source | undefined {
  const fileKey = `${key}.file`;
  const [text, file] = [values.text(key), values.text(fileKey)];
  const inline = text === undefined ? undefined : { key: values.key(key), text };
  const inFile = file === undefined ? undefined : { key: values.key(fileKey), file };
  if (inline === undefined || inFile === undefined) return inline ?? inFile;
  const isOwn = inline.key !== key;
  if (isOwn === (inFile.key !== fileKey)) refuseBoth(inline.key, inFile.key);
  return isOwn ? inline : inFile;
}

function refuseBoth(field: string, other: string): never {
  const message = `${field} and ${other} are both set; give one of them`;
  throw new OttlaError("INVALID_CONFIG", message, { field });
}

function versionsOf(values: ListenerValues): Pick<TlsSettings, "minVersion" | "maxVersion"> {
  const key = "ssl.enabled.protocols";
  const listed = values.list(key);
  const usable = TLS_VERSIONS.filter((version) => listed.length === 0 || listed.includes(version));
  const [minVersion, maxVersion = minVersion] = usable;
  if (!minVersion || !maxVersion) {
    refuse(values.key(key), values.text(key), `a list of ${TLS_VERSIONS.join(", ")}`);
  }
  return { minVersion, maxVersion };
}

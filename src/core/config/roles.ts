/** `process.roles`, and what Kafka's layout with separate controllers leaves out of a broker's file. */
import type { BrokerConfig, Listener } from "./broker-config.ts";
import { splitList } from "./definitions.ts";

type Properties = BrokerConfig["properties"];

export function hasOnlyRole(properties: Properties, role: "broker" | "controller"): boolean {
  const roles = splitList(properties.get("process.roles") ?? "");
  return roles.length > 0 && roles.every((each) => each === role);
}

/**
 * A broker without the controller role has no controller listener in Kafka, but needs one here to
 * replicate. It gets one on a free port, at the hosts of Kafka's inter-broker listener.
 */
export function withControllerListener(
  properties: Properties,
  { listenersText, name }: { readonly listenersText: string; readonly name: string | undefined },
): { readonly text: string; readonly hostOf?: string } {
  if (name === undefined || !hasOnlyRole(properties, "broker")) return { text: listenersText };
  const entries = splitList(listenersText);
  const named = (wanted: string): string | undefined =>
    entries.find((entry) => entry.toUpperCase().startsWith(`${wanted.toUpperCase()}://`));
  const hostOf = (
    properties.get("inter.broker.listener.name") ??
    properties.get("security.inter.broker.protocol") ??
    "PLAINTEXT"
  ).toUpperCase();
  const model = named(hostOf);
  if (model === undefined || named(name) !== undefined) return { text: listenersText };
  const host = model.slice(`${hostOf}://`.length).replace(/:\d+$/, "");
  return { text: `${listenersText},${name}://${host}:0`, hostOf };
}

/** Advertises the added controller listener under the advertised host of the listener `hostOf`. */
export function advertisedBeside(
  advertised: readonly Listener[],
  added: Listener,
  hostOf: string,
): readonly Listener[] {
  const { host } = advertised.find(({ name }) => name === hostOf) ?? added;
  return [...advertised, { ...added, host }];
}

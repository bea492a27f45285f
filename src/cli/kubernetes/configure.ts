/** The init container: writes the settings that differ between the pods of a StatefulSet. */
import { writeFile } from "node:fs/promises";
import { formatProperties } from "../../main/local-cluster.ts";
import { type KubernetesApi, KubernetesError, type Log } from "./api.ts";
import { waitFor } from "./wait.ts";

export interface ConfigureSpec {
  readonly file: string;
  readonly pod: string;
  readonly node: string;
  /** The `node.id` of the pod with ordinal 0. */
  readonly firstId: number;
  /** The node label that holds the rack. If empty, the rack is the node's name. */
  readonly rackLabel: string;
  /** The advertised listeners inside the cluster. */
  readonly advertised: readonly string[];
  readonly external?: {
    readonly type: "NodePort" | "LoadBalancer" | "PortForward";
    /** `{ordinal}` stands for the pod's ordinal. If empty, the node or the load balancer gives it. */
    readonly host: string;
    /** By listener name. Except behind a load balancer, each pod adds its ordinal. */
    readonly ports: Readonly<Record<string, number>>;
  };
}

interface Node {
  readonly metadata: { readonly labels?: Readonly<Record<string, string>> };
  readonly status: { readonly addresses: readonly { type: string; address: string }[] };
}

interface Service {
  readonly status: { readonly loadBalancer: { ingress?: { hostname?: string; ip?: string }[] } };
}

const LOAD_BALANCER_MS = 600_000;

export async function configure(api: KubernetesApi, spec: ConfigureSpec, log: Log): Promise<void> {
  const ordinal = Number(spec.pod.slice(spec.pod.lastIndexOf("-") + 1));
  const advertised = [...spec.advertised, ...(await externalListeners(api, spec, ordinal))];
  const text = formatProperties(
    new Map([
      ["node.id", String(spec.firstId + ordinal)],
      ["broker.rack", await rackOf(api, spec, log)],
      ["broker.machine", spec.node],
      ["advertised.listeners", advertised.join()],
    ]),
  );
  await writeFile(spec.file, text);
  log(text.trimEnd());
}

async function rackOf(api: KubernetesApi, spec: ConfigureSpec, log: Log): Promise<string> {
  const { node, rackLabel } = spec;
  if (rackLabel === "") return node;
  try {
    const rack = (await api.get<Node>(`/api/v1/nodes/${node}`))?.metadata.labels?.[rackLabel];
    if (rack) return rack;
    log(`warning: the rack is the node's name, because ${node} has no label ${rackLabel}`);
  } catch (thrown) {
    // Any other failure may pass, and the broker must not change its rack because of it.
    if (!(thrown instanceof KubernetesError) || thrown.status !== 403) throw thrown;
    log(`warning: the rack is the node's name, because of ${thrown.message}`);
  }
  return node;
}

async function externalListeners(
  api: KubernetesApi,
  { external, node, pod }: ConfigureSpec,
  ordinal: number,
): Promise<readonly string[]> {
  if (external === undefined) return [];
  const isBalanced = external.type === "LoadBalancer";
  const host =
    external.host.replaceAll("{ordinal}", String(ordinal)) ||
    (await (isBalanced ? balancerAddress(api, `${pod}-external`) : nodeAddress(api, node)));
  return Object.entries(external.ports).map(
    ([name, port]) =>
      `${name}://${host.includes(":") ? `[${host}]` : host}:${port + (isBalanced ? 0 : ordinal)}`,
  );
}

async function nodeAddress(api: KubernetesApi, name: string): Promise<string> {
  const addresses = (await api.get<Node>(`/api/v1/nodes/${name}`))?.status.addresses;
  const ofType = (type: string) => addresses?.find((each) => each.type === type)?.address;
  return ofType("ExternalIP") ?? ofType("InternalIP") ?? name;
}

function balancerAddress(api: KubernetesApi, name: string): Promise<string> {
  return waitFor(`the address of Service ${name}`, LOAD_BALANCER_MS, async () => {
    const service = await api.get<Service>(`/api/v1/namespaces/{namespace}/services/${name}`);
    const [ingress] = service?.status.loadBalancer.ingress ?? [];
    return ingress?.hostname ?? ingress?.ip;
  });
}

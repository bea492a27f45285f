/** Runs before an upgrade replaces a pod, and refuses one that would stop the cluster or cut clients off. */
import { OttlaError } from "../../core/model/errors.ts";
import type { KubernetesApi } from "./api.ts";

export interface PreflightSpec {
  /** The brokers' StatefulSet, and the NetworkPolicy. */
  readonly statefulSet: string;
  /** The StatefulSets whose pods Kubernetes replaces by itself. */
  readonly rolling?: readonly string[];
  /** `controller.quorum.voters` after the upgrade. Absent if the user sets it. */
  readonly voters?: string;
  /** The chart renders a NetworkPolicy that the values do not ask for. */
  readonly addsPolicy?: boolean;
}

interface StatefulSet {
  readonly spec: {
    readonly replicas: number;
    readonly template: {
      readonly spec: { readonly containers: readonly { readonly env?: readonly Variable[] }[] };
    };
  };
}

interface Variable {
  readonly name: string;
  readonly value?: string;
}

interface Pod {
  readonly status: {
    readonly conditions?: readonly { readonly type: string; readonly status: string }[];
  };
}

const SETS = "/apis/apps/v1/namespaces/{namespace}/statefulsets";
const POLICIES = "/apis/networking.k8s.io/v1/namespaces/{namespace}/networkpolicies";

export async function preflight(api: KubernetesApi, spec: PreflightSpec): Promise<void> {
  const set = await api.get<StatefulSet>(`${SETS}/${spec.statefulSet}`);
  if (set === undefined) return;
  const { env = [] } = set.spec.template.spec.containers[0] ?? {};
  const voters = env.find(({ name }) => name === "OTTLA_CONTROLLER_QUORUM_VOTERS")?.value;
  if (voters !== undefined && voters !== (spec.voters ?? voters)) {
    throw refusal(
      `it would change the controller quorum, which is ${voters}; keep its size with the value voters or controllers.replicas`,
    );
  }
  if (spec.addsPolicy && (await api.get(`${POLICIES}/${spec.statefulSet}`)) === undefined) {
    throw refusal(
      "it would add a NetworkPolicy that admits only this namespace, because the cluster has no logins; set networkPolicy.enabled to true and list other clients in networkPolicy.clients, or set it to false",
    );
  }
  for (const name of spec.rolling ?? []) await checkFirstPod(api, name);
}

/** Kubernetes replaces the highest pod without looking at the others. If that one is down, the upgrade may be its fix. */
async function checkFirstPod(api: KubernetesApi, name: string): Promise<void> {
  const set = await api.get<StatefulSet>(`${SETS}/${name}`);
  const pods = Array.from(
    { length: set?.spec.replicas ?? 0 },
    (_, ordinal) => `${name}-${ordinal}`,
  );
  const unready: string[] = [];
  for (const pod of pods) {
    const found = await api.get<Pod>(`/api/v1/namespaces/{namespace}/pods/${pod}`);
    const ready = found?.status.conditions?.find(({ type }) => type === "Ready");
    if (ready?.status !== "True") unready.push(pod);
  }
  if (unready.length === 0 || unready.at(-1) === pods.at(-1)) return;
  throw refusal(
    `Kubernetes would stop ${pods.at(-1)} while ${unready.join(", ")} is not ready; wait for it, or set updateStrategy=OnDelete and delete the unready pod first`,
  );
}

function refusal(reason: string): OttlaError {
  return new OttlaError("INVALID_ARGUMENT", `the upgrade was not started: ${reason}`);
}

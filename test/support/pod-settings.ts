/** Configures a pod of a manifest in deploy/kubernetes as Kubernetes and its init container would. */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseAllDocuments } from "yaml";
import type { KubernetesApi } from "../../src/cli/kubernetes/api.ts";
import { configure } from "../../src/cli/kubernetes/configure.ts";
import { parseProperties } from "../../src/main/properties.ts";

export async function podSettings(manifest: string, ordinal: number, namespace: string) {
  const known: Record<string, string> = {
    POD_NAME: `ottla-${ordinal}`,
    POD_NAMESPACE: namespace,
    NODE_NAME: `node-${ordinal}`,
  };
  const expand = (text = "") => text.replace(/\$\((\w+)\)/g, (_, name) => known[name] ?? "");
  const documents = parseAllDocuments(manifest).map((each) => each.toJS());
  const pod = documents.find(({ kind }) => kind === "StatefulSet").spec.template.spec;
  const [container] = pod.containers;
  const variables: readonly { name: string; value?: string }[] = container.env;
  const environment = Object.fromEntries(variables.map(({ name, value }) => [name, expand(value)]));

  const node = { metadata: { labels: { "topology.kubernetes.io/zone": `zone-${ordinal}` } } };
  const api = { get: async () => node } as unknown as KubernetesApi;
  const directory = mkdtempSync(join(tmpdir(), "ottla-pod-"));
  try {
    const file = join(directory, "broker.properties");
    await configure(api, { ...JSON.parse(expand(pod.initContainers[0].args[0])), file }, () => {});
    return {
      container,
      environment,
      properties: parseProperties(readFileSync(file, "utf8"), file),
    };
  } finally {
    rmSync(directory, { recursive: true });
  }
}

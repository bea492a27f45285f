/** The tasks that the Helm chart runs, against a Kubernetes API in memory. */

import { X509Certificate } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { type KubernetesApi, KubernetesError } from "../../../src/cli/kubernetes/api.ts";
import { type ConfigureSpec, configure } from "../../../src/cli/kubernetes/configure.ts";
import { hazardOf } from "../../../src/cli/kubernetes/core/eviction.ts";
import { ensureCredentials } from "../../../src/cli/kubernetes/credentials.ts";
import { type DrainAdmin, drain } from "../../../src/cli/kubernetes/drain.ts";
import { Guard } from "../../../src/cli/kubernetes/guard.ts";
import { preflight } from "../../../src/cli/kubernetes/preflight.ts";
import { DAY_MS } from "../../../src/main/security/issuer.ts";
import { textOf } from "../../tidy/source-files.ts";

const quiet = (): void => {};

/** Keeps objects by the last part of their path. */
function fakeApi(initial: Record<string, object> = {}) {
  const objects = new Map(Object.entries(initial));
  const patches: object[] = [];
  const nameOf = (path: string): string => path.slice(path.lastIndexOf("/") + 1);
  const api: KubernetesApi = {
    get: async <Result>(path: string) => objects.get(nameOf(path)) as Result | undefined,
    create: async (_, object) =>
      void objects.set((object as { metadata: { name: string } }).metadata.name, object),
    patch: async (path, changes) => {
      patches.push(changes);
      const merged: Record<string, object> = { ...objects.get(nameOf(path)) };
      for (const [key, value] of Object.entries(changes))
        merged[key] = { ...merged[key], ...value };
      objects.set(nameOf(path), merged);
    },
  };
  return { api, objects, patches };
}

it("the chart has the current alert rules", () => {
  const rules = textOf("deploy/prometheus/rules/ottla.yml");
  expect(textOf("deploy/helm/ottla/files/alerts.yml"), "run tools/kubernetes/chart write").toBe(
    rules,
  );
});

describe("configure", () => {
  const directory = mkdtempSync(join(tmpdir(), "ottla-configure-"));
  afterAll(() => rmSync(directory, { recursive: true }));
  const file = join(directory, "broker.properties");
  const written = async (api: KubernetesApi, more: Partial<ConfigureSpec> = {}) => {
    const spec = { file, pod: "a-b-2", node: "n", firstId: 1, rackLabel: "zone", advertised: [] };
    await configure(api, { ...spec, ...more }, quiet);
    return readFileSync(file, "utf8");
  };

  it("uses the node's name as the rack only if the zone is missing or forbidden", async () => {
    const failing = (status: number) => ({
      ...fakeApi().api,
      get: () => Promise.reject(new KubernetesError(status, "refused")),
    });
    expect(await written(fakeApi({ n: { metadata: {} } }).api)).toContain("broker.rack=n\n");
    expect(await written(failing(403))).toContain("broker.rack=n\n");
    await expect(written(failing(503))).rejects.toThrow("refused");
  });

  it.each([
    ["NodePort", "", "OUT://192.0.2.1:30002"],
    ["NodePort", "b{ordinal}.test", "OUT://b2.test:30002"],
    ["LoadBalancer", "", "OUT://[2001:db8::1]:30000"],
  ] as const)("advertises a %s with the host '%s' as %s", async (type, host, listener) => {
    const addresses = [
      { type: "InternalIP", address: "10.0.0.1" },
      { type: "ExternalIP", address: "192.0.2.1" },
    ];
    const { api } = fakeApi({
      n: { metadata: {}, status: { addresses } },
      "a-b-2-external": { status: { loadBalancer: { ingress: [{ ip: "2001:db8::1" }] } } },
    });
    const external = { type, host, ports: { OUT: 30_000 } };
    expect(await written(api, { external })).toContain(listener);
  });
});

describe("credentials", () => {
  const nodes = [{ id: 1, secret: "broker-1", hosts: ["a.test", "127.0.0.1"] }];
  const tls = { cluster: "c", authority: "authority", ca: "ca", days: 90, nodes };
  const spec = { labels: {}, users: [{ secret: "admin", username: "admin" }], tls };

  it("renews only a certificate, and only after two thirds of its lifetime", async () => {
    const { api, objects, patches } = fakeApi();
    await ensureCredentials(api, spec, quiet);
    await ensureCredentials(api, spec, quiet, Date.now() + 50 * DAY_MS);
    expect(patches).toEqual([]);
    await ensureCredentials(api, spec, quiet, Date.now() + 70 * DAY_MS);
    expect(patches).toHaveLength(1);
    const { data } = objects.get("broker-1") as { data: { "tls.crt": string } };
    const { validTo } = new X509Certificate(Buffer.from(data["tls.crt"], "base64"));
    expect(Date.parse(validTo)).toBeGreaterThan(Date.now() + 159 * DAY_MS);
  });

  it.each([-200, 200])("keeps certificates valid if its clock is off by %d days", async (days) => {
    const { api, objects, patches } = fakeApi();
    await ensureCredentials(api, spec, quiet);
    const dated = { ...api, answeredAtMs: Date.now() };
    const wrongMs = Date.now() + days * DAY_MS;
    await ensureCredentials(dated, spec, quiet, wrongMs);
    expect(patches).toHaveLength(0);
    const moved = { ...tls, nodes: [{ ...nodes[0]!, hosts: ["b.test"] }] };
    await ensureCredentials(dated, { ...spec, tls: moved }, quiet, wrongMs);
    const { data } = objects.get("broker-1") as { data: { "tls.crt": string } };
    const { validFrom, validTo } = new X509Certificate(Buffer.from(data["tls.crt"], "base64"));
    expect(Date.parse(validFrom)).toBeLessThan(Date.now());
    expect(Date.parse(validTo)).toBeGreaterThan(Date.now());
  });

  it("makes no new authority beside existing certificates", async () => {
    const { api, objects } = fakeApi({ "broker-1": { data: {} } });
    await expect(ensureCredentials(api, spec, quiet)).rejects.toThrow("was not issued by");
    expect(objects.has("authority")).toBe(false);
  });
});

describe("before an upgrade", () => {
  const env = [{ name: "OTTLA_CONTROLLER_QUORUM_VOTERS", value: "1@a" }];
  const set = { spec: { replicas: 3, template: { spec: { containers: [{ env }] } } } };
  const pod = (status: string) => ({ status: { conditions: [{ type: "Ready", status }] } });
  const check = (states: string, spec = {}, hasPolicy = false) => {
    const get = async (path: string) => {
      if (path.includes("statefulsets")) return set;
      if (path.includes("networkpolicies")) return hasPolicy ? {} : undefined;
      return { r: pod("True"), u: pod("False") }[states[Number(path.at(-1))]];
    };
    return preflight({ get }, { statefulSet: "s", rolling: ["s"], voters: "1@a", ...spec });
  };

  it.each([
    ["urr", {}, "stop s-2 while s-0 is not ready"],
    ["r-r", {}, "stop s-2 while s-1 is not ready"],
    ["rrr", { voters: "1@a,2@b,3@c" }, "change the controller quorum"],
    ["rrr", { addsPolicy: true }, "networkPolicy.enabled"],
  ])("pods %s with %j are refused", async (states, spec, reason) => {
    await expect(check(states, spec)).rejects.toThrow(reason);
  });

  it.each([
    ["rrr", { addsPolicy: true }],
    ["rru", {}],
    ["uuu", {}],
    ["urr", { rolling: undefined }],
  ])("pods %s with %j pass", async (states, spec) => {
    await expect(check(states, spec, true)).resolves.toBeUndefined();
  });
});

describe("drain", () => {
  const ids = (...list: number[]) => list.map((id) => ({ id }));
  const admin = {
    describeCluster: async () => ({
      brokers: ids(1, 2, 3, 4, 5),
      quorum: { voters: ids(1, 2, 3) },
    }),
    describeReassignment: async () => null,
    planDecommission: async () => ({ refusals: ["orders needs 5 brokers."] }),
  } as unknown as DrainAdmin;

  it.each([
    [2, "broker 3 is a voter"],
    [3, "set it to 4 first"],
    [4, "orders needs 5 brokers"],
  ])("refuses to go from 5 brokers to %d", async (replicas, reason) => {
    const { api, patches } = fakeApi({ s: { metadata: { generation: 1 }, spec: { replicas: 5 } } });
    const spec = { statefulSet: "s", replicas, throttleBytesPerSecond: 1, allowFewerRacks: false };
    await expect(drain(api, admin, spec, quiet)).rejects.toThrow(reason);
    expect(patches).toEqual([]);
  });
});

describe("the eviction guard", () => {
  it.each([
    [[1, 2, 3], [1, 2, 3], false, false],
    [[1, 2, 3], [1, 3], false, true],
    [[1, 2], [1, 2], false, false],
    [[1, 2], [1, 2], true, true],
  ])("with replicas %j, ISR %j and strict %s holds: %s", (replicas, isr, strict, holds) => {
    expect(hazardOf([{ name: "t-0", replicas, isr, minIsr: 2 }], strict) !== undefined).toBe(holds);
  });

  it("gives its entry the API server's time", async () => {
    const admin = { listTopics: () => Promise.reject(new Error("no broker answers")) };
    const { api, patches } = fakeApi({ status: { metadata: {}, status: { expectedPods: 3 } } });
    const dated = { ...api, answeredAtMs: 600_000 };
    await new Guard(dated, admin as never, { name: "o", strict: false }, quiet).check(1_000);
    const disruptedPods = { "o-0": "1970-01-01T00:10:00.000Z" };
    expect(patches).toMatchObject([{ status: { disruptedPods } }]);
  });

  it("counts a lagging broker as disrupted until it has caught up", async () => {
    const partition = { partition: 0, replicas: [1, 2, 3], isr: [1, 3] };
    const admin = {
      listTopics: async () => [{ name: "t", partitions: [partition] }],
      describeConfigs: async () => [{ entries: [{ key: "min.insync.replicas", value: "2" }] }],
    };
    const { api, patches } = fakeApi({ status: { metadata: {}, status: { expectedPods: 3 } } });
    const guard = new Guard(api, admin as never, { name: "o", strict: false }, quiet);
    await guard.check(1_000);
    await guard.check(2_000);
    partition.isr = [1, 2, 3];
    await guard.check(3_000);
    expect(patches).toMatchObject([
      { status: { disruptedPods: { "o-1": new Date(1_000).toISOString() } } },
      { status: { disruptedPods: { "o-1": null } } },
    ]);
  });
});

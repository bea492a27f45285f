/**
 * The values that rely on another program: cert-manager, a cloud's load balancers, an ingress
 * controller, the Prometheus Operator, or the user's own authority. The scenario does that program's part.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { get, type RequestOptions } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { Producer } from "../../../src/client/index.ts";
import {
  type CertificateRequest,
  createAuthority,
  issueCertificate,
} from "../../../src/main/security/issuer.ts";
import {
  apply,
  eventually,
  helm,
  incarnations,
  objects,
  reset,
  run,
  type Scene,
  secret,
  serves,
} from "../cluster.ts";

/** Followed by a pod's ordinal. `kube` routes this range to node 1, and no Service gets it by chance. */
const BALANCER = "10.96.0.10";
const ORDINALS = [0, 1];
const VALUES = { replicas: ORDINALS.length, topics: [{ name: "orders", partitions: 2 }] };

interface Certificate {
  readonly spec: Record<"secretName" | "commonName", string> &
    Record<"dnsNames" | "ipAddresses" | "uris", string[]>;
}

interface SecretKey {
  readonly name: string;
  readonly key: string;
}

interface ServiceMonitor {
  readonly spec: {
    readonly selector: { readonly matchLabels: Record<string, string> };
    readonly endpoints: [
      {
        readonly port: string;
        readonly tlsConfig: { readonly ca: { secret: SecretKey }; readonly serverName: string };
        readonly basicAuth: Record<"username" | "password", SecretKey>;
      },
    ];
  };
}

interface EndpointSlice {
  readonly ports: readonly { readonly name: string; readonly port: number }[];
  readonly endpoints: readonly { readonly addresses: [string] }[];
}

export async function operators({ directory, step }: Scene): Promise<void> {
  const authority = await createAuthority();
  const caFile = join(directory, "ca.crt");
  writeFileSync(caFile, authority.cert);

  const issue = async (name: string, request: CertificateRequest) => {
    const { cert, key } = await issueCertificate(authority, request);
    const stringData = { "ca.crt": authority.cert, "tls.crt": cert, "tls.key": key };
    await apply({ apiVersion: "v1", kind: "Secret", metadata: { name }, stringData });
  };
  const writeThroughBalancers = async () => {
    await using producer = new Producer({
      bootstrapServers: [`${BALANCER}0:9192`],
      tls: { caFile },
      auth: { username: "admin", password: await secret("ottla-admin", "password") },
    });
    for (const partition of ORDINALS)
      await producer.send({ topic: "orders", partition, value: "a" });
    const described = await run("kubectl exec ottla-0 -- ottla cluster describe");
    for (const n of ORDINALS) assert(described.includes(`EXTERNAL_GRPC://${BALANCER}${n}:9192`));
  };

  await define("cert-manager.io", "Certificate");
  await define("monitoring.coreos.com", "ServiceMonitor");
  await define("monitoring.coreos.com", "PrometheusRule");
  await step("the brokers start once their Certificates are issued", async () => {
    const certManager = async () => {
      await podsExist();
      for (const { spec } of await objects<Certificate>("certificates")) {
        const hosts = [...spec.dnsNames, ...spec.ipAddresses];
        await issue(spec.secretName, { subject: spec.commonName, hosts, uris: spec.uris });
      }
    };
    const installed = helm({
      ...VALUES,
      security: { enabled: true, tls: { source: "certManager", issuerRef: { name: "ca" } } },
      external: { type: "LoadBalancer", host: `${BALANCER}{ordinal}` },
      serviceMonitor: { enabled: true },
      ingress: { enabled: true, host: "console.test" },
    });
    await Promise.all([installed, certManager(), assignAddresses()]);
  });
  await step("a client writes through load balancers with given names", writeThroughBalancers);
  await step("a scrape as the ServiceMonitor describes it reaches each broker", scrape);
  await step("the Ingress's backend accepts its host name, and needs a login", async () => {
    const { host, http } = JSON.parse(await run("kubectl get ingress ottla -o json")).spec.rules[0];
    const { name, port } = http.paths[0].backend.service;
    const backend = { host: name, port: port.number, ca: authority.cert, servername: "ottla" };
    const request = { ...backend, path: "/api/v1/topics", headers: { host } };
    const auth = `admin:${await secret("ottla-admin", "password")}`;
    assert.match(await answerTo({ ...request, auth }), /^200 .*orders/s);
    assert.match(await answerTo(request), /^401 /);
  });

  await reset();
  // TLS libraries refuse a wildcard in a name of two labels.
  const pods = ORDINALS.flatMap((n) => [`ottla-${n}.ottla-brokers`, `${BALANCER}${n}`]);
  const hosts = [...pods, "*.ottla-brokers.default.svc", "ottla"];
  await issue("all", { subject: "ottla", hosts });
  // The pods of one node can share such a volume.
  await apply({
    apiVersion: "v1",
    kind: "PersistentVolumeClaim",
    metadata: { name: "backups" },
    spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } },
  });
  await step("the brokers start with one shared Secret, once they have addresses", async () => {
    const tls = { source: "secrets", sharedSecret: "all", principal: "User:CN=ottla" };
    const installed = helm({
      ...VALUES,
      security: { enabled: true, tls },
      external: { type: "LoadBalancer" },
      backup: { url: "file:///backups", intervalMs: 10_000 },
      extraVolumes: [{ name: "backups", persistentVolumeClaim: { claimName: "backups" } }],
      extraVolumeMounts: [{ name: "backups", mountPath: "/backups" }],
    });
    await Promise.all([installed, assignAddresses()]);
  });
  await step("a client writes through the assigned addresses", writeThroughBalancers);
  await step("an update of the Secret renews the certificate without a restart", async () => {
    const before = await incarnations();
    await issue("all", { subject: "ottla", hosts: [...hosts, "renewed.test"] });
    // A change to a pod makes the kubelet update its volumes at once.
    await run("kubectl annotate pods ottla-0 ottla-1 renewed=true");
    for (const n of ORDINALS) {
      await serves("renewed.test", { host: `${BALANCER}${n}`, port: 9092, ca: authority.cert });
    }
    assert.deepEqual(await incarnations(), before);
  });
  await step("the schedule makes a backup that verifies", async () => {
    const backup = "kubectl exec ottla-0 -- ottla backup";
    await eventually("a point is complete", async () =>
      /\bcomplete\b/.test(await run(`${backup} list`)),
    );
    await run(`${backup} verify`);
  });
}

/** Makes the API server accept any object of this kind. */
async function define(group: string, kind: string): Promise<void> {
  const plural = `${kind.toLowerCase()}s`;
  const openAPIV3Schema = { type: "object", "x-kubernetes-preserve-unknown-fields": true };
  const versions = [{ name: "v1", served: true, storage: true, schema: { openAPIV3Schema } }];
  await apply({
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `${plural}.${group}` },
    spec: { group, scope: "Namespaced", names: { kind, plural }, versions },
  });
  await run(`kubectl wait crd/${plural}.${group} --for=condition=Established`);
}

function podsExist(): Promise<void> {
  return eventually("the pods exist", async () => (await incarnations()).length > 1);
}

/** kube-proxy forwards the address in a Service's status, so no real load balancer is needed. */
async function assignAddresses(): Promise<void> {
  await podsExist();
  for (const n of ORDINALS) {
    const status = { loadBalancer: { ingress: [{ ip: `${BALANCER}${n}` }] } };
    const patch = `--subresource=status --type=merge --patch=${JSON.stringify({ status })}`;
    await run(`kubectl patch service ottla-${n}-external ${patch}`);
  }
}

async function scrape(): Promise<void> {
  const [monitor] = await objects<ServiceMonitor>("servicemonitors");
  assert(monitor, "there is no ServiceMonitor");
  const [{ basicAuth, port: portName, tlsConfig }] = monitor.spec.endpoints;
  const read = ({ key, name }: SecretKey) => secret(name, key);
  const login = {
    ca: await read(tlsConfig.ca.secret),
    servername: tlsConfig.serverName,
    auth: `${await read(basicAuth.username)}:${await read(basicAuth.password)}`,
  };
  // An EndpointSlice has the labels of its Service.
  const labels = Object.entries(monitor.spec.selector.matchLabels).map((pair) => pair.join("="));
  const slices = await objects<EndpointSlice>(`endpointslices --selector=${labels.join()}`);
  const targets = slices.flatMap(({ endpoints, ports }) => {
    const port = ports.find(({ name }) => name === portName)?.port;
    return endpoints.map(({ addresses: [host] }) => ({ host, port }));
  });
  assert.equal(targets.length, ORDINALS.length);
  for (const target of targets) {
    const metrics = await answerTo({ ...target, ...login, path: "/metrics" });
    assert.match(metrics, /^ottla_tls_certificate_expiry_timestamp_seconds/m);
  }
}

/** The status and the body. */
async function answerTo(options: RequestOptions): Promise<string> {
  const request = get({ ...options, signal: AbortSignal.timeout(30_000) });
  const [response] = await once(request, "response");
  return `${response.statusCode} ${await text(response)}`;
}

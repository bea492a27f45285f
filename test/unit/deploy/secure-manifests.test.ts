/** Runs the `ottla security init` of each secure manifest, and configures its brokers from the result. */
import { X509Certificate } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { parse } from "yaml";
import type { BrokerConfig } from "../../../src/core/config/broker-config.ts";
import { parseBrokerConfig } from "../../../src/core/config/parse-broker-config.ts";
import { isOpen, securityWarnings } from "../../../src/core/config/security/check-security.ts";
import { brokerEnvironment } from "../../../src/main/environment.ts";
import { parseProperties } from "../../../src/main/properties.ts";
import { initSecurity } from "../../../src/main/security/directory.ts";
import { brokerFiles } from "../../../src/main/security/layout.ts";
import { podSettings } from "../../support/pod-settings.ts";
import { textOf } from "../../tidy/source-files.ts";

const IDS = [1, 2, 3];
const root = mkdtempSync(join(tmpdir(), "ottla-manifests-"));
afterAll(() => rmSync(root, { recursive: true }));

async function initAsIn(text: string): Promise<string> {
  const directory = mkdtempSync(join(root, "security-"));
  const listOf = (flag: string) =>
    new RegExp(`${flag} ["']?([^\\s"']+)`).exec(text)?.[1]?.split(",");
  const manifest = {
    clusterId: "test",
    hosts: listOf("--hosts") ?? [],
    extraHosts: listOf("--extra-hosts") ?? [],
    votersCount: 3,
    installDirectory: "/etc/ottla/security",
    portOffset: 0,
  };
  await initSecurity(directory, manifest, 1);
  return directory;
}

/** Also checks that no listener is open, and that the certificate has every advertised host. */
function secureConfig(
  directory: string,
  id: number,
  environment: Readonly<Record<string, string>>,
  ownFile?: ReadonlyMap<string, string>,
): BrokerConfig {
  const files = brokerFiles(directory, id);
  const generated = parseProperties(readFileSync(files.properties, "utf8"), files.properties);
  const { ignored, properties } = brokerEnvironment(environment);
  const config = parseBrokerConfig(new Map([...(ownFile ?? generated), ...properties]));
  expect([config.nodeId, ignored, securityWarnings(config)]).toEqual([id, [], []]);
  expect(config.listeners.filter((each) => !each.tls || isOpen(config, each))).toEqual([]);
  const certificate = new X509Certificate(readFileSync(files.cert));
  const hosts = config.advertisedListeners.map(({ host }) => host);
  expect(hosts.filter((host) => certificate.checkHost(host) === undefined)).toEqual([]);
  return config;
}

function keyDirectoryOf(config: BrokerConfig): string {
  return dirname(config.properties.get("ssl.key.location") ?? "");
}

describe("the secure manifests", () => {
  it("protect every listener of the compose file, and keep the authority's key from the brokers", async () => {
    const text = textOf("deploy/compose.secure.yaml").replace(/\$\{\w+:-([^}]*)\}/g, "$1");
    const { services } = parse(text, { merge: true });
    const directory = await initAsIn(text);
    for (const id of IDS) {
      const { environment, ports, volumes } = services[`broker-${id}`];
      const config = secureConfig(directory, id, environment);
      const mount = `security-broker-${id}:${keyDirectoryOf(config)}`;
      expect(volumes).toEqual([`secure-broker-${id}:/var/lib/ottla`, `${mount}:ro`]);
      expect(services.security.volumes).toContain(mount);
      const published = config.advertisedListeners
        .filter(({ host }) => host === "localhost")
        .map(({ name, port }) => `${port}:${config.listeners.find((l) => l.name === name)?.port}`);
      expect(ports).toEqual(published);
    }
  });

  it("protect every listener of the StatefulSet", async () => {
    const text = textOf("deploy/kubernetes/ottla.secure.yaml");
    const directory = await initAsIn(text);
    for (const id of IDS) {
      const { container, environment, properties } = await podSettings(text, id - 1, "default");
      const config = secureConfig(directory, id, environment, properties);
      const mountPath = dirname(keyDirectoryOf(config));
      expect(container.volumeMounts).toContainEqual(expect.objectContaining({ mountPath }));
      // That volume has the keys of all brokers.
      expect(container.volumeMounts).not.toContainEqual(
        expect.objectContaining({ name: "secrets" }),
      );
      for (const probe of ["startupProbe", "livenessProbe", "readinessProbe"]) {
        expect(container[probe].httpGet.scheme).toBe("HTTPS");
      }
    }
  });

  it("scrape as the plaintext Prometheus does, with credentials", () => {
    const plain = parse(textOf("deploy/prometheus/prometheus.yml"));
    const secure = parse(textOf("deploy/prometheus/prometheus.secure.yml"));
    expect(secure).toMatchObject(plain);
    expect(secure.scrape_configs).toMatchObject([
      { scheme: "https", basic_auth: { username: "prometheus" } },
      { job_name: "ottla-monitor" },
      { job_name: "ottla-connect" },
    ]);
  });
});

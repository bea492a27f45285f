/** deploy/compose.secure.yaml, from an empty machine to a client on the host. */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Admin, Producer } from "../../src/client/index.ts";
import { freePorts } from "../../src/main/local-cluster.ts";
import { readClusterSecurity } from "../../src/main/security/local-security.ts";
import { eventually } from "../../tools/support/eventually.ts";
import { httpsStatus } from "../support/https.ts";
import { COMPOSE_FILE, compose, docker, healthy, IMAGE, PREFIX } from "./docker.ts";

const FILE = COMPOSE_FILE.replace(/yaml$/, "secure.yaml");

describe("the secure compose file", () => {
  const environment: Record<string, string> = { OTTLA_IMAGE: IMAGE };
  const run = (...words: string[]) => compose(`${PREFIX}-secure`, words, environment, FILE);
  const directory = mkdtempSync(join(tmpdir(), "ottla-compose-"));
  let brokers: readonly string[];

  async function up(): Promise<void> {
    await run("up", "-d", "--no-build");
    brokers = await Promise.all([1, 2, 3].map((id) => run("ps", "-q", `broker-${id}`)));
    await Promise.all(brokers.map(healthy));
  }

  function asAdmin() {
    const { auth, tls } = readClusterSecurity(directory);
    return { bootstrapServers: `localhost:${environment["OTTLA_GRPC_PORT_1"]}`, auth, tls };
  }

  beforeAll(async () => {
    const ports = [...(await freePorts(9))];
    for (const kind of ["KAFKA", "GRPC", "HTTP"]) {
      for (const id of [1, 2, 3]) environment[`OTTLA_${kind}_PORT_${id}`] = String(ports.pop());
    }
    await up();
    const setup = await run("ps", "-a", "-q", "security");
    await docker("cp", `${setup}:/etc/ottla/security/.`, directory);
  });

  afterAll(async () => {
    await run("--profile", "monitoring", "down", "-v", "-t", "1");
    rmSync(directory, { recursive: true });
  });

  it("serves the administrator, and refuses a wrong password", async () => {
    await using admin = new Admin(asAdmin());
    await admin.createTopics([{ name: "orders", partitions: 1, replicationFactor: 3 }]);
    await using producer = new Producer(asAdmin());
    expect(await producer.send({ topic: "orders", value: "a" })).toMatchObject({ offset: 0 });
    await using other = new Admin({ ...asAdmin(), auth: { username: "admin", password: "no" } });
    await expect(other.listTopics()).rejects.toMatchObject({ code: "SASL_AUTHENTICATION_FAILED" });
  });

  it("gives a broker only its own files", async () => {
    expect(await docker("exec", brokers[0] as string, "ls", "/etc/ottla/security")).toBe(
      "broker-1",
    );
  });

  it("creates a user for Prometheus that reads the metrics, also when run twice", async () => {
    const words = ["--profile", "monitoring", "run", "--rm", "-T", "--no-deps", "prometheus-user"];
    await run(...words);
    await run(...words);
    const url = `https://localhost:${environment["OTTLA_HTTP_PORT_1"]}/metrics`;
    const password = readFileSync(join(directory, "prometheus", "password"), "utf8");
    const { caFile } = asAdmin().tls;
    expect(await httpsStatus(url, caFile)).toBe(401);
    const isScraped = async () =>
      (await httpsStatus(url, caFile, { username: "prometheus", password })) === 200;
    await eventually("Prometheus's user reads the metrics", isScraped);
  });

  it("keeps its secrets and data when it starts again", async () => {
    await run("down", "-t", "1");
    await up();
    await using admin = new Admin(asAdmin());
    expect((await admin.listTopics()).map(({ name }) => name)).toContain("orders");
  });
});

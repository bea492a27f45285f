/** `ottla security add-broker` and `remove-broker`, in directories that an operator has edited. */
import {
  appendFileSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { parseBrokerConfig } from "../../../src/core/config/parse-broker-config.ts";
import { parseProperties } from "../../../src/main/properties.ts";
import {
  addBroker,
  initSecurity,
  removeBrokers,
  renewBrokers,
} from "../../../src/main/security/directory.ts";
import type { Manifest } from "../../../src/main/security/settings.ts";
import { ottla } from "../../support/cli.ts";

const VOTERS = "controller.quorum.voters";
let directory: string;
let notes: string;

const at = (path: string): string => join(directory, path);
const read = (path: string): string => readFileSync(at(path), "utf8");
const fileOf = (id: number): string => `broker-${id}/broker.properties`;
const append = (id: number, text: string): void => appendFileSync(at(fileOf(id)), `${text}\n`);
const settingsOf = (id: number): Record<string, string> =>
  Object.fromEntries(parseProperties(read(fileOf(id)), "added"));
const servers = (): string => JSON.parse(read("ottla.json")).bootstrapServers.join();

/** The manifest has only the fields of the first release. */
function init(hosts: string, more: Partial<Manifest> = {}): Promise<void> {
  const manifest = {
    clusterId: "c1",
    extraHosts: [],
    installDirectory: "/etc/ottla",
    portOffset: 0,
  };
  const votersCount = hosts.length < 3 ? 1 : 3;
  return initSecurity(directory, { ...manifest, hosts: [...hosts], votersCount, ...more }, 1);
}

async function add(host: string, like?: number): Promise<Record<string, string>> {
  notes = "";
  const onNote = (text: string): void => {
    notes += `${text}\n`;
  };
  const settings = settingsOf(await addBroker(directory, host, 1, undefined, { like, onNote }));
  parseBrokerConfig(new Map([...Object.entries(settings), ["log.dirs", "/data"]]));
  return settings;
}

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "ottla-machines-"));
});
afterEach(() => rmSync(directory, { recursive: true }));

describe("an added broker", () => {
  it("gets the settings of single sign-on", async () => {
    await init("abc");
    const settings = {
      "listener.name.https.sasl.enabled.mechanisms": "PLAIN,OAUTHBEARER",
      "sasl.oauthbearer.expected.issuer": "https://login.example",
      "sasl.oauthbearer.jwks.endpoint.url": "https://login.example/jwks",
      "console.public.url": "https://ottla.example",
      "console.oidc.client.id": "ottla",
      "console.oidc.parameters": "audience=ottla,prompt=",
      "sasl.oauthbearer.sub.claim.name": "preferred_username,sub",
    };
    const lines = Object.entries(settings).map((entry) => entry.join("="));
    for (const id of [1, 2, 3]) append(id, lines.join("\n"));
    expect(await add("d")).toMatchObject(settings);
  });

  it("gets the settings of the others, however they were saved", async () => {
    await init("abc");
    const plain = "super.users=User:zoë;Group:ops\nsasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512\n";
    const folded =
      "# mine\nsuper.users : User:zo\\u00eb; \\\n  Group:ops \nsasl.enabled.mechanisms PLAIN, \\\n\tSCRAM-SHA-512";
    const base = (id: number): string => read(fileOf(id)).replace(/^http\.apis=.*\n/m, "");
    writeFileSync(at(fileOf(1)), base(1) + plain);
    writeFileSync(at(fileOf(2)), `\uFEFF${base(2)}${folded}`.replaceAll("\n", "\r\n"));
    writeFileSync(at(fileOf(3)), `\uFEFF${base(3)}${plain}`, "utf16le");
    const settings = await add("d");
    expect(settings).toMatchObject({
      "node.id": "4",
      "super.users": "User:zoë;Group:ops",
      "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-512",
      "ssl.key.location": "/etc/ottla/broker-4/tls.key",
      [VOTERS]: "1@a:9392,2@b:9392,3@c:9392",
    });
    expect(settings).not.toHaveProperty(["http.apis"]);
    expect(notes).toContain("including sasl.enabled.mechanisms, super.users.");
  });

  it("gets nothing that belongs to one node, even from a single broker", async () => {
    await init("a");
    const own = ["broker.id=1", "broker.rack=r", "broker.machine=m", "log.dirs=/a"];
    own.push("process.roles=broker,controller", "listener.name.https.ssl.keystore.key=KEY");
    append(1, `${own.join("\n")}\nadvertised.listeners=SASL_SSL://public-a:9092`);
    const settings = await add("b");
    for (const [key] of own.map((line) => line.split("="))) {
      expect(settings).not.toHaveProperty([key]);
      expect(notes).toContain(key);
    }
    expect(settings["advertised.listeners"]).toContain("SASL_SSL://b:9092");
    expect(notes).toMatch(/belong to one node.*advertised\.listeners/);
  });

  it("gets added listeners at its own addresses, and keeps those on loopback there", async () => {
    await init("ab");
    for (const [id, host] of [
      [1, "a"],
      [2, "b"],
    ] as const) {
      append(
        id,
        `listeners=${settingsOf(id)["listeners"]},HTTP://127.0.0.1:9492,SSL://${host}:9592`,
      );
    }
    expect((await add("c"))["listeners"]).toMatch(/:9292,HTTP:..127.0.0.1:9492,SSL:..c:9592$/);
    expect((await add("a"))["listeners"]).toMatch(/:9293,HTTP:..127.0.0.1:9493,SSL:..a:9593$/);
  });

  it("gets the files that all brokers have in their directories, but no key", async () => {
    await init("ab");
    for (const id of [1, 2]) {
      append(id, `ssl.truststore.password.file=/etc/ottla/broker-${id}/trust.secret`);
      append(id, `listener.name.https.ssl.key.location=/etc/ottla/broker-${id}/web.key`);
      append(id, `audit.file=/var/log/broker-${id}.log`);
      for (const name of ["trust.secret", "web.key"])
        writeFileSync(at(`broker-${id}/${name}`), "s");
    }
    await addBroker(directory, "c", 1, undefined, { onNote: (text) => (notes = text) });
    expect(settingsOf(3)["audit.file"]).toBe("/var/log/broker-3.log");
    expect([read("broker-3/trust.secret"), existsSync(at("broker-3/web.key"))]).toEqual([
      "s",
      false,
    ]);
    expect(notes).toContain("c needs the file /etc/ottla/broker-3/web.key");
  });

  it("is refused while the others disagree, unless one is chosen", async () => {
    await init("abc");
    append(2, "super.users=User:olga\nssl.truststore.password=hunter2");
    const manifest = read("cluster.json");
    const run = (...words: string[]) =>
      ottla(["security", "add-broker", "d", "--directory", directory, ...words]);
    const { code, stderr } = await run();
    expect([code, stderr]).toEqual([2, expect.stringContaining("super.users (1, 3 against 2)")]);
    expect(stderr).not.toContain("hunter2");
    await expect(add("d", 4)).rejects.toThrow(/--like is 4; expected .*: 1, 2, 3$/);
    expect([read("cluster.json"), existsSync(at("broker-4"))]).toEqual([manifest, false]);
    expect((await run("--like", "2")).stdout).toContain("link /etc/ottla/broker.properties");
    expect(settingsOf(4)["super.users"]).toBe("User:olga");
  });

  it("is refused for a damaged file, and reports a missing one", async () => {
    await init("a");
    append(1, "super.users");
    await expect(add("b")).rejects.toThrow(/broker\.properties, line \d+: /);
    rmSync(at("broker-1"), { recursive: true });
    expect((await add("b"))[VOTERS]).toBe("1@a:9392");
    expect(notes).toMatch(/is missing.*only the generated settings/s);
  });

  it("follows an edited list of voters, without itself", async () => {
    await init("abcd");
    for (const id of [1, 2, 3, 4]) append(id, `${VOTERS}=1@a:9392,4@d:9392,5@e:9392`);
    expect((await add("e"))[VOTERS]).toBe("1@a:9392,4@d:9392");
  });
});

describe("a removed broker", () => {
  it("is forgotten, except for its id and its files", async () => {
    await init("abc");
    append(3, "super.users=User:old");
    const kept = () => ["broker-3/tls.crt", fileOf(3), fileOf(1)].map(read);
    const before = kept();
    expect(removeBrokers(directory, 3).removed).toMatchObject([{ id: 3, host: "c" }]);
    expect(await renewBrokers(directory, 1)).toHaveLength(2);
    expect(await add("d")).toMatchObject({ "node.id": "4", [VOTERS]: "1@a:9392,2@b:9392" });
    expect(kept()).toEqual(before);
    expect(servers()).toBe("a:9192,b:9192,d:9192");
    expect(read("ottla.json")).not.toContain("//c:");
    for (const path of ["java.properties", "librdkafka.properties"]) {
      expect(read(path)).toContain("bootstrap.servers=a:9092,b:9092,d:9092\n");
    }
  });

  it("leaves the ports of its neighbours, and frees its own", async () => {
    await init("aabb");
    removeBrokers(directory, 1);
    expect(removeBrokers(directory, "b").removed).toMatchObject([{ id: 3 }, { id: 4 }]);
    expect(servers()).toBe("a:9193");
    await add("a");
    await add("a");
    expect(servers()).toBe("a:9193,a:9192,a:9194");
  });

  it("can be the last original voter, and its host can return", async () => {
    await init("abc", { processes: 2 });
    await add("d");
    removeBrokers(directory, "a");
    removeBrokers(directory, "b");
    expect(removeBrokers(directory, "c").notes).toEqual([
      expect.stringMatching(/broker-4.broker\.properties names no other remaining broker/),
    ]);
    expect(await add("a")).toMatchObject({ "node.id": "5", [VOTERS]: "4@d:9392" });
    expect(servers()).toBe("d:9192,a:9192");
  });

  it("changes only the addresses in client files that were edited", async () => {
    await init("abc");
    const profile = { bootstrapServers: "c:9192", registryUrl: ["https://lb"], timeoutMs: 5_000 };
    writeFileSync(at("ottla.json"), `\uFEFF${JSON.stringify(profile)}`);
    const java = (list: string) => `\uFEFFbootstrap.servers = ${list}\r\n# é\r\nacks=all\r\n`;
    writeFileSync(at("java.properties"), java("a:9092, \\\r\n  c:9092,lb:9092"));
    writeFileSync(at("librdkafka.properties"), "metadata.broker.list=c:9092\n");
    expect(removeBrokers(directory, 3).notes).toEqual([
      expect.stringContaining("librdkafka.properties yourself"),
    ]);
    const bootstrapServers = ["a:9192", "b:9192"];
    expect(JSON.parse(read("ottla.json"))).toEqual({ ...profile, bootstrapServers });
    expect(read("java.properties")).toBe(java("a:9092,lb:9092"));
  });

  it("must be one of the directory's brokers, and not its last", async () => {
    await init("ab", { processes: 2 });
    const removing = (which: number | string) => () => removeBrokers(directory, which);
    expect(removing("x")).toThrow(
      "x is not in this security directory; the brokers are 1 (a), 2 (b)",
    );
    expect(removing(1002)).toThrow("shares the files of broker 2");
    rmSync(at("broker-2"), { recursive: true });
    expect(removing(2)().removed).toMatchObject([{ id: 2, expires: null }]);
    expect(removing("b")).toThrow("b has already been removed");
    expect(removing(1)).toThrow("no broker would be left");
  });
});

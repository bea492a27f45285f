/**
 * Follows docs/security/single-sign-on.md, with Keycloak and the console behind proxies that end TLS.
 * With `KEEP_RUNNING=1`, everything stays up afterwards for a trial by hand.
 */
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { launchBrowser, openTab } from "../console/browser.ts";
import { testAuthority, writeCertificate } from "../support/certificates.ts";
import { ottla } from "../support/cli.ts";
import { runLogin } from "../support/login-command.ts";
import { startProxy } from "../support/reverse-proxy.ts";
import { textOf } from "../tidy/source-files.ts";
import { type Keycloak, startKeycloak } from "./keycloak.ts";

const TRIAL_MS = 3_600_000;
const directory = mkdtempSync(join(tmpdir(), "ottla-keycloak-"));
const environment = { XDG_CONFIG_HOME: directory };
const certificate = await (await testAuthority()).broker();
const { caFile } = writeCertificate(directory, "proxy", certificate);
const [ofConsole, ofKeycloak] = [await startProxy(certificate), await startProxy(certificate)];
const consoleUrl = `https://127.0.0.1:${ofConsole.port}`;
const keycloakUrl = `https://localhost:${ofKeycloak.port}`;
const guide = textOf("docs/security/single-sign-on.md")
  .replaceAll("https://ottla.example.com", consoleUrl)
  .replaceAll("https://login.example.com", keycloakUrl)
  .replaceAll("/etc/ottla", directory);
let keycloak: Keycloak;
let cluster: Cluster;
let browser: Browser;

const block = (language: string): string => guide.split(`\`\`\`${language}\n`)[1].split("\n```")[0];
const wordsOf = (line: string): string[] => line.replace(/^.*npx ottla /, "").split(" ");
const idOf = async (path: string) =>
  (await keycloak.call<{ id: string }[]>("GET", `/acme/${path}`))[0].id;
const adminProfile = (): string => join(cluster.directory, "security", "ottla.json");

async function run(line: string): Promise<string> {
  const { code, stderr, stdout } = await ottla(wordsOf(line), { environment });
  expect(code, stderr).toBe(0);
  return stdout.trim();
}

async function open(url: string): Promise<Page> {
  const { page } = await openTab(browser, { ignoreHTTPSErrors: true });
  await page.goto(url);
  return page;
}

async function signIn(page: Page, name: string): Promise<void> {
  await page.locator("#username").fill(name);
  await page.locator("#password").fill(name);
  await page.locator("#kc-login").click();
}

beforeAll(async () => {
  keycloak = await startKeycloak(directory, keycloakUrl);
  ofKeycloak.target = keycloak.url;
  await vi.waitFor(() => keycloak.call("GET", ""), { timeout: 300_000, interval: 500 });
  const groups = [{ name: "shop" }, { name: "billing" }];
  await keycloak.call("POST", "", {
    realm: "acme",
    enabled: true,
    accessTokenLifespan: 10,
    groups,
  });
  for (const [username, group] of Object.entries({ alice: "shop", bob: "billing" })) {
    const person = {
      username,
      firstName: username,
      lastName: "Test",
      email: `${username}@example.com`,
    };
    const credentials = [{ type: "password", value: username }];
    await keycloak.call("POST", "/acme/users", {
      ...person,
      enabled: true,
      credentials,
      groups: [group],
    });
  }

  await keycloak.call("POST", "/acme/partialImport", JSON.parse(block("json")));
  const client = await idOf("clients?clientId=ottla-console");
  const secret = await keycloak.call<{ value: string }>(
    "GET",
    `/acme/clients/${client}/client-secret`,
  );
  writeFileSync(join(directory, "oidc.secret"), `${secret.value}\n`);
  vi.stubEnv("NODE_EXTRA_CA_CERTS", caFile);
  const properties = Object.fromEntries(
    block("properties")
      .split("\n")
      .map((line) => line.split("=")),
  );
  cluster = await startCluster({ brokers: 1, secure: true, topics: ["shop.orders"], properties });
  ofConsole.target = cluster.httpUrl;
  await run(`${block("sh")} --profile ${adminProfile()}`);
  browser = await launchBrowser();
});

afterAll(async () => {
  await browser?.close();
  if (process.env["KEEP_RUNNING"] && cluster) await awaitTrial();
  await cluster?.stop();
  await keycloak?.stop();
  ofConsole.close();
  ofKeycloak.close();
  rmSync(directory, { recursive: true });
}, 2 * TRIAL_MS);

async function awaitTrial(): Promise<void> {
  const stop = join(directory, "stop");
  process.stdout.write(`
Console:  ${consoleUrl} (alice and bob; each password is the name)
Keycloak: ${keycloakUrl} (admin)
Command:  export XDG_CONFIG_HOME=${directory} NODE_EXTRA_CA_CERTS=${caFile}; npx ottla login
As admin: --profile ${adminProfile()}
To stop:  touch ${stop}
`);
  await vi.waitUntil(() => existsSync(stop), { timeout: TRIAL_MS, interval: 500 }).catch(() => {});
}

it("logs in to the command and the console, which both follow a change of groups", async () => {
  const [create, created, login, loggedIn] = block("console")
    .replace("broker-1.example.com:9192", cluster.bootstrapServers[0])
    .replace("ca.crt", cluster.security.caFile)
    .split("\n");
  expect(await run(create)).toBe(created);
  const { stderr, stdout } = await runLogin(wordsOf(login), { environment }, async (url) => {
    await signIn(await open(url), "alice");
  });
  expect(stdout.trim(), stderr).toBe(loggedIn);
  expect(await run("topic list")).toContain("shop.orders");

  const page = await open(`${consoleUrl}/console/topics/shop.orders?live=true`);
  await page.getByText("Log in with single sign-on").click();
  await signIn(page, "alice");
  await page.getByText(/^Live$/).waitFor();

  const membership = `/acme/users/${await idOf("users?username=alice")}/groups/${await idOf("groups?search=shop")}`;
  await keycloak.call("DELETE", membership);
  await page.getByText("No groups").first().waitFor();
  await page.getByText(/^Live$/).waitFor({ state: "hidden" });
  await expect.poll(() => run("topic list")).not.toContain("shop.orders");
  await keycloak.call("PUT", membership);

  await page.getByRole("button", { name: "Log out" }).click();
  await page.getByText("Log in with single sign-on").click();
  await page.locator("#password").waitFor();
});

it("logs in with --device, and logs out", async () => {
  const { stderr, stdout } = await runLogin(["login", "--device"], { environment }, async (url) => {
    const page = await open(url);
    await signIn(page, "bob");
    await page.getByRole("button", { name: "Yes" }).click();
  });
  expect(stdout, stderr).toContain("User:bob (groups: billing)");
  expect(await ottla(["logout"], { environment })).toMatchObject({ code: 0, stderr: "" });
  expect((await ottla(["whoami"], { environment })).stderr).toContain("you are not logged in");
});

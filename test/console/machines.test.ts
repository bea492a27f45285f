/** The picture of twelve brokers in Chromium. `SCREENSHOTS` names a directory for pictures. */
import type { Browser, Locator, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from "vitest";
import type * as contract from "../../console/lib/contract.ts";
import { Admin, Producer } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { accessibilityViolations, LAPTOP, launchBrowser, openTab, PHONE } from "./browser.ts";

const MARKUP = "<img src=x onerror=alert(1)>";
const MACHINES = ["ip-10-0-12-34.eu-west-1.compute.internal", "two", MARKUP];
const IDS = Array.from({ length: 12 }, (_, index) => index + 1);
const WINDOWS = { laptop: LAPTOP, narrow: { width: 900, height: 860 }, phone: PHONE };
const PASSWORD = "sésame";
const GIB = 1024 ** 3;

let cluster: Cluster;
let admin: Admin;
let browser: Browser;
let page: Page;
let defects: string[];

beforeAll(async () => {
  const propertiesOf = (id: number): Record<string, string> => ({
    "broker.machine": MACHINES[(id - 1) % 3] as string,
    "broker.rack": `zone-${(id - 1) % 3}`,
    // Broker 2 alone refuses bob.
    ...(id !== 2 && { "super.users": "User:bob" }),
  });
  cluster = await startCluster({
    brokers: IDS.length,
    controllers: 1,
    secure: true,
    // A frozen broker is not fenced while a test looks at it.
    properties: { "broker.session.timeout.ms": 120_000 },
    brokerProperties: {
      ...Object.fromEntries(IDS.map((id) => [id, propertiesOf(id)])),
      13: { "broker.machine": "control", "broker.rack": "zone-0" },
    },
  });
  browser = await launchBrowser();
  admin = new Admin(cluster.clientOptions);
  const assignment = [
    [1, 2, 3],
    [5, 6, 4],
    [9, 7, 8],
    [10, 11, 12],
    [2, 6, 10],
    [3, 4, 11],
  ];
  await admin.createTopics([{ name: "orders", assignment }]);
  for (const user of ["bob", "carol"]) await admin.createUser(user, PASSWORD);
  await using producer = new Producer(cluster.clientOptions);
  await Promise.all(
    Array.from({ length: 200 }, (_, n) =>
      producer.send({ topic: "orders", key: `${n}`, value: "" }),
    ),
  );
}, 180_000);
afterAll(async () => {
  await browser?.close();
  await admin?.close();
  await cluster?.stop({ graceful: false });
});
beforeEach(async () => {
  ({ page, defects } = await openTab(browser, { ignoreHTTPSErrors: true }));
});
afterEach(async () => {
  await page.unrouteAll({ behavior: "ignoreErrors" });
  await page.close();
  expect(defects).toEqual([]);
});

const shows = (text: string | RegExp, within: Page | Locator = page): Promise<void> =>
  within.getByText(text).first().waitFor();
const machine = (name: string): Locator => page.locator(".picture-machine", { hasText: name });
const nodesOf = (name: string): Promise<string[]> =>
  machine(name).getByRole("listitem").allInnerTexts();
const replicas = (role: string): Locator => page.locator(`.picture-replica[data-role="${role}"]`);

async function logIn(user = "admin", password = cluster.security.password): Promise<void> {
  await page.goto(`${cluster.httpUrl}/console/?topic=orders`);
  await page.getByLabel("User name", { exact: true }).fill(user);
  await page.getByLabel("Password", { exact: true }).fill(password);
  await page.getByRole("button", { name: "Log in", exact: true }).click();
  await page.getByLabel("Replicas of orders").waitFor();
}

/** Changes a response on its way to the page. */
async function rewrite<Body>(path: string, change: (body: Body) => Body): Promise<void> {
  await page.route(`**/api/v1${path}`, async (route) => {
    const response = await route.fetch();
    await route.fulfill(response.ok() ? { json: change(await response.json()) } : { response });
  });
}

async function expectReadable(name: string): Promise<void> {
  const directory = process.env["SCREENSHOTS"];
  expect(await accessibilityViolations(page)).toEqual([]);
  for (const [window, size] of Object.entries(WINDOWS)) {
    await page.setViewportSize(size);
    if (directory !== undefined) {
      await page.emulateMedia({ colorScheme: window === "narrow" ? "dark" : "light" });
      await page.screenshot({
        path: `${directory}/machines-${name}-${window}.png`,
        fullPage: true,
      });
    }
    const overflowing = await page
      .locator("html, .picture, .picture-machine, .picture-role")
      .evaluateAll((all) =>
        all.filter((each) => each.scrollWidth > each.clientWidth).map((each) => each.className),
      );
    expect(overflowing, window).toEqual([]);
  }
}

it("gives each of three machines a column, and shows the controller's machine above them", async () => {
  await logIn();
  await shows("The quorum has only voter 13, so it survives no failure.");
  await expect.poll(() => nodesOf(MARKUP)).toEqual([3, 6, 9, 12].map((id) => `Broker ${id}`));
  expect(await page.locator("thead .picture-host").allInnerTexts()).toEqual(MACHINES);
  expect(await nodesOf("control")).toEqual(["Controller 13 Active"]);
  await shows("Rack zone-1", machine("two"));
  await shows(/Disk (\d+%|full)/, machine("two"));
  await expect
    .poll(() => replicas("leader").locator("p").allInnerTexts())
    .toEqual([1, 5, 9, 10, 2, 3].map((id) => `Broker ${id}`));
  await expectReadable("3x4");
});

it.each([
  ["12x1", 12, (id: number) => `kafka-${id}.example.com`, "Broker 1 · kafka-1.example.com"],
  ["1x12", 1, () => "kafka.example.com", "Broker 1"],
])("fits twelve brokers as %s", async (name, machinesCount, machineOf, label) => {
  await rewrite<contract.Cluster>("/cluster", (body) => ({
    ...body,
    brokers: body.brokers.map((each) => ({ ...each, machine: machineOf(each.id), rack: "" })),
    controllers: [],
  }));
  await rewrite<contract.Disks>("/cluster/disks", ({ disks }) => ({
    disks: disks.map((disk) => ({
      ...disk,
      totalBytes: 100 * GIB,
      usableBytes: (disk.brokerId === 7 ? 9 : 60) * GIB,
    })),
  }));
  await logIn();
  await shows("Disk 91%", machine("Broker 7"));
  expect(await page.locator(".picture-machine").count()).toBe(machinesCount);
  expect(await page.locator(".picture-replica > p").first().innerText()).toBe(label);
  expect(await page.locator(".picture-replica").count()).toBe(18);
  await expectReadable(name);
});

it("tells a broker that refuses from a broker that does not answer", async () => {
  await logIn("bob", PASSWORD);
  await shows("Broker 2 is up, but refuses your requests: User:bob lacks the right to describe");
  await shows(/Brokers up\s*12\s*of 12/);
  await expect.poll(() => replicas("refused").count()).toBe(2);
  await shows(/^Refused$/, page.getByLabel("List of brokers"));
  cluster.freezeBroker(8);
  try {
    await expect
      .poll(() => nodesOf("two"))
      .toEqual(["Broker 2 Refused", "Broker 5", "Broker 8 No answer", "Broker 11"]);
    await expectReadable("refused");
  } finally {
    cluster.thawBroker(8);
  }
});

it("shows no disks to a user without the right, and says when the topic is refused", async () => {
  const acl = {
    principal: "User:carol",
    operation: "describe",
    resourceType: "topic",
    resourceName: "orders",
  } as const;
  await admin.createAcls([acl]);
  const requested: string[] = [];
  page.on("request", (request) => requested.push(request.url()));
  await logIn("carol", PASSWORD);
  await shows("No problem is visible to you.");
  expect(await page.locator(".picture-host").allInnerTexts()).toEqual(MACHINES);
  await admin.deleteAcls([acl]);
  await shows("You have no access to this topic");
  expect(requested.filter((url) => url.endsWith("/disks"))).toEqual([]);
});

/** A service without options runs through a rolling upgrade, a deploy and an outage of its database. */
import { expect } from "vitest";
import { eventually } from "../../../tools/support/eventually.ts";
import { Database, SERVICE_TOPICS, startService } from "../../support/default-service.ts";
import { buildRelease, loadBuild, REPOSITORY, type Release } from "../builds.ts";
import { MixedCluster } from "../mixed-cluster.ts";

const IDS = [1, 2, 3];

export async function expectServiceStaysExact(release: Release): Promise<void> {
  const [old, current] = await Promise.all([buildRelease(release), loadBuild(REPOSITORY)]);
  await using cluster = await MixedCluster.create(IDS.length, {});
  await Promise.all(IDS.map((id) => cluster.start(id, old)));
  const client = { bootstrapServers: cluster.bootstrapServers };
  await using admin = new current.sdk.Admin(client);
  await using queues = new current.sdk.QueueAdmin(client);
  await admin.createTopics(SERVICE_TOPICS);
  const database = new Database();
  const order = async (): Promise<void> => {
    await using producer = new current.sdk.Producer(client);
    await database.order(producer, 20);
  };
  const untilExact = () => eventually("every order is stored", () => database.isExact);

  let stop = await startService(current.sdk, client, database);
  // A broker of 0.6.0 starts a new queue at the end of its topic, so the first order waits for that start.
  await expect
    .poll(() => queues.describe("mail"), { timeout: 60_000 })
    .toMatchObject({ partitions: [{ waiting: 0 }, { waiting: 0 }] });
  await order();
  await untilExact();
  for (const id of IDS) {
    database.isDown = id === 2;
    await Promise.all([order(), cluster.stop(id)]);
    await Promise.all([order(), cluster.start(id, current)]);
  }
  expect(database.failuresCount).toBeGreaterThan(0);
  await untilExact();

  await stop();
  await admin.upgradeCluster();
  for (const { name } of SERVICE_TOPICS)
    await admin.createPartitions({ topic: name, partitions: 5 });
  await order();
  stop = await startService(current.sdk, client, database);
  await untilExact();
  await stop();
  expect(await queues.describe("mail")).toMatchObject({ dead: 0, lost: 0 });
}

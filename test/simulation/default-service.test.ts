/** A service without options stays exact, on virtual time. */
import { expect, test } from "vitest";
import * as sdk from "../../src/client/index.ts";
import { simulate } from "../../src/simulation/index.ts";
import { Database, SERVICE_TOPICS, startService } from "../support/default-service.ts";

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
const cluster = { topics: SERVICE_TOPICS, checkDeterminism: false, maxVirtualMs: 120 * MINUTE_MS };

test("through a late start, a database outage, added partitions and a month's stop", async () => {
  await simulate(cluster, async (sim) => {
    const database = new Database();
    const admin = new sdk.Admin(sim.clientOptions);
    const order = () => database.order(new sdk.Producer(sim.clientOptions), 20);
    const untilExact = () => sim.until(() => database.isExact, { timeoutMs: 10 * MINUTE_MS });
    await order();
    let stop = await startService(sdk, sim.clientOptions, database);
    await untilExact();

    database.isDown = true;
    await order();
    for (let minutes = 0; minutes < 45; minutes++) {
      await sim.runFor(3_000);
      await sim.skip(MINUTE_MS - 3_000);
    }
    expect(database.failuresCount).toBeGreaterThan(100);
    database.isDown = false;
    await untilExact();

    for (const { name } of SERVICE_TOPICS)
      await admin.createPartitions({ topic: name, partitions: 5 });
    await order();
    await untilExact();

    await stop();
    for (const { name } of SERVICE_TOPICS)
      await admin.createPartitions({ topic: name, partitions: 7 });
    await order();
    await sim.skip(31 * DAY_MS);
    await sim.runFor(6 * MINUTE_MS);
    stop = await startService(sdk, sim.clientOptions, database);
    await untilExact();
    expect(await new sdk.QueueAdmin(sim.clientOptions).describe("mail")).toMatchObject({
      dead: 0,
      lost: 0,
    });
    await stop();
  });
});

// Another program takes all free space on every broker.
import { expect, test } from "vitest";
import { clientWriter } from "../../../../tools/sim/clients/client-writer.ts";
import { makeBatch } from "../../../support/storage.ts";
import { PARTITION, TwoDrives } from "../../../support/two-drives.ts";

const IDS = [1, 2, 3];

async function refusal(cluster: TwoDrives) {
  const { bytes: batch } = makeBatch({ baseOffset: 0 });
  const one = { ...PARTITION, batch, acks: -1, timeoutMs: 1_000, writer: clientWriter() } as const;
  const leader = cluster.broker(cluster.state()?.leader ?? -1);
  return (await cluster.world.settle(leader.produce(one))).error;
}

test("producers are told of the full disk, and their retries write no metadata", async () => {
  const cluster = await TwoDrives.withRecords(IDS);
  const fillers = IDS.map((id) => cluster.machine(id).node.disk.fill());
  const retry = async (count: number): Promise<void> => {
    for (let done = 0; done < count; done++) {
      await cluster.world.runFor(1_500);
      expect(await refusal(cluster)).toMatchObject({
        code: "DISK_FULL",
        message: expect.stringContaining("the disk of /one is full"),
      });
    }
  };
  await retry(4);
  expect(cluster.state()?.isr).toHaveLength(1);
  expect(cluster.broker(1).trafficTotals().fullDirectories).toEqual(["/one", "/two"]);
  const { index } = cluster.broker(1).image();
  await retry(6);
  expect(cluster.broker(1).image().index).toBe(index);

  // A replica that waits for space still takes over from a leader that dies.
  const leader = cluster.state()?.leader as number;
  const other = IDS.find((id) => id !== leader) as number;
  cluster.crash(leader);
  await cluster.until(() => ![leader, -1].includes(cluster.state(other)?.leader ?? -1));
  await cluster.run([leader]);
  for (const giveBack of fillers) giveBack();
  await cluster.until(() =>
    IDS.every((id) => cluster.broker(id).trafficTotals().fullDirectories?.length === 0),
  );
  await cluster.inSync();
  await cluster.produce(1);
});

test("brokers that restart on full disks delete a topic", async () => {
  const cluster = await TwoDrives.withRecords(IDS);
  cluster.crash(...IDS);
  for (const id of IDS) cluster.machine(id).node.disk.fill();
  await cluster.run(IDS);
  const request = { topics: [{ name: PARTITION.topic }] };
  await cluster.world.settle(cluster.broker(1).controller("delete-topics", request, 5_000));
  await cluster.until(() =>
    IDS.every((id) => cluster.machine(id).node.disk.list("/one/logs").length === 0),
  );
  expect(IDS.flatMap((id) => cluster.machine(id).fatals)).toEqual([]);
});

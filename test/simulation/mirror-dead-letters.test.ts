/** A mirror carries a queue's default dead-letter topic with the settings that protect it. */
import { expect, test } from "vitest";
import { QueueAdmin, QueueConsumer } from "../../src/client/index.ts";
import { mirror, onTwoSites, type Site } from "../support/mirror-pair.ts";

async function reject({ admin, options, producer }: Site, topic: string): Promise<void> {
  await admin.createTopics([{ name: topic, partitions: 1 }]);
  await producer.send({ topic, value: "job" });
  const queue = new QueueConsumer({ ...options, groupId: "mail", topics: [topic] });
  for await (const job of queue) {
    await job.reject("invalid");
    break;
  }
  await queue.close();
}

async function sourcesOn({ admin }: Site): Promise<string | undefined> {
  const resource = { type: "topic", name: "__dead-letters.mail" } as const;
  const [described] = await admin.describeConfigs([resource]).catch(() => []);
  return described?.entries.find(({ key }) => key === "internal.dead.letter.sources")?.value;
}

test("the letters and their sources reach the mirror, which goes on after a promotion", () =>
  onTwoSites(async ({ a, b, until }) => {
    await reject(a, "x");
    const copier = mirror(a, b, /.*/).run();
    await until(async () => (await sourcesOn(b)) === "x");
    await reject(a, "y");
    await until(async () => (await sourcesOn(b)) === "x,y");
    await mirror(b, a, /.*/).demote();
    await mirror(a, b, /.*/).promote();
    copier.kill();
    await reject(b, "z");
    const queues = new QueueAdmin(b.options);
    await until(async () => (await queues.describe("mail")).dead === 3);
    expect(await sourcesOn(b)).toBe("x,y,z");
  }));

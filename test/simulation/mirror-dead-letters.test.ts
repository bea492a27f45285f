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

test("a letter does not reach the mirror before the source that protects it", () =>
  onTwoSites(async ({ a, b, sleep, until }) => {
    const end = { topic: "__dead-letters.mail", partition: 0, offset: "end" } as const;
    const countOn = async ({ admin }: Site) =>
      (await admin.listOffsets([end]).catch(() => []))[0]?.offset;
    await reject(a, "x");
    await until(async () => (await countOn(a)) === 1);
    const commands = mirror(a, b, /^__dead-letters/);
    const { source } = commands.context;
    const { describeSettings } = source;
    const earlier = await describeSettings([end.topic]);
    // A broker of the source may answer from old metadata.
    source.describeSettings = async (topics) => (topics.length === 0 ? [] : earlier);
    const copier = commands.run();
    await until(async () => (await countOn(b)) === 1);
    await reject(a, "y");
    await until(async () => (await countOn(a)) === 2);
    await sleep(5_000);
    expect([await sourcesOn(b), await countOn(b)]).toEqual(["x", 1]);
    source.describeSettings = describeSettings;
    await until(async () => (await countOn(b)) === 2);
    expect(await sourcesOn(b)).toBe("x,y");
    copier.kill();
  }));

import { Buffer } from "node:buffer";
import { expect, test } from "vitest";
import { shownJob } from "../../../src/api/services/inspect/dead-job.ts";
import type { Admin } from "../../../src/client/admin/admin.ts";
import type { RawRecord } from "../../../src/client/consumer/core/messages.ts";
import { letterPage } from "../../../src/client/queue/admin/letter-pages.ts";
import { letterOf, type QueueClients } from "../../../src/client/queue/admin/letters.ts";
import { redrive } from "../../../src/client/queue/admin/redrive.ts";
import { OttlaError } from "../../../src/core/model/errors.ts";

function letter(
  partition: number,
  offset: number,
  group: string,
  value: string | null = null,
): RawRecord {
  const headers = Object.entries({
    group,
    partition,
    offset,
    topic: value === "gone" ? value : "jobs",
  }).map(([name, text]) => ({ key: `__dlq.errors.${name}`, value: Buffer.from(`${text}`) }));
  const content = { key: null, value: value && Buffer.from(value), headers };
  return { partition, offset, timestamp: (offset * 7) % 11, ...content } as unknown as RawRecord;
}

test.each([1, 7, 1_000])(
  "pages of %i have each letter once, whatever the timestamps and sizes",
  async (limit) => {
    const logs = [300, 0, 9].map((length, partition) =>
      Array.from({ length }, (_, at) => letter(partition, at, at > 20 && at < 290 ? "other" : "g")),
    );
    const read: QueueClients["read"] = async ({ from, partition, to }) =>
      logs[partition]?.slice(from, Math.min(to, from + 3)) ?? [];
    const backlogs = logs.map(({ length: to }, partition) => ({
      topic: "dead",
      topicId: "a",
      partition,
      number: partition,
      from: 0,
      to,
      sent: new Set([4]),
    }));
    const seen: string[] = [];
    let cursor: string | undefined;
    do {
      const page = await letterPage({ read } as QueueClients, "g", backlogs, {
        limit,
        cursor,
        show: letterOf,
        bytesOf: ({ offset }) => (offset % 5 === 0 ? 2e7 : 1),
      });
      expect(page.letters.length).toBeLessThanOrEqual(limit);
      seen.push(...page.letters.map(({ offset, partition }) => `${partition}:${offset}`));
      cursor = page.cursor ?? undefined;
    } while (cursor !== undefined);
    expect([seen.length, new Set(seen).size]).toEqual([38, 38]);
  },
);

test("a cursor is refused once its partitions belong to another topic", async () => {
  const log = [0, 1, 2].map((at) => letter(0, at, "g"));
  const read: QueueClients["read"] = async ({ from, to }) => log.slice(from, to);
  const page = (topicId: string, cursor?: string) => {
    const range = { topic: "dead", partition: 0, from: 0, to: 3 };
    const backlog = { ...range, topicId, number: 0, sent: new Set<number>() };
    return letterPage({ read } as QueueClients, "g", [backlog], {
      limit: 1,
      cursor,
      show: letterOf,
    });
  };
  const cursor = (await page("a")).cursor ?? undefined;
  expect((await page("a", cursor)).letters).toMatchObject([{ offset: 1 }]);
  await expect(page("b", cursor)).rejects.toMatchObject({ field: "cursor" });
});

function adminOf(dead: readonly RawRecord[]) {
  let marks: unknown = [];
  return {
    clusterTime: async () => 1_000,
    describeGroups: async () => [{ type: "share", members: [] }],
    describeGroupConfigs: async () => [{ key: "errors.deadletterqueue.topic.name", value: "dead" }],
    describeTopics: async ([name]: string[]) =>
      name === "dead" ? [{ partitions: [{ leader: 1 }] }] : [],
    listShareGroupOffsets: async () => [{ topic: "jobs" }],
    listOffsets: async ([one]: [{ offset: string }]) => [
      { partition: 0, offset: one.offset === "end" ? dead.length : 0 },
    ],
    listGroupOffsets: async () => marks,
    alterGroupOffsets: async (_: string, given: unknown) => {
      marks = given;
    },
  } as unknown as Admin;
}

test("a redrive sends the valid jobs of a refused batch, and none that it cannot mark", async () => {
  const dead = Array.from({ length: 2_400 }, (_, at) => letter(0, at, "g", `${at}`));
  const sent: number[] = [];
  let batch: number[] = [];
  const clients: QueueClients = {
    admin: adminOf(dead),
    read: async ({ from, to }) => dead.slice(from, to),
    send: async (_, { value }) => {
      const own = batch;
      own.push(Number(value));
      await Promise.resolve();
      batch = [];
      if (own.some((one) => one % 2 === 0)) throw new OttlaError("INVALID_RECORD", "no key");
      sent.push(Number(value));
    },
  };
  const admin = { ...clients.admin, alterGroupOffsets: () => Promise.reject(new Error("denied")) };
  await expect(redrive({ ...clients, admin }, "g", undefined)).rejects.toThrow("denied");
  expect(sent).toEqual([]);
  for (const _ of [1, 2]) await expect(redrive(clients, "g", undefined)).rejects.toThrow("no key");
  expect(sent.length).toBeGreaterThan(500);
  expect(sent).toEqual(sent.map((_, at) => 2 * at + 1));
});

test("a redrive compresses, fetches missing content, and passes refused letters without repeating a job", async () => {
  const dead = ["zipped", "huge", null, "gone", ...Array(2_000).fill("more")].map((value, at) =>
    letter(0, at, "g", value),
  );
  let isRefusing = true;
  const sent: string[] = [];
  const admin = adminOf(dead);
  const clients: QueueClients = {
    admin,
    read: async ({ from, to, topic }) =>
      topic === "dead" ? dead.slice(from, to) : [letter(0, from, "", "original")],
    send: async (_, { value }, compression) => {
      const isLarge =
        `${value}` === "huge" ? isRefusing : `${value} ${compression}` === "zipped none";
      if (isLarge) throw new OttlaError("MESSAGE_TOO_LARGE", "no");
      sent.push(`${value}`);
    },
  };
  await expect(redrive(clients, "g", undefined)).rejects.toThrow(
    /0:3 names the topic "gone".*back: 2002/,
  );
  isRefusing = false;
  await expect(redrive(clients, "g", undefined)).rejects.toThrow("sent back: 1)");
  expect(await admin.listGroupOffsets("g.redrive")).toMatchObject([
    { offset: 3, metadata: "4-2003" },
  ]);
  expect(sent.filter((value) => value !== "more").sort((a, b) => a.localeCompare(b))).toEqual([
    "huge",
    "original",
    "zipped",
  ]);
});

test("text stays text when it is cut, and other bytes become base64", () => {
  const job = {
    ...letterOf(letter(0, 0, "g")),
    key: Uint8Array.of(255),
    value: Buffer.from("1é€"),
    headers: [],
  };
  expect(shownJob(job, 4)).toMatchObject({
    key: "/w==",
    keyEncoding: "base64",
    value: "1é",
    valueEncoding: "text",
    truncated: true,
  });
});

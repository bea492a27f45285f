import { Buffer } from "node:buffer";
import { expect, test } from "vitest";
import { shownJob } from "../../../src/api/services/inspect/dead-job.ts";
import type { Admin } from "../../../src/client/admin/admin.ts";
import type { RawRecord } from "../../../src/client/consumer/core/messages.ts";
import { clientEnvironment } from "../../../src/client/environment.ts";
import { letterPage } from "../../../src/client/queue/admin/letter-pages.ts";
import { letterOf, type QueueClients } from "../../../src/client/queue/admin/letters.ts";
import { CLAIM_MS } from "../../../src/client/queue/admin/marks.ts";
import { OwnLetters } from "../../../src/client/queue/admin/own-letters.ts";
import { discard, redrive } from "../../../src/client/queue/admin/redrive.ts";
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

const { random, timers } = clientEnvironment();
const PORTS = { random, timers, allows: () => true };
const ALL = { letters: "all" } as const;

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
    ...PORTS,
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
  await expect(redrive({ ...clients, admin }, "g", ALL)).rejects.toThrow("denied");
  expect(sent).toEqual([]);
  await expect(redrive(clients, "g", ALL)).rejects.toThrow(
    /no key.*sent back: [1-9].*stopped early/,
  );
  await expect(redrive(clients, "g", ALL)).rejects.toThrow("no key (letters sent back: 0;");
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
    ...PORTS,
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
  await expect(redrive(clients, "g", ALL)).rejects.toThrow(
    /0:3 names the topic "gone".*sent back: 2002; refused: 2/,
  );
  isRefusing = false;
  await expect(redrive(clients, "g", ALL)).rejects.toThrow("sent back: 1; refused: 1");
  expect(await admin.listGroupOffsets("g.redrive")).toMatchObject([
    { offset: 3, metadata: "4-2003" },
  ]);
  expect(sent.filter((value) => value !== "more").sort((a, b) => a.localeCompare(b))).toEqual([
    "huge",
    "original",
    "zipped",
  ]);
});

test("a claim that stands still is taken over, and its holder then stops", async () => {
  const dead = Array.from({ length: 300 }, (_, at) => letter(0, at, "g", `${at}`));
  const [isSending, thaw] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  let [sentCount, sleptMs] = [0, 0];
  const clients = {
    ...PORTS,
    admin: adminOf(dead),
    timers: {
      every: () => ({ cancel() {} }),
      sleep: async (ms: number) => {
        sleptMs += ms;
      },
    },
    read: async ({ from, to }: { from: number; to: number }) => dead.slice(from, to),
    send: async () => {
      isSending.resolve();
      await thaw.promise;
      sentCount++;
    },
  } as unknown as QueueClients;
  const frozen = redrive(clients, "g", ALL);
  await isSending.promise;
  expect(await discard(clients, "g", ALL)).toMatchObject({ outcome: "done", discarded: 300 });
  expect(sleptMs).toBe(CLAIM_MS);
  thaw.resolve();
  await expect(frozen).rejects.toThrow(/taken over.*sent back before that: 250/);
  expect(sentCount).toBe(250);
  expect(await clients.admin.listGroupOffsets("g.redrive")).toMatchObject([
    { offset: 300, metadata: "" },
  ]);
});

test("a count leaves out others' letters, continues where it stopped, and reads no letter twice", async () => {
  const value = { length: 1024 * 1024 };
  const dead = Array.from({ length: 50 }, (_, at) => ({
    ...letter(0, at, at % 5 ? "g" : "other"),
    value,
  }));
  let readCount = 0;
  const read = async ({ from }: { from: number }) => {
    readCount++;
    return [dead[from] as RawRecord];
  };
  const place = { topic: "dead", topicId: "a", partition: 0, number: 0, to: 50 };
  const own = new OwnLetters();
  const count = (from: number, ...sent: number[]) =>
    own.count({ read }, "g", [{ ...place, from, sent: new Set(sent) }]);
  expect(await count(0)).toMatchObject({ count: 25, complete: false, backlogs: [{ to: 32 }] });
  expect(await count(0)).toMatchObject({ count: 40, complete: true });
  expect(await count(7, 10, 11)).toMatchObject({ count: 34, complete: true });
  expect(readCount).toBe(50);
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

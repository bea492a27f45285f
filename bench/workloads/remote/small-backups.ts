/** A restore after many small backups, against one backup of the same records, from a distant store. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { PACKAGE_ROOT } from "../../../src/adapters/system/package-root.ts";
import { Admin, Producer } from "../../../src/client/index.ts";
import { startCluster } from "../../../src/testing/index.ts";
import type { Figure } from "../../report.ts";
import { secondsOf } from "./loads.ts";

const BACKUPS_COUNT = 1_000;
const REQUEST_MS = 50;
const PAGE_COUNT = 1_000;
const RECORDS = Array.from({ length: 10 }, () => ({ value: new Uint8Array(1_000) }));

type Objects = ReadonlyMap<string, Buffer>;

export async function smallBackups(runs: number, scale: number): Promise<Figure[]> {
  const count = Math.ceil(BACKUPS_COUNT * scale);
  const [afterMany, afterOne] = await Promise.all([backUp(count, 1), backUp(1, count)]);
  const many: number[] = [];
  const one: number[] = [];
  for (let run = 0; run < runs; run++) {
    many.push(await restoreSeconds(afterMany));
    one.push(await restoreSeconds(afterOne));
  }
  const name = `restore after ${count} small backups`;
  const note = `${REQUEST_MS} ms per request; target: 3x at most`;
  return [
    { name, unit: "s", values: many },
    { name: "restore after one backup", unit: "s", values: one },
    {
      name: `${name} / after one`,
      unit: "x",
      values: many.map((value, run) => value / one[run]!),
      note,
    },
  ];
}

async function backUp(backupsCount: number, batchesCount: number): Promise<Objects> {
  const folder = await mkdtemp(join(tmpdir(), "ottla-bench-"));
  try {
    const properties = { "remote.log.storage.url": pathToFileURL(folder).href };
    await using cluster = await startCluster({ brokers: 1, properties });
    await using admin = new Admin(cluster.clientOptions);
    await using producer = new Producer({ ...cluster.clientOptions, lingerMs: 0 });
    await admin.createTopics([{ name: "orders", partitions: 1 }]);
    for (let backup = 0; backup < backupsCount; backup++) {
      for (let batch = 0; batch < batchesCount; batch++)
        await producer.sendBatch("orders", RECORDS);
      await admin.createBackup();
    }
    await cluster.stop();
    const objects = new Map<string, Buffer>();
    for (const entry of await readdir(folder, { recursive: true, withFileTypes: true })) {
      const path = join(entry.parentPath, entry.name);
      if (entry.isFile()) objects.set(relative(folder, path), await readFile(path));
    }
    return objects;
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/** The time of the whole command. */
async function restoreSeconds(objects: Objects): Promise<number> {
  await using server = distantStore(objects).listen(0, "127.0.0.1");
  await once(server, "listening");
  await using target = await startCluster({ brokers: 1 });
  const url = `s3://bench?endpoint=http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const command = join(PACKAGE_ROOT, "dist", "cli", "ottla.cjs");
  const words = [command, "cluster", "restore", url, "-b", target.bootstrapServers.join()];
  const env = { AWS_ACCESS_KEY_ID: "bench", AWS_SECRET_ACCESS_KEY: "bench" };
  return await secondsOf(() => promisify(execFile)(process.execPath, words, { env }));
}

/** S3's reads from memory, so that the server takes little CPU from the command. */
function distantStore(objects: Objects): Server {
  return createServer(async (request, response) => {
    const { pathname, searchParams } = new URL(request.url ?? "", "http://127.0.0.1");
    const key = decodeURIComponent(pathname).slice("/bench/".length);
    const [start = 0, last = Infinity] = request.headers.range?.match(/\d+/g)?.map(Number) ?? [];
    await sleep(REQUEST_MS);
    if (request.headers.range)
      response.writeHead(206, { "content-range": `bytes ${start}-${last}/*` });
    response.end(
      key === "" ? listing(objects, searchParams) : objects.get(key)?.subarray(start, last + 1),
    );
  });
}

function listing(objects: Objects, query: URLSearchParams): string {
  const prefix = query.get("prefix") ?? "";
  const folderOf = (key: string): string =>
    key.slice(0, key.indexOf("/", prefix.length) + 1) || key;
  const keys = [...objects.keys()].filter((key) => key.startsWith(prefix));
  const names = query.has("delimiter") ? [...new Set(keys.map(folderOf))] : keys;
  const end = Number(query.get("continuation-token")) + PAGE_COUNT;
  const tag = (name: string, ...parts: unknown[]): string => `<${name}>${parts.join("")}</${name}>`;
  const modified = tag("LastModified", new Date().toISOString());
  const entries = names
    .slice(end - PAGE_COUNT, end)
    .map((name) =>
      objects.has(name)
        ? tag("Contents", tag("Key", name), tag("Size", objects.get(name)?.length), modified)
        : tag("CommonPrefixes", tag("Prefix", name)),
    );
  return tag(
    "ListBucketResult",
    tag("IsTruncated", end < names.length),
    tag("NextContinuationToken", end),
    ...entries,
  );
}

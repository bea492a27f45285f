/** Reads a whole topic through each interface of the gateway. Each reader returns its number of records. */
import { Client, credentials } from "@grpc/grpc-js";
import type { RecordPage } from "../../../src/api/http/v1/records-contract.ts";
import { ottla } from "../../../src/gen/ottla.js";
import type { Cluster } from "../../../src/testing/index.ts";

async function fetchJson<Result>(url: string): Promise<Result> {
  const response = await fetch(url);
  if (response.status !== 200) throw new Error(await response.text());
  return (await response.json()) as Result;
}

export async function readPages(
  { httpUrl }: Cluster,
  topic: string,
  query: Readonly<Record<string, string>>,
): Promise<{ readonly returned: number; readonly scanned: number }> {
  const url = `${httpUrl}/api/v1/topics/${topic}/records?${new URLSearchParams(query)}`;
  const counts = { returned: 0, scanned: 0 };
  for (let next = url; ;) {
    const { cursor, done, records, scanned, unchecked } = await fetchJson<RecordPage>(next);
    if (unchecked !== null) throw new Error(unchecked.reason);
    counts.returned += records.length;
    counts.scanned += scanned;
    if (done) return counts;
    next = `${url}&cursor=${cursor}`;
  }
}

export async function readRestProxy(
  { httpUrl }: Cluster,
  { partitions, topic }: { readonly topic: string; readonly partitions: number },
  maxBytes: number,
): Promise<number> {
  let count = 0;
  for (let partition = 0; partition < partitions; partition++) {
    const url = `${httpUrl}/topics/${topic}/partitions/${partition}/records?max_bytes=${maxBytes}`;
    for (let offset = 0; ;) {
      const records = await fetchJson<{ offset: number }[]>(`${url}&offset=${offset}`);
      const last = records.at(-1);
      if (last === undefined) break;
      count += records.length;
      offset = last.offset + 1;
    }
  }
  return count;
}

export async function readGrpc({ bootstrapServers }: Cluster, topic: string): Promise<number> {
  const { ReadRequest, ReadResponse } = ottla.v1;
  const client = new Client(bootstrapServers[0] as string, credentials.createInsecure());
  try {
    const responses = client.makeServerStreamRequest(
      "/ottla.v1.Records/Read",
      (request: { topic: string }) => Buffer.from(ReadRequest.encode(request).finish()),
      (bytes) => ReadResponse.decode(bytes),
      { topic },
    );
    let count = 0;
    for await (const { records } of responses) count += records.length;
    return count;
  } finally {
    client.close();
  }
}

/** The SDK and librdkafka write and read over a long link, to brokers that are close together. */
import { PACKAGE_ROOT } from "../../../src/adapters/system/package-root.ts";
import { ClientProcess } from "../../clients/client-process.ts";
import { BATCH_BYTES, PARTITIONS } from "../../clients/drivers.ts";
import { inTurn } from "../../in-turn.ts";
import { createTopic } from "../../peers/kafka-requests.ts";
import { Kload } from "../../peers/kload.ts";
import { kloadProgram } from "../../peers/toolchain.ts";
import type { Figure } from "../../report.ts";
import { ROUND_TRIPS_MS, type Site, startOttla } from "./site.ts";

const VALUE_BYTES = 1_024;
const WRITE_SECONDS = 4;
const BACKLOG_RECORDS = 300_000;

export async function distantClients(site: Site): Promise<Figure[]> {
  const { network, runs, scale } = site;
  const ottla = await startOttla(site);
  const facts = { driver: "sdk", directory: PACKAGE_ROOT, node: process.execPath } as const;
  using sdk = await ClientProcess.start(ottla, facts);
  const kload = new Kload(kloadProgram(), ottla.kafkaBootstrapServers, [
    `batch.size=${BATCH_BYTES}`,
  ]);
  await createTopic(ottla.kafkaBootstrapServers, "written", { partitions: PARTITIONS });
  const valueBytes = VALUE_BYTES;
  const { topic, records } = await sdk.produce({ valueBytes, records: BACKLOG_RECORDS * scale });
  const seconds = Math.ceil(WRITE_SECONDS * scale);
  const timed = { valueBytes, durationMs: seconds * 1_000, records: Number.MAX_SAFE_INTEGER };
  const loads = {
    writing: {
      sdk: async () => (await sdk.produce(timed)).recordsPerSecond,
      kload: async () => {
        const written = await kload.bulk("written", valueBytes, seconds);
        return written.records / written.seconds;
      },
    },
    reading: {
      sdk: async () => (await sdk.consume(topic, { valueBytes, records })).recordsPerSecond,
      kload: async () =>
        records / (await kload.wholeRead(topic, records, { first: 0, count: PARTITIONS })),
    },
  };
  // Writing the backlog has warmed up the SDK's producer.
  for (const warmUp of [loads.writing.kload, loads.reading.sdk, loads.reading.kload])
    await warmUp();
  const inMegabytes = (measure: () => Promise<number>) => async () =>
    ((await measure()) * valueBytes) / 1e6;
  const figures: Figure[] = [];
  for (const roundTripMs of ROUND_TRIPS_MS) {
    await network.between(network.client, ottla.hosts, { roundTripMs });
    for (const [name, load] of Object.entries(loads)) {
      for (let run = 0; run < runs; run++) {
        const title = `${name} at ${roundTripMs} ms`;
        figures.push(
          ...(await inTurn(
            title,
            run,
            ["SDK", inMegabytes(load.sdk)],
            ["librdkafka", inMegabytes(load.kload)],
          )),
        );
      }
    }
  }
  return figures;
}

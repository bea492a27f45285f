/** A leader appends only what its followers can take soon, and keeps each sender's order. */

import { clientWriter, newSender } from "../../clients/client-writer.ts";
import { DEDICATED_CONTROLLER, scenario, TOPIC } from "../script/script.ts";

const A = 2;
const LINK_BYTES_PER_SECOND = 4_000_000;
const SENDERS_COUNT = 6;
const SIZES_BYTES = [500_000, 500_000, 500_000, 500_000, 10];

export const writeFlood = scenario(
  "write-flood",
  "producers send more than a slow link replicates: they wait, and a small write passes them",
  DEDICATED_CONTROLLER,
  async (script) => {
    const { clients, cluster } = script;
    await script.produce("first");
    const { partitionEpoch } = script.partition;
    const release = cluster.network.limitBandwidth(cluster.nodeOf(A), LINK_BYTES_PER_SECOND);
    let answersCount = 0;
    const send = (name: string, sizesBytes: readonly number[]): number[] => {
      const writer = clientWriter({ sender: newSender() });
      const request = { topic: TOPIC, partition: 0, acks: -1, timeoutMs: 30_000, writer } as const;
      const producer = clients.producer();
      const batches = sizesBytes.map(
        (bytes, at) =>
          clients.prepare(`${name} ${at}`.padEnd(bytes), { key: name, producer }).bytes,
      );
      const offsets: number[] = [];
      clients.call(
        A,
        `writes of ${name}`,
        (api) => Promise.all(batches.map((batch) => api.produce({ batch, ...request }))),
        (results) => {
          offsets.push(...results.map(({ baseOffset }) => baseOffset));
          answersCount++;
        },
      );
      return offsets;
    };
    const floods = Array.from({ length: SENDERS_COUNT }, (_, id) =>
      send(`bulk ${id}`, SIZES_BYTES),
    );
    await script.wait(500);
    const small = send("small", [10]);
    await script.until("every sender has its answers", () => answersCount > SENDERS_COUNT, 30_000);
    for (const offsets of [small, ...floods]) {
      const isOrdered = offsets.every((offset, at) => offset > (offsets[at - 1] ?? 0));
      script.expect("a sender's batches are written in order", isOrdered, offsets.join());
    }
    const passedCount = floods.flat().filter((offset) => offset > (small[0] as number)).length;
    script.expect("the small write passes the flood", passedCount > SENDERS_COUNT);
    script.expectEqual("the ISR has not changed", script.partition.partitionEpoch, partitionEpoch);
    release();
    await script.untilAtRest();
  },
);

/** CVE-2018-1288: a client that says it is a replica moved the high watermark. */
import type { FetchProgress } from "../../../../src/core/replica/messages.ts";
import { RoguePeer } from "../script/rogue-peer.ts";
import { DEDICATED_CONTROLLER, type Script, scenario } from "../script/script.ts";

const [A, B, C] = [2, 3, 4];

export const impersonation = scenario(
  "impersonation",
  "who is no replica moves no high watermark: not by reading at the clients' listener, nor as a former life or of another cluster",
  DEDICATED_CONTROLLER,
  async (script) => {
    await script.produce("m1");
    script.cut([A], [B, C]);
    const waits = script.send("m2", { timeoutMs: 20_000 });
    // The followers' own streams have broken, and they are still in the ISR.
    await script.wait(3_300);
    script.expectEqual("all are in the ISR", script.isr, `${A},${B},${C}`);
    const end = await script.read({ offset: 2 });
    script.expectEqual("reading at the end of the log says nothing of a replica", end.values, []);
    const roguePeer = new RoguePeer(script);
    const { clusterId = "" } = script.image;
    for (const id of [B, C]) {
      const epoch = script.image.brokers.get(id)?.epoch ?? -1;
      for (const [cluster, brokerEpoch] of [
        [clusterId, epoch - 1],
        ["another", epoch],
      ] as const) {
        const stream = roguePeer.follow(A);
        stream.say({ type: "hello", brokerId: id, brokerEpoch, clusterId: cluster });
        stream.say({ type: "start", partitions: [startOf(script)] });
        stream.say({ type: "progress", partitions: [PROGRESS], creditBytes: 0 });
        await script.until("the stranger is sent away", () => stream.ended, 500);
      }
    }
    script.expectEqual("m2 is not acknowledged", waits.outcome, "waiting");
    script.expectEqual(
      "the high watermark is where it was",
      (await script.read()).highWatermark,
      1,
    );
    script.join([A], [B, C]);
    script.expectEqual("with B and C it is", await script.answer(waits, 20_000), "acknowledged");
  },
);

const PROGRESS: FetchProgress = { handle: 1, receivedEnd: 2, durableEnd: 2, logStartOffset: 0 };

function startOf(script: Script) {
  const { topicId, partition } = script;
  const { leaderEpoch } = partition;
  const at = { fetchOffset: 2, lastFetchedEpoch: leaderEpoch, logStartOffset: 0 };
  return { handle: 1, topicId, partition: 0, leaderEpoch, ...at };
}

/** A broker that starts with a broken disk must report it before its replicas are relied on. */
import { DEDICATED_CONTROLLER, scenario } from "../script/script.ts";

const [CONTROLLER, A, B, C] = [1, 2, 3, 4];

export const brokenDiskAtStart = scenario(
  "broken-disk-at-start",
  "power fails everywhere, and the first replica to be back cannot open its log: the next one leads",
  { ...DEDICATED_CONTROLLER, minIsr: 1 },
  async (script) => {
    await script.produce("m1");
    script.losePower(CONTROLLER, A, B, C);
    script.start(CONTROLLER);
    await script.until("nobody leads", () => script.leader === -1);
    script.expectEqual("all are eligible", script.elr, `${A},${B},${C}`);
    const { disk } = script.broker(A).node;
    disk.arm("open-error", { path: "/data/logs/", times: Number.POSITIVE_INFINITY });
    script.start(A);
    await script.until("A is unfenced", () => script.image.brokers.get(A)?.fenced === false);
    await script.wait(1_000);
    script.start(B);
    await script.untilLeader(B);
    script.expectEqual("nothing is lost", await script.everything(), ["m1"]);
  },
);

/**
 * A broker dies at each step of a segment swap (`src/server/storage/segments/swap.ts`): the write, the sync,
 * the intent, the renames and the cleanup. P20 checks the log after the restart.
 */
import type { CrashAt } from "../../../../src/simulation/world/crash-points.ts";
import { type Script, type ScriptShape, scenario } from "../script/script.ts";

const COMPACTED: ScriptShape = {
  configs: {
    "cleanup.policy": "compact",
    "internal.segment.bytes": "700",
    "min.cleanable.dirty.ratio": "0",
    "delete.retention.ms": "0",
  },
  overrides: { properties: new Map([["log.cleaner.backoff.ms", "50"]]) },
};
const KEYS_COUNT = 3;
const ROUND_RECORDS = 12;

const STEPS: readonly Pick<CrashAt, "kind" | "stage" | "detail" | "n">[] = [
  { kind: "write", stage: "completed", detail: ".cleaned" },
  { kind: "sync", stage: "issued", detail: ".cleaned" },
  { kind: "sync", stage: "completed", detail: ".cleaned" },
  { kind: "store-close", stage: "completed", detail: ".cleaned" },
  { kind: "rename", stage: "issued", detail: "/logs/orders" },
  { kind: "rename", stage: "completed", detail: "/logs/orders" },
  { kind: "rename", stage: "issued", detail: "/logs/orders", n: 2 },
  { kind: "rename", stage: "completed", detail: "/logs/orders", n: 2 },
  { kind: "rename", stage: "completed", detail: "/logs/orders", n: 3 },
  { kind: "remove", stage: "issued", detail: ".deleted" },
  { kind: "remove", stage: "completed", detail: ".deleted" },
];

export const crashAmidACleaning = scenario(
  "crash-amid-a-cleaning",
  "a broker dies at each step of a cleaning: the last value of each key is there, at its offset",
  COMPACTED,
  async (script) => {
    const writer = new KeyedWriter(script);
    for (const [index, point] of STEPS.entries()) {
      const victim = script.replicas[index % script.replicas.length] as number;
      const { node } = script.broker(victim);
      const how = index % 2 === 0 ? "power loss" : "crash";
      let died = false;
      const then = (): void => {
        died = true;
        if (how === "crash") script.kill(victim);
        else script.losePower(victim);
      };
      const disarm = node.crashAt({ ...point, then });
      for (let round = 0; round < 10 && !died; round++) {
        await writer.round();
        await script.wait(150);
      }
      disarm();
      script.expect("it died there", died, JSON.stringify(point));
      const epoch = script.image.brokers.get(victim)?.epoch;
      script.start(victim);
      const isBack = (): boolean => script.image.brokers.get(victim)?.epoch !== epoch;
      await script.until("it is registered anew", isBack, 30_000);
      await script.untilAtRest();
    }
    await writer.round();
    await script.wait(500);
  },
);

export const cleaningBelowHighWatermark = scenario(
  "cleaning-below-the-high-watermark",
  "a leader without followers takes what nobody else has: its cleaner leaves it alone",
  COMPACTED,
  async (script) => {
    const writer = new KeyedWriter(script);
    await writer.round();
    const { leader } = script;
    const others = script.replicas.filter((id) => id !== leader);
    script.cut([leader], others);
    for (let count = 0; count < ROUND_RECORDS; count++) writer.send(1);
    await script.wait(1_000);
    await script.until("another one leads", () => script.leader !== leader);
    script.join([leader], others);
    await script.untilAtRest();
    await writer.round();
  },
);

class KeyedWriter {
  readonly #script: Script;
  #count = 0;

  constructor(script: Script) {
    this.#script = script;
  }

  /** Records of the same few keys; what they replace need not be read again. */
  async round(): Promise<void> {
    const { clients } = this.#script;
    const sent = Array.from({ length: ROUND_RECORDS }, () => this.send(-1));
    // A leader that dies with them in hand answers nothing.
    const asked = this.#script.broker(this.#script.leader);
    const isOver = (): boolean =>
      asked.running === undefined || sent.every(({ outcome }) => outcome !== "waiting");
    await this.#script.until("a round is answered", isOver, 20_000);
    clients.forget();
  }

  send(acks: 1 | -1) {
    const { clients, leader } = this.#script;
    const key = `key ${this.#count % KEYS_COUNT}`;
    const sent = clients.prepare(`${this.#count++}`.padEnd(60), {
      acks,
      key,
      producer: { producerId: -1, producerEpoch: -1, sequence: -1 },
    });
    clients.dispatch(sent, { to: leader });
    return sent;
  }
}

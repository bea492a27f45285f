/** acks=all means fsynced, not received; on the leader as on its followers. */
import { DEDICATED_CONTROLLER, type Script, scenario } from "../script/script.ts";

const [A, B, C] = [2, 3, 4];
const QUICK = { readMs: 0.1, writeMs: 0.1, syncMs: 0.8 };
/** Without outliers: one that is 50 times as long is a hung disk, and gets its broker fenced. */
const SLOW = { ...QUICK, syncMs: 60, tailOneIn: 0 };

export const slowDisks = scenario(
  "slow-disks",
  "records arrive while the disks of others still write the ones before: none is acknowledged too early",
  DEDICATED_CONTROLLER,
  async (script) => {
    await script.produce("m1");
    await play(script, [B, C], "followers");
    await play(script, [A], "leader");
  },
);

async function play(script: Script, slow: readonly number[], who: string): Promise<void> {
  for (const id of slow) script.broker(id).node.disk.latency = SLOW;
  const sent = [1, 2, 3, 4].map((count) => `${who} ${count}`);
  for (const value of sent) {
    script.send(value, { timeoutMs: 20_000 });
    await script.wait(6);
  }
  await script.until("all are acknowledged", () =>
    sent.every((value) => script.clients.acknowledged.includes(value)),
  );
  for (const id of slow) script.broker(id).node.disk.latency = QUICK;
}

/**
 * Preloaded into the broker under test. Each message on the IPC channel is answered with the costs
 * since the previous one. A turn is measured in CPU time, so a busy machine does not lengthen it.
 */
import { existsSync, readFileSync } from "node:fs";
import { isMainThread } from "node:worker_threads";

const SCHEDSTAT = "/proc/thread-self/schedstat";
const hasSchedstat = existsSync(SCHEDSTAT);

/** Where the system does not count by thread, the other threads are included. */
function loopCpuMs() {
  if (hasSchedstat) return Number.parseInt(readFileSync(SCHEDSTAT, "latin1"), 10) / 1e6;
  const { system, user } = process.cpuUsage();
  return (system + user) / 1_000;
}

if (isMainThread) {
  let [startMs, lastMs, turnMs, peakBytes] = [0, loopCpuMs(), 0, 0];
  const sample = () => {
    const nowMs = loopCpuMs();
    turnMs = Math.max(turnMs, nowMs - lastMs);
    lastMs = nowMs;
    peakBytes = Math.max(peakBytes, process.memoryUsage.rss());
  };
  setInterval(sample, 5).unref();
  process.on("message", () => {
    sample();
    process.send({ turnMs, cpuMs: lastMs - startMs, peakBytes });
    [startMs, turnMs, peakBytes] = [lastMs, 0, 0];
  });
  process.on("disconnect", () => process.exit(1));
}

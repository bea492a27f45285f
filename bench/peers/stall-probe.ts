/** Loaded into a broker with `--import`. At SIGUSR2 it logs the longest event loop delay since the last signal. */
import { monitorEventLoopDelay } from "node:perf_hooks";

const delays = monitorEventLoopDelay({ resolution: 1 });
delays.enable();
process.on("SIGUSR2", () => {
  process.stderr.write(`longest stall: ${delays.max / 1e6} ms\n`);
  delays.reset();
});

import { afterAll, vi } from "vitest";

// Brokers take `KAFKA_...` for their settings and refuse what they do not know, as `KAFKA_PEER` in the
// shell of somebody who also runs `npm run compat`.
for (const name of Object.keys(process.env)) {
  if (name.startsWith("KAFKA_")) delete process.env[name];
}

// The next file may run in the same worker.
afterAll(() => void vi.unstubAllEnvs().useRealTimers());

// Each broker's logger listens to these for good, and a shared worker creates many loggers.
for (const emitter of [process, process.stdout]) emitter.setMaxListeners(0);

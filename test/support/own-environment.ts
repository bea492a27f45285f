import { realpathSync } from "node:fs";
import { tmpdir } from "node:os";
import { afterAll, vi } from "vitest";

// Brokers take `KAFKA_...` for their settings and refuse what they do not know, as `KAFKA_PEER` in the
// shell of somebody who also runs `npm run compat`.
for (const name of Object.keys(process.env)) {
  if (name.startsWith("KAFKA_")) delete process.env[name];
}

// Test servers are on loopback, while npm may need the developer's proxy.
const direct = process.env["no_proxy"] || process.env["NO_PROXY"];
if (direct !== "*" && Object.keys(process.env).some((name) => /^https?_proxy$/i.test(name))) {
  const hosts = new Set([...(direct?.split(",") ?? []), "127.0.0.1", "localhost"]);
  process.env["no_proxy"] = [...hosts].join();
}

// On macOS the temporary directory is behind a link, and child processes report its real path.
if (process.platform === "darwin") process.env["TMPDIR"] = realpathSync(tmpdir());

// The next file may run in the same worker.
afterAll(() => void vi.unstubAllEnvs().useRealTimers());

// Each broker's logger listens to these for good, and a shared worker creates many loggers.
for (const emitter of [process, process.stdout]) emitter.setMaxListeners(0);

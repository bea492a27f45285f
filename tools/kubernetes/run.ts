/** `run.js DIRECTORY SCENARIO...`, which the script `test` starts inside the cluster's network. */
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { diagnosis, reset, run, type Scene } from "./cluster.ts";
import { install } from "./scenarios/install.ts";
import { mirror } from "./scenarios/mirror.ts";
import { operators } from "./scenarios/operators.ts";
import { secure, secureUpgrade } from "./scenarios/secure.ts";
import { upgrade } from "./scenarios/upgrade.ts";

const SCENARIOS = { install, operators, mirror, upgrade, secure, "secure-upgrade": secureUpgrade };
const [work = "", ...names] = process.argv.slice(2);
let failures = 0;

async function step(name: string, body: () => Promise<unknown>): Promise<void> {
  const beganMs = performance.now();
  try {
    await body();
    console.log(`ok      ${name} (${Math.round((performance.now() - beganMs) / 1_000)} s)`);
  } catch (thrown) {
    failures++;
    console.log(`FAILED  ${name}: ${String(thrown)}\n${await diagnosis()}`);
  }
}

await run("kubectl label --overwrite ns default pod-security.kubernetes.io/enforce=restricted");
for (const [index, name] of names.entries()) {
  if (index > 0) await reset();
  const scene: Scene = {
    directory: join(work, name),
    step: (title, body) => step(`${name}: ${title}`, body),
  };
  mkdirSync(scene.directory, { recursive: true });
  await step(`${name} ran to its end`, () => SCENARIOS[name as keyof typeof SCENARIOS](scene));
}
// The clients of a failed scenario may still be retrying.
process.exit(failures === 0 ? 0 : 1);

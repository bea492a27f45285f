// Runs one example for 50 seeds: node examples/simulation/run.js double-charge [--fixed]
import { SimulationError, simulate } from "ottla/simulation";

const NAMES = [
  "double-charge",
  "lost-job",
  "duplicate-send",
  "lost-write",
  "half-transfer",
  "lost-payment",
];
const [name = "", flag] = process.argv.slice(2);
if (!NAMES.includes(name) || (flag !== undefined && flag !== "--fixed")) {
  console.error(`usage: node run.js ${NAMES.join("|")} [--fixed]`);
  process.exit(2);
}

const { close, options, test } = await import(`./${name}.js`);
try {
  const results = await simulate({ ...options, seeds: 50 }, (sim) => test(sim, flag === "--fixed"));
  const faults = results.flatMap((result) => result.faults);
  const share = results.reduce((sum, result) => sum + result.workUnderFaults, 0) / results.length;
  console.log(
    `passed: ${results.length} seeds, ${faults.length} faults, ${Math.floor(100 * share)}% of the work under faults`,
  );
} catch (error) {
  console.error(error instanceof SimulationError ? error.message : error);
  process.exitCode = 1;
}
await close?.();

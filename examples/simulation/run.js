// Runs one example for 50 seeds: node examples/simulation/run.js double-charge [--fixed]
import { SimulationError, simulate } from "ottla/simulation";

const NAMES = ["double-charge", "lost-job", "duplicate-send", "lost-write", "half-transfer"];
const [name = "", flag] = process.argv.slice(2);
if (!NAMES.includes(name) || (flag !== undefined && flag !== "--fixed")) {
  console.error(`usage: node run.js ${NAMES.join("|")} [--fixed]`);
  process.exit(2);
}

const { options, test } = await import(`./${name}.js`);
try {
  const results = await simulate({ ...options, seeds: 50 }, (sim) => test(sim, flag === "--fixed"));
  const faults = results.flatMap((result) => result.faults);
  console.log(`passed: ${results.length} seeds, ${faults.length} faults`);
} catch (error) {
  console.error(error instanceof SimulationError ? error.message : error);
  process.exitCode = 1;
}

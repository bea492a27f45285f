/** `npm run sim -- --help`. */
import { runCommand } from "./runner/program.ts";
import { runScaleCommand } from "./scale/command.ts";

// A reader that goes away (`| head`) has what it wanted.
process.stdout.on("error", () => process.exit(0));
// Of a complaint too; the exit code still says what was wrong.
process.stderr.on("error", () => undefined);

const words = process.argv.slice(2);
process.exitCode = await (words.includes("--scale") ? runScaleCommand(words) : runCommand(words));

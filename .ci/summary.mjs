/**
 * Prints the end of the CI log: every failure again, then `N passed, N failed`.
 *
 * The arguments are directories. Each can have Vitest's report (`vitest.json`), a tool's report
 * (`checks.json`), and the files `failed` and `passed`, which have one command per line.
 */
import { existsSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";

const MESSAGE_CHARACTERS = 8_000;

const read = (file) =>
  process.argv
    .slice(2)
    .filter((directory) => existsSync(join(directory, file)))
    .map((directory) => ({
      step: basename(directory),
      text: readFileSync(join(directory, file), "utf8"),
    }));
const linesOf = (name) => read(name).flatMap(({ text }) => text.trim().split("\n"));

let passed = linesOf("passed").length;
let failed = 0;
const failedSteps = linesOf("failed");
for (const step of failedSteps) console.log(`FAILED STEP ${step}`);

for (const { text } of read("vitest.json")) {
  const report = JSON.parse(text);
  passed += report.numPassedTests;
  failed += report.numFailedTests;
  for (const { status, fullName } of report.testResults.flatMap((file) => file.assertionResults)) {
    if (status === "passed" || status === "failed") continue;
    // A test skips itself when a program is missing, which must not pass for a success.
    console.log(`SKIPPED TEST ${fullName}`);
    failed++;
  }
  for (const file of report.testResults.filter(({ status }) => status !== "passed")) {
    if (file.message) {
      console.log(`FAILED FILE ${file.name}: ${file.message.slice(0, MESSAGE_CHARACTERS)}`);
    }
    for (const test of file.assertionResults.filter(({ status }) => status === "failed")) {
      console.log(`FAILED TEST ${file.name}: ${test.fullName}`);
      console.log((test.failureMessages ?? []).join("\n").slice(0, MESSAGE_CHARACTERS));
    }
  }
}
for (const { step, text } of read("checks.json")) {
  const report = JSON.parse(text);
  passed += report.passed;
  failed += report.failed;
  for (const failure of report.failures) console.log(`FAILED ${step}: ${failure}`);
}

// A step can fail without reporting a failed test, for example when it does not compile.
failed = Math.max(failed, failedSteps.length);
console.log(`${passed} passed, ${failed} failed`);
process.exitCode = failed === 0 && passed > 0 ? 0 : 1;

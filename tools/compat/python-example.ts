/** Runs examples/python with Debian's confluent-kafka. */
import { join } from "node:path";
import { PACKAGE_ROOT } from "../../src/adapters/system/package-root.ts";
import type { Admin } from "../../src/client/index.ts";
import { run } from "./programs.ts";

const EXPECTED = ["attic: 27.5", "cellar: 12.0", "kitchen: 21.5"].join("\n");

/** Returns the problems found; none if the consumer printed what the producer wrote. */
export async function checkPythonExample(
  admin: Admin,
  bootstrapServers: string,
): Promise<readonly string[]> {
  const python = (file: string, ...words: readonly string[]) =>
    run(["/usr/bin/python3", join(PACKAGE_ROOT, "examples", "python", file), ...words], {
      environment: { BOOTSTRAP_SERVERS: bootstrapServers },
    });
  try {
    await admin.createTopics([{ name: "temperatures" }]);
    await python("producer.py");
    const { stdout } = await python("consumer.py", "3");
    const printed = stdout.trim().split("\n").sort().join("\n");
    return printed === EXPECTED ? [] : [`the consumer printed:\n${stdout}`];
  } catch (thrown) {
    return [String(thrown)];
  }
}

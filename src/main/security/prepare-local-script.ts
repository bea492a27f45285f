/**
 * `ottla/testing` runs this in a child process. Jest cannot load the certificate library, which is
 * an ES module, and the library's polyfill would change `Reflect` in the test's process.
 */
import { type LocalSecurityRequest, prepareLocalSecurity } from "./prepare-local.ts";

try {
  await prepareLocalSecurity(JSON.parse(process.argv[2] as string) as LocalSecurityRequest);
} catch (thrown) {
  process.stderr.write((thrown as Error).message);
  process.exitCode = 1;
}

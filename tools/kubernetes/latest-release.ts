/** Prints the version and the commit of the latest release, for the script `test`. */
import { LATEST } from "./cluster.ts";

console.log(LATEST.version, LATEST.commit);

/** How a probe reports that a rare code path was reached. */
import type { ProbeName } from "./probes.ts";

export type Hit = (name: ProbeName) => void;

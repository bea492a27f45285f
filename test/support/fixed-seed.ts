/**
 * Properties are tried with the same cases each time, so that a change is judged by what it changes. Fresh
 * ones: `SEED=$RANDOM npx vitest run test/property`.
 */
import * as fc from "fast-check";

fc.configureGlobal({ seed: Number(process.env.SEED ?? 1) });

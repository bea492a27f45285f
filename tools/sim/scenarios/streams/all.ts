import type { Scenario } from "../scenario.ts";
import { CONTINUITY_SCENARIOS } from "./continuity.ts";
import { HANDOVER_SCENARIOS } from "./handover.ts";
import { MISTAKE_SCENARIOS } from "./mistakes.ts";
import { OPERATION_SCENARIOS } from "./operations.ts";
import { PROCESSING_SCENARIOS } from "./processing.ts";
import { PROGRESS_SCENARIOS } from "./progress.ts";
import { QUIET_SCENARIOS } from "./quiet.ts";
import { REPLAY_SCENARIOS } from "./replay.ts";
import { RESTORATION_SCENARIOS } from "./restoration.ts";
import { ROLLBACK_SCENARIOS } from "./rollback.ts";
import { TIME_SCENARIOS } from "./time.ts";

export const STREAMS_SCENARIOS: readonly Scenario[] = [
  ...RESTORATION_SCENARIOS,
  ...CONTINUITY_SCENARIOS,
  ...REPLAY_SCENARIOS,
  ...ROLLBACK_SCENARIOS,
  ...HANDOVER_SCENARIOS,
  ...MISTAKE_SCENARIOS,
  ...OPERATION_SCENARIOS,
  ...PROCESSING_SCENARIOS,
  ...PROGRESS_SCENARIOS,
  ...TIME_SCENARIOS,
  ...QUIET_SCENARIOS,
];

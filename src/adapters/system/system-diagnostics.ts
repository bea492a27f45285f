import { channel } from "node:diagnostics_channel";
import type { Diagnostics } from "../../ports/diagnostics.ts";

export const systemDiagnostics: Diagnostics = {
  channel,
  warn: (message) => process.emitWarning(message, "OttlaWarning"),
};

/** Records the write latency metrics of a log. */
import type { Ports } from "../../../../ports/ports.ts";

/** A longer write counts as a stall. LevelDB does not report its write stalls. */
const STALL_SECONDS = 0.1;

export function observeWrite(
  { clock, meter }: Pick<Ports, "clock" | "meter">,
  startedMs: number,
  synced: boolean,
): void {
  const seconds = (clock.monotonicMs() - startedMs) / 1_000;
  meter.observe("ottla_log_write_duration_seconds", {}, seconds);
  if (synced) meter.observe("ottla_log_flush_duration_seconds", {}, seconds);
  if (seconds <= STALL_SECONDS) return;
  meter.count("ottla_storage_write_stall_seconds_total", {}, seconds - STALL_SECONDS);
}

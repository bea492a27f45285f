/** The accounting of one monitor's probes: each gets one result, and may also be lost or duplicated. */

export const RESULTS = ["ok", "produce_failed", "consume_failed"] as const;
export type ProbeResult = (typeof RESULTS)[number];

export type Finding = { readonly broker: number; readonly partition: number } & (
  | { readonly type: "result"; readonly result: ProbeResult }
  | { readonly type: "acknowledged" | "read"; readonly latencyMs: number }
  | { readonly type: "lost" | "duplicated"; readonly offset: number }
);

/** A probe is forgotten after this time, which must be well below the topic's retention. */
export const MEMORY_MS = 600_000;

interface Probe {
  readonly sequence: number;
  readonly broker: number;
  readonly partition: number;
  readonly sentMs: number;
  /** The acknowledged offset. */
  offset?: number;
  /** How many probes had been sent when this one was acknowledged. */
  sentAtAck?: number;
  readonly readAt: number[];
}

interface Partition {
  /** Acknowledged probes that are not known to be lost, in the order of their offsets. */
  readonly stored: Probe[];
  /** Those of them that have not been read. */
  readonly unread: Probe[];
  /** The consumer starts by timestamp, so it may begin after the first probes. */
  firstReadOffset?: number;
}

export class Ledger {
  readonly #timeoutMs: number;
  readonly #probes = new Map<number, Probe>();
  /** Probes without a result, oldest first. */
  readonly #open = new Set<Probe>();
  readonly #partitions = new Map<number, Partition>();
  #sequence = 0;

  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
  }

  /** Returns the new probe's sequence number. */
  sent(partition: number, broker: number, nowMs: number): number {
    const probe = { sequence: this.#sequence++, broker, partition, sentMs: nowMs, readAt: [] };
    this.#probes.set(probe.sequence, probe);
    this.#open.add(probe);
    return probe.sequence;
  }

  /** Probes that were in flight together may be acknowledged in any order. */
  acknowledged(sequence: number, offset: number, nowMs: number): readonly Finding[] {
    const findings = this.expire(nowMs);
    const probe = this.#probes.get(sequence);
    if (probe === undefined) return findings;
    const { stored, unread } = this.#partition(probe.partition);
    // A probe is stored after all that were acknowledged before it was sent, unless the log was
    // truncated. This also finds the loss of probes that have been read.
    for (const other of stored.slice(indexFor(stored, offset))) {
      if (other.offset === offset || (other.sentAtAck as number) <= sequence) {
        findings.push(this.#lose(other));
      }
    }
    probe.offset = offset;
    probe.sentAtAck = this.#sequence;
    stored.splice(indexFor(stored, offset), 0, probe);
    findings.push({ ...placeOf(probe), type: "acknowledged", latencyMs: nowMs - probe.sentMs });
    if (probe.readAt.length === 0) unread.splice(indexFor(unread, offset), 0, probe);
    else findings.push(...this.#close(probe, "ok"));
    return findings;
  }

  /** The record may still have been written, so reading it later is no error. */
  failed(sequence: number): readonly Finding[] {
    const probe = this.#probes.get(sequence);
    return probe === undefined ? [] : this.#close(probe, "produce_failed");
  }

  /** `sequence` is undefined for a record of another monitor. */
  read(
    partition: number,
    offset: number,
    sequence: number | undefined,
    nowMs: number,
  ): readonly Finding[] {
    const findings = this.expire(nowMs);
    const state = this.#partition(partition);
    const { unread } = state;
    state.firstReadOffset ??= offset;
    const probe = sequence === undefined ? undefined : this.#probes.get(sequence);
    if (probe?.partition === partition && !probe.readAt.includes(offset)) {
      remove(unread, probe);
      if (probe.readAt.push(offset) > 1) {
        findings.push({ ...placeOf(probe), type: "duplicated", offset });
      } else {
        findings.push({ ...placeOf(probe), type: "read", latencyMs: nowMs - probe.sentMs });
        if (probe.offset !== undefined) findings.push(...this.#close(probe, "ok"));
      }
    }
    // A slow read is no loss. A probe is lost once the consumer has passed its offset.
    while ((unread[0]?.offset ?? Infinity) <= offset) {
      const skipped = unread[0] as Probe;
      if ((skipped.offset as number) < state.firstReadOffset) unread.shift();
      else findings.push(this.#lose(skipped), ...this.#close(skipped, "consume_failed"));
    }
    return findings;
  }

  /** Fails the probes whose timeout has passed, and forgets old ones. */
  expire(nowMs: number): Finding[] {
    const findings: Finding[] = [];
    for (const probe of this.#open) {
      if (nowMs - probe.sentMs <= this.#timeoutMs) break;
      const result = probe.offset === undefined ? "produce_failed" : "consume_failed";
      findings.push(...this.#close(probe, result));
    }
    for (const probe of this.#probes.values()) {
      if (nowMs - probe.sentMs <= MEMORY_MS) break;
      this.#probes.delete(probe.sequence);
      const { stored, unread } = this.#partition(probe.partition);
      remove(stored, probe);
      remove(unread, probe);
    }
    return findings;
  }

  /** Forgets every probe, because the offsets of a recreated topic start again. */
  clear(): void {
    this.#probes.clear();
    this.#open.clear();
    this.#partitions.clear();
  }

  #close(probe: Probe, result: ProbeResult): readonly Finding[] {
    return this.#open.delete(probe) ? [{ ...placeOf(probe), type: "result", result }] : [];
  }

  #lose(probe: Probe): Finding {
    const { stored, unread } = this.#partition(probe.partition);
    remove(stored, probe);
    remove(unread, probe);
    return { ...placeOf(probe), type: "lost", offset: probe.offset as number };
  }

  #partition(index: number): Partition {
    const partition = this.#partitions.get(index) ?? { stored: [], unread: [] };
    this.#partitions.set(index, partition);
    return partition;
  }
}

function placeOf({ broker, partition }: Probe): { broker: number; partition: number } {
  return { broker, partition };
}

/** The index of the first probe at or after `offset`, which is usually near the end. */
function indexFor(probes: readonly Probe[], offset: number): number {
  return probes.findLastIndex((probe) => (probe.offset as number) < offset) + 1;
}

function remove(probes: Probe[], probe: Probe): void {
  const index = probes.indexOf(probe);
  if (index >= 0) probes.splice(index, 1);
}

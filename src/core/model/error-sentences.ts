/**
 * Facts that a client reads from the text of a broker's error, because no field carries them.
 * Released clients read the same sentences, so a broker must not reword them. Identify any other
 * error by its `code` and `field`.
 */

export interface SizeRefusal {
  readonly topic: string;
  /** The topic setting that refused the batch or the record. */
  readonly key: string;
  readonly allowedBytes: number;
}

const SIZE_REFUSAL =
  /^([\w.-]+)-\d+: (?:batch of|record) .* (max\.(?:decompressed\.)?message\.bytes) allows (\d+)/;

/**
 * Reads a producer's error, which starts with the partition. Every release names the limit only
 * here: `max.message.bytes` in `sizeLimitOf`, and the decompressed limit in `record-scan.ts`.
 */
export function sizeRefusalIn(message: string): SizeRefusal | undefined {
  const [, topic, key, allowed] = SIZE_REFUSAL.exec(message) ?? [];
  if (topic === undefined || key === undefined) return undefined;
  return { topic, key, allowedBytes: Number(allowed) };
}

/** Reads a producer's error, which starts with the partition. `outOfRange` writes the rest. */
export function timestampRefusalIn(
  message: string,
): { readonly topic: string; readonly maxTimestamp: number } | undefined {
  const [, topic, allowed] =
    /^([\w.-]+)-\d+: .*timestamp\.after\.max\.ms allows at most (\d+)/.exec(message) ?? [];
  return topic === undefined ? undefined : { topic, maxTimestamp: Number(allowed) };
}

/** The shortest retention among the topic limits that refused a new topic. `violationsOf` names them. */
export function retentionLimitIn(message: string): number | undefined {
  const limits = [
    ...message.matchAll(/allows a retention of at most \w+ \(retention\.ms=(\d+)\)/g),
  ];
  return limits.length === 0 ? undefined : Math.min(...limits.map(([, ms]) => Number(ms)));
}

/** The producer whose open transaction causes UNSTABLE_OFFSET_COMMIT. */
export function pendingProducerIdIn(message: string): number | undefined {
  const id = /of producer (\d+) /.exec(message)?.[1];
  return id === undefined ? undefined : Number(id);
}

/** The client that a broker refused for lack of a right. */
export function deniedPrincipalIn(message: string): string | undefined {
  return /((?:User|Group):.*) lacks the right to /s.exec(message)?.[1];
}

/**
 * The claim or the signature for which a broker refused a token. Kafka's SASL response has only a
 * code and a message.
 */
export function tokenFaultIn(
  message: string,
): "aud" | "client_id" | "iss" | "signature" | undefined {
  for (const claim of ["aud", "client_id", "iss"] as const) {
    if (RegExp(`"${claim}" claim(?: is|,)`).test(message)) return claim;
  }
  return message.includes("not signed by a key") ? "signature" : undefined;
}

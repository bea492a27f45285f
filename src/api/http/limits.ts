/** The limits of the HTTP listeners. docs/http-api.md states them. */
const MIB = 1024 * 1024;

export interface HttpLimits {
  /** Of one listener. At the limit, the connection that has been idle longest is closed. */
  readonly connectionsCount: number;
  /** API requests in progress on one listener. The other connections remain for health checks. */
  readonly requestsCount: number;
  /** Event streams of the broker. They count as requests too. */
  readonly streamsCount: number;
  readonly bodyBytes: number;
  /** The bodies of the broker's requests in progress. */
  readonly bodiesBytes: number;
  /** Large responses that clients have not read yet. */
  readonly responsesBytes: number;
  /** Records in one produce request. */
  readonly recordsCount: number;
  /** Record headers in one produce request. */
  readonly headersCount: number;
  /** Records, headers and other objects that the bodies in progress were decoded to. */
  readonly elementsCount: number;
}

export const HTTP_LIMITS: HttpLimits = {
  connectionsCount: 512,
  requestsCount: 384,
  streamsCount: 128,
  bodyBytes: 8 * MIB,
  bodiesBytes: 64 * MIB,
  responsesBytes: 64 * MIB,
  recordsCount: 50_000,
  headersCount: 200_000,
  elementsCount: 250_000,
};

/** A reader counts as slow if it takes less than this within `LIMITS.slowReaderMs`. */
export const WRITE_BYTES = 64 * 1024;

/** Requests that one connection may send ahead of their responses. */
export const PIPELINED_COUNT = 128;

/** Of JSON that the broker parses, which the keys and values of records are not. */
export const JSON_LIMITS = {
  /** Values and names in a body. A reassignment of 40,000 partitions fits. */
  bodyElementsCount: 500_000,
  recordElementsCount: 50_000,
  /** Members of one object. */
  membersCount: 10_000,
  levelsCount: 32,
} as const;

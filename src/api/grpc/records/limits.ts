/** The limits of the service Records on one listener. docs/grpc-records.md states them. */
const MIB = 1024 * 1024;

export const RECORDS_LIMITS = {
  /** Open calls of SendStream, Read and Subscribe. */
  streamsCount: 128,
  sendBytes: 8 * MIB,
  sendRecordsCount: 50_000,
  sendHeadersCount: 200_000,
  /** The memory of all send requests in progress. */
  sendingBytes: 64 * MIB,
  /** Requests of one SendStream that are in progress. */
  pipelinedCount: 256,
  /** A request of Read or Subscribe. */
  requestBytes: MIB,
  /** Well below the 4 MiB that gRPC clients accept by default. A larger record is sent alone. */
  responseBytes: MIB,
  lastCount: 10_000,
  topicsCount: 100,
  unacknowledgedCount: 10_000,
} as const;

/** Counts each client's produced and fetched bytes on this broker, across all listeners. */

import { lengthOf } from "../../core/base/file-range.ts";
import type { QuotaSettings } from "../../core/config/security/access-config.ts";
import type { ClientQuotas } from "../../core/security/quota/entity.ts";
import type { AppliedQuota, ByteRateKey } from "../../core/security/quota/rates.ts";
import { QuotaUsage } from "../../core/security/quota/usage.ts";
import type { Ports } from "../../ports/ports.ts";
import type { Caller } from "../operations/caller.ts";
import type {
  FetchOptions,
  FetchSink,
  FetchStreamControl,
  PartitionFetchResult,
  PendingFetch,
} from "../operations/fetch/fetch-api.ts";
import type { NoteObstacle } from "../queues/monitor/worker-obstacles.ts";
import type { PendingShareFetch, ShareFetchRequest } from "../queues/share/share-api.ts";

/** A waiting stream checks again this often, so that a raised quota releases it. */
export const THROTTLE_CHECK_MS = 1_000;

type Client = Pick<Caller, "principal" | "clientId"> & Partial<Pick<Caller, "protocol">>;

export class QuotaMeter {
  readonly #ports: Pick<Ports, "clock" | "meter" | "timers">;
  readonly #quotas: () => ClientQuotas;
  readonly #noteObstacle: NoteObstacle | undefined;
  readonly #burstMs: number;
  readonly #usage: Readonly<Record<ByteRateKey, QuotaUsage>>;

  constructor(
    ports: Pick<Ports, "clock" | "meter" | "timers">,
    settings: QuotaSettings,
    quotas: () => ClientQuotas,
    noteObstacle?: NoteObstacle,
  ) {
    this.#noteObstacle = noteObstacle;
    this.#ports = ports;
    this.#quotas = quotas;
    // Kafka measures a rate over at least all of its windows but the current one.
    this.#burstMs = Math.max(1, settings.windowsCount - 1) * settings.windowMs;
    this.#usage = {
      producer_byte_rate: new QuotaUsage("producer_byte_rate", this.#burstMs),
      consumer_byte_rate: new QuotaUsage("consumer_byte_rate", this.#burstMs),
    };
    for (const quota of Object.keys(this.#usage)) {
      ports.meter.count("ottla_quota_exceeded_total", { quota }, 0);
    }
  }

  get bucketsCount(): number {
    return (
      this.#usage.producer_byte_rate.bucketsCount + this.#usage.consumer_byte_rate.bucketsCount
    );
  }

  /** Counts bytes, which may be 0. Returns how long the caller must wait to be within its quota. */
  record(caller: Client, key: ByteRateKey, bytes: number): number {
    const quota = this.#find(caller, key);
    if (quota === undefined) return 0;
    const waitMs = this.#usage[key].add(quota, bytes, this.#ports.clock.monotonicMs());
    if (waitMs > 0 && bytes > 0)
      this.#ports.meter.count("ottla_quota_exceeded_total", { quota: key }, 1);
    return waitMs;
  }

  /** As in Kafka, a response is no larger than the burst, which keeps each wait short. */
  fetchOnce(
    caller: Caller,
    options: FetchOptions,
    fetch: (options: FetchOptions) => PendingFetch,
  ): PendingFetch {
    const quota = this.#find(caller, "consumer_byte_rate");
    if (quota === undefined) return fetch(options);
    const burstBytes = Math.ceil((quota.perSecond * this.#burstMs) / 1_000);
    const maxBytes = Math.min(options.maxBytes, burstBytes);
    const pending = fetch({ ...options, maxBytes, minBytes: Math.min(options.minBytes, maxBytes) });
    const done = pending.done.then((results) => {
      this.record(caller, "consumer_byte_rate", bytesOf(results));
      return results;
    });
    return { done, finish: () => pending.finish(), cancel: () => pending.cancel() };
  }

  shareFetch(
    caller: Caller,
    request: ShareFetchRequest,
    fetch: (request: ShareFetchRequest) => PendingShareFetch,
  ): PendingShareFetch {
    const quota = this.#find(caller, "consumer_byte_rate");
    if (quota === undefined) return fetch(request);
    const burstBytes = Math.ceil((quota.perSecond * this.#burstMs) / 1_000);
    const pending = fetch({ ...request, maxBytes: Math.min(request.maxBytes, burstBytes) });
    const done = pending.done.then((result) => {
      const waitMs = this.record(caller, "consumer_byte_rate", bytesOf(result.partitions));
      if (waitMs > 0)
        this.#noteObstacle?.(request.groupId, "throttled", waitMs + THROTTLE_CHECK_MS);
      return result;
    });
    return { done, finish: () => pending.finish() };
  }

  /** At its start and after each response, the stream waits until the caller is within its quota. */
  openFetch(
    caller: Caller,
    sink: FetchSink,
    open: (sink: FetchSink) => FetchStreamControl,
  ): FetchStreamControl {
    let isClosed = false;
    const wait = async (): Promise<void> => {
      for (;;) {
        const waitMs = isClosed ? 0 : this.record(caller, "consumer_byte_rate", 0);
        if (waitMs === 0) return;
        await this.#ports.timers.sleep(Math.min(waitMs, THROTTLE_CHECK_MS));
      }
    };
    const stream = open((fetched) => {
      if (this.#quotas().size === 0) return sink(fetched);
      const waitMs = this.record(caller, "consumer_byte_rate", bytesOf(fetched));
      return waitMs === 0 ? sink(fetched) : Promise.resolve(sink(fetched)).then(wait);
    });
    // Otherwise a client that opens a stream for each response would never wait.
    let withheldBytes = this.record(caller, "consumer_byte_rate", 0) > 0 ? 0 : undefined;
    const credit = (bytes: number): void => {
      if (withheldBytes === undefined) stream.credit(bytes);
      else withheldBytes += bytes;
    };
    if (withheldBytes !== undefined) {
      void wait().then(() => {
        if (!isClosed) stream.credit(withheldBytes ?? 0);
        withheldBytes = undefined;
      });
    }
    return {
      start: (partition) => stream.start(partition),
      stop: (handle) => stream.stop(handle),
      credit,
      limit: (handle, totalBytes) => stream.limit(handle, totalBytes),
      revoke: (refusalOf) => stream.revoke(refusalOf),
      close: () => {
        isClosed = true;
        stream.close();
      },
    };
  }

  #find(caller: Client, key: ByteRateKey): AppliedQuota | undefined {
    const quotas = this.#quotas();
    if (quotas.size === 0 || caller.protocol === "internal") return undefined;
    return this.#usage[key].find(quotas, caller);
  }
}

function bytesOf(results: readonly Pick<PartitionFetchResult, "batches" | "ranges">[]): number {
  let bytes = 0;
  for (const { batches, ranges } of results) {
    if (ranges !== undefined) bytes += lengthOf(ranges);
    for (const batch of batches) bytes += batch.bytes.length;
  }
  return bytes;
}

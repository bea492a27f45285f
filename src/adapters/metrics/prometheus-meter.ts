import { Histogram, Registry } from "prom-client";
import { RecentRate } from "../../core/base/recent-rate.ts";
import {
  COUNTERS,
  type CounterName,
  GAUGES,
  HISTOGRAMS,
  type HistogramName,
} from "../../core/model/metrics.ts";
import type { Labels, Meter, SetGauge } from "../../ports/meter.ts";
import { systemClock } from "../system/system-clock.ts";
import { systemTimers } from "../system/system-timers.ts";
import { collectNodeMetrics } from "./event-loop-delay.ts";
import { headText, labelsText, type Sample, sampleText } from "./exposition.ts";
import { GaugeSamples } from "./gauge-samples.ts";
import { type Buckets, QUANTILES, RequestSummary } from "./request-summary.ts";

type Collect = Parameters<Meter["onCollect"]>[0];

const SLICE_MS = 2;
/** A step is one page of a large metric, or one small metric. */
const SLICE_STEPS_COUNT = 10;
const REQUESTS = "kafka_network_requestmetrics_requests_total";
const PAGE_SERIES_COUNT = 100;
/**
 * The library hashes and validates the labels of every observation, which costs far less in one run
 * than spread over requests. So observations wait until there are this many.
 */
const PENDING_OBSERVATIONS_COUNT = 128;

/**
 * The catalogue of `core/model/metrics.ts`, and Node's own metrics (event-loop delay, heap, garbage
 * collection). The library keeps and prints Node's metrics and the histograms. Counters and gauges
 * have series for each topic, partition and group, and are plain numbers here.
 */
export class PrometheusMeter implements Meter {
  readonly #registry = new Registry();
  readonly #counters = new Map<CounterName, Children<Sample>>();
  readonly #histograms = new Map<
    HistogramName,
    { readonly whole: Histogram; readonly children: Children<Histogram.Internal<string>> }
  >();
  readonly #collects: Collect[] = [];
  readonly #summaries = new Map<string, RequestSummary>();
  readonly #commits = { count: new RecentRate(), seconds: new RecentRate() };
  readonly #observed: { readonly series: Histogram.Internal<string>; readonly value: number }[] =
    [];
  #scraping: Promise<string> | undefined;

  constructor() {
    for (const [name, { labels: names }] of entries(COUNTERS)) {
      const make = (labels: Labels): Sample => ({ labels: labelsText(labels, names), value: 0 });
      this.#counters.set(name, new Children(names, make));
      if (names.length === 0) this.count(name, {}, 0);
    }
    for (const [name, { help, labels: names, buckets }] of entries(HISTOGRAMS)) {
      const whole = new Histogram({
        name,
        help,
        labelNames: names,
        buckets: [...buckets],
        registers: [this.#registry],
      });
      const make = (labels: Labels) => whole.labels(...names.map((each) => String(labels[each])));
      this.#histograms.set(name, { whole, children: new Children(names, make) });
    }
    collectNodeMetrics(this.#registry);
  }

  readonly contentType = Registry.PROMETHEUS_CONTENT_TYPE;

  count(name: CounterName, labels: Labels, amount: number): void {
    if (amount < 0 || amount === Number.POSITIVE_INFINITY)
      throw new RangeError(`${name} cannot grow by ${amount}`);
    const sample = this.#counters.get(name)?.of(labels);
    if (sample !== undefined) sample.value += amount;
  }

  forget(name: CounterName, labels: Labels): void {
    this.#counters.get(name)?.drop(labels);
  }

  observe(name: HistogramName, labels: Labels, value: number): void {
    const series = this.#histograms.get(name)?.children.of(labels);
    if (series === undefined) return;
    if (!Number.isFinite(value)) series.observe(value);
    else if (this.#observed.push({ series, value }) >= PENDING_OBSERVATIONS_COUNT)
      this.#flushObserved();
  }

  onCollect(collect: Collect): void {
    this.#collects.push(collect);
  }

  /**
   * Returns all metrics in Prometheus's text format. Concurrent callers share one scrape. The
   * scrape yields to the event loop, because there may be tens of thousands of series.
   */
  scrape(): Promise<string> {
    this.#scraping ??= this.#scrape().finally(() => {
      this.#scraping = undefined;
    });
    return this.#scraping;
  }

  #flushObserved(): void {
    for (const { series, value } of this.#observed) series.observe(value);
    this.#observed.length = 0;
  }

  async #scrape(): Promise<string> {
    const gauges = new GaugeSamples();
    for (const collect of this.#collects) await collect(gauges.set);
    this.#flushObserved();
    await this.#derive(gauges.set);
    const parts: string[] = [];
    const slice = new Slice();
    const printLibrary = async (names: readonly string[]): Promise<void> => {
      for (const name of names) {
        parts.push(await this.#registry.getSingleMetricAsString(name), "\n\n");
        await slice.pause();
      }
    };
    const print = async (name: string, head: string, samples: Iterable<Sample>): Promise<void> => {
      let page = [head];
      for (const sample of samples) {
        if (page.push(sampleText(name, sample)) < PAGE_SERIES_COUNT) continue;
        parts.push(page.join(""));
        page = [];
        await slice.pause();
      }
      parts.push(page.join(""), "\n\n");
    };
    for (const [name, children] of this.#counters)
      await print(name, headText(name, COUNTERS[name].help, "counter"), children.all());
    await printLibrary([...this.#histograms.keys()]);
    for (const [name, { help }] of entries(GAUGES))
      await print(name, headText(name, help, "gauge"), gauges.of(name));
    const registered = this.#registry.getMetricsAsArray().map(({ name }) => name);
    await printLibrary(registered.filter((name) => !(name in HISTOGRAMS)));
    return parts.with(-1, "\n").join("");
  }

  /** Sets the Kafka-named metrics that can be derived from existing histograms. */
  async #derive(set: SetGauge): Promise<void> {
    const nowMs = systemClock.monotonicMs();
    const requests = this.#counters.get(REQUESTS) as Children<Sample>;
    for (const [request, buckets] of await this.#bucketsOf("ottla_request_duration_seconds")) {
      requests.of({ request }).value = buckets.at(-1)?.count ?? 0;
      const summary = this.#summaries.get(request) ?? new RequestSummary();
      this.#summaries.set(request, summary);
      const milliseconds = summary.read(nowMs, buckets);
      if (milliseconds === undefined) continue;
      for (const quantile of QUANTILES) {
        const labels = { request, quantile };
        set("kafka_network_requestmetrics_totaltimems", labels, milliseconds[quantile]);
      }
    }
    const commits = await this.#histograms.get("ottla_raft_commit_duration_seconds")?.whole.get();
    const ending = (end: string): number =>
      commits?.values.find(({ metricName }) => metricName?.endsWith(end))?.value ?? 0;
    const perSecond = this.#commits.count.read(nowMs, ending("_count"));
    const seconds = this.#commits.seconds.read(nowMs, ending("_sum"));
    const averageMs = perSecond === 0 ? 0 : (seconds * 1_000) / perSecond;
    set("kafka_server_raftmetrics_commit_latency_avg", {}, averageMs);
  }

  async #bucketsOf(name: "ottla_request_duration_seconds"): Promise<ReadonlyMap<string, Buckets>> {
    const found = new Map<string, { le: number; count: number }[]>();
    for (const { labels, metricName, value } of (await this.#histograms.get(name)?.whole.get())
      ?.values ?? []) {
      if (metricName?.endsWith("_bucket") !== true) continue;
      const request = String(labels["request"]);
      const buckets = found.get(request) ?? [];
      found.set(request, buckets);
      const { le } = labels;
      buckets.push({ le: le === "+Inf" ? Number.POSITIVE_INFINITY : Number(le), count: value });
    }
    return found;
  }
}

/** Yields to the event loop every few milliseconds and every few steps. */
class Slice {
  #sinceMs = systemClock.monotonicMs();
  #stepsCount = 0;

  async pause(): Promise<void> {
    const elapsedMs = systemClock.monotonicMs() - this.#sinceMs;
    if (++this.#stepsCount < SLICE_STEPS_COUNT && elapsedMs < SLICE_MS) return;
    await systemTimers.yield();
    this.#stepsCount = 0;
    this.#sinceMs = systemClock.monotonicMs();
  }
}

function entries<Row extends object>(table: Row): [keyof Row & string, Row[keyof Row]][] {
  return Object.entries(table) as [keyof Row & string, Row[keyof Row]][];
}

/** The series of one metric, by label values. */
class Children<Child> {
  readonly #names: readonly string[];
  readonly #make: (labels: Labels) => Child;
  readonly #children = new Map<string, Child>();

  constructor(names: readonly string[], make: (labels: Labels) => Child) {
    this.#names = names;
    this.#make = make;
  }

  /** A copy, so that a series that is dropped and made again during a scrape is printed once. */
  all(): readonly Child[] {
    return [...this.#children.values()];
  }

  drop(labels: Labels): void {
    this.#children.delete(this.#keyOf(labels));
  }

  of(labels: Labels): Child {
    const key = this.#keyOf(labels);
    let child = this.#children.get(key);
    if (child === undefined) {
      child = this.#make(labels);
      this.#children.set(key, child);
    }
    return child;
  }

  #keyOf(labels: Labels): string {
    const names = this.#names;
    if (names.length === 1) return String(labels[names[0] as string]);
    return names.map((name) => labels[name]).join("\u0000");
  }
}

import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { named } from "../../../src/core/base/text.ts";
import { samples } from "../../lib/cluster.ts";
import { type ClusterState, isRestricted } from "../../lib/cluster-state.ts";
import { compact, dateTime, number, size } from "../../lib/format.ts";
import { param, setParams } from "../../lib/router.ts";
import { totalRate } from "../../lib/throughput.ts";
import { Segments } from "../../ui/button.tsx";
import { Chart, type Point } from "../../ui/chart.tsx";
import { Card } from "../../ui/layout.tsx";
import { Withheld } from "../../ui/states.tsx";
import { AsOf } from "./stale.tsx";

const SERIES = [
  { name: "recordsIn", label: "Records in", unit: "records/s", format: number, tick: compact },
  { name: "bytesIn", label: "Bytes in", unit: "per second", format: size, tick: size },
  { name: "bytesOut", label: "Bytes out", unit: "per second", format: size, tick: size },
] as const;

export function Throughput({ cluster }: { cluster: ClusterState }): VNode {
  const series = SERIES.find(({ name }) => name === param("chart")) ?? SERIES[0];
  const [hovered, setHovered] = useState<Point>();
  const points = useMemo(
    () =>
      samples.value.map((sample) => ({ time: sample.time, value: totalRate(sample, series.name) })),
    [samples.value, series],
  );
  const rates = samples.value.at(-1)?.brokers;
  const missing = cluster.brokers.filter(({ id, state }) => state !== "fenced" && !rates?.has(id));
  const isPartial = !hovered && missing.length > 0 && Boolean(rates?.size);
  const choose = (label: string): void =>
    setParams({ chart: SERIES.find((each) => each.label === label)?.name });
  if (isRestricted(cluster)) {
    return (
      <Card title="Throughput">
        <Withheld what="the throughput" />
      </Card>
    );
  }
  return (
    <Card
      title="Throughput"
      aside={
        <>
          <AsOf cluster={cluster} />
          <Segments
            label="Series"
            options={SERIES.map(({ label }) => label)}
            value={series.label}
            onChange={choose}
          />
        </>
      }
    >
      <p class="chart-figure">
        <strong>{series.format((hovered ?? points.at(-1))?.value)}</strong>{" "}
        <span class="soft">
          {series.unit}
          {isPartial &&
            `, without ${named(
              "broker",
              missing.map(({ id }) => id),
            )}`}
          {hovered && ` at ${dateTime(hovered.time).slice(11, 19)}`}
        </span>
      </p>
      <Chart
        label={`${series.label} per second, for up to five minutes`}
        points={points}
        format={series.tick}
        onHover={setHovered}
      />
    </Card>
  );
}

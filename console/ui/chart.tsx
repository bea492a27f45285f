/** A time series as an area chart. */
import type { VNode } from "preact";
import { useEffect, useRef } from "preact/hooks";
import Plot from "uplot";
import { theme } from "../lib/theme.ts";

export interface Point {
  /** Ms since 1970. */
  readonly time: number;
  /** Null leaves a gap. */
  readonly value: number | null;
}

const MIN_SPAN_S = 30;

export function Chart(props: {
  label: string;
  points: readonly Point[];
  format: (value: number) => string;
  onHover: (point: Point | undefined) => void;
}): VNode {
  const element = useRef<HTMLDivElement>(null);
  const plot = useRef<Plot | undefined>(undefined);
  const latest = useRef(props);
  latest.current = props;

  useEffect(() => {
    const box = element.current as HTMLDivElement;
    // A canvas cannot use CSS variables, so the style sheet passes the colours as properties.
    const { color, borderTopColor: line, outlineColor: soft, fontFamily } = getComputedStyle(box);
    const axis = { stroke: soft, font: `11px ${fontFamily}`, ticks: { show: false } };
    const sizeOf = (): { width: number; height: number } => ({
      width: box.clientWidth,
      height: box.clientHeight,
    });
    const chart = new Plot(
      {
        ...sizeOf(),
        legend: { show: false },
        padding: [10, 24, 0, 0],
        cursor: { y: false, drag: { x: false, y: false } },
        scales: {
          x: { range: timeRange },
          y: { range: (_, __, max) => [0, Math.max(max * 1.2, 4)] },
        },
        axes: [
          {
            ...axis,
            size: 26,
            space: 110,
            grid: { show: false },
            values: (_, ticks) =>
              ticks.map((tick) => new Date(tick * 1000).toTimeString().slice(0, 8)),
          },
          {
            ...axis,
            size: 58,
            space: 36,
            grid: { stroke: line, width: 1 },
            values: (_, ticks) => ticks.map((tick) => latest.current.format(tick)),
          },
        ],
        series: [
          {},
          { stroke: color, width: 2, points: { show: false }, fill: (self) => fade(self, color) },
        ],
        hooks: {
          setCursor: [
            ({ cursor }) => latest.current.onHover(latest.current.points[cursor.idx ?? -1]),
          ],
        },
      },
      dataOf(latest.current.points),
      box,
    );
    plot.current = chart;
    const observer = new ResizeObserver(() => chart.setSize(sizeOf()));
    observer.observe(box);
    return () => {
      observer.disconnect();
      chart.destroy();
    };
  }, [theme.value]);

  useEffect(() => plot.current?.setData(dataOf(props.points)), [props.points]);

  return <div ref={element} class="chart" role="img" aria-label={props.label} />;
}

/** uPlot's own range for a single point spans years. */
function timeRange({ data: [times] }: Plot): [number, number] {
  const last = times[times.length - 1] ?? Date.now() / 1000;
  return [Math.min(times[0] ?? last, last - MIN_SPAN_S), last];
}

function dataOf(points: readonly Point[]): Plot.AlignedData {
  return [points.map(({ time }) => time / 1000), points.map(({ value }) => value)];
}

/** `color` has the form `rgb(r, g, b)`. */
function fade({ ctx }: Plot, color: string): CanvasGradient {
  const gradient = ctx.createLinearGradient(0, 0, 0, ctx.canvas.height);
  gradient.addColorStop(0, color.replace(")", ", 0.28)"));
  gradient.addColorStop(1, color.replace(")", ", 0)"));
  return gradient;
}

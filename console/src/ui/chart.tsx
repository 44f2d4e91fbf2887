// A live time-series chart. The legend shows the newest values, or those under the pointer.
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import type { Theme } from "../lib/theme";
import type { Rates, Sample } from "../lib/traffic";
import { Card } from "./basics";

const HEIGHT = 150;
const MIN_WINDOW_S = 60;
const BINARY_STEPS = Array.from({ length: 50 }, (_, power) => 2 ** power);

export interface ChartSpec {
  title: string;
  series: { label: string; rate: keyof Rates; color: "blue" | "teal" | "violet" | "red" }[];
  format: (value: number | null | undefined) => string;
  /** Ticks at powers of two, for bytes. */
  binary?: boolean;
  /** Shown while there is no value. */
  idle: string;
}

function options(spec: ChartSpec, host: HTMLElement, onHover: (index?: number) => void): uPlot.Options {
  const style = getComputedStyle(host);
  const color = (name: string) => style.getPropertyValue(`--${name}`).trim();
  const axis = { stroke: color("muted"), font: `11px ${style.fontFamily}`, ticks: { show: false } };
  const clock = (seconds: number) => new Date(seconds * 1000).toISOString().slice(11, 19);
  return {
    width: host.clientWidth,
    height: HEIGHT,
    padding: [10, 24, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false }, sync: { key: "traffic" } },
    hooks: { setCursor: [(plot) => onHover(plot.cursor.idx ?? undefined)] },
    scales: {
      x: { range: (_, min, max) => (max ? [Math.min(min, max - MIN_WINDOW_S), max] : [null, null]), time: false },
      y: { range: (_, _min, max) => [0, max > 0 ? max * 1.15 : 1] },
    },
    axes: [
      { ...axis, size: 26, space: 80, incrs: [15, 30, 60, 120, 300], grid: { show: false }, values: (_, at) => at.map(clock) },
      {
        ...axis,
        size: 76,
        space: 28,
        ...(spec.binary && { incrs: BINARY_STEPS }),
        grid: { stroke: color("line"), width: 1 },
        values: (_, ticks) => ticks.map(spec.format),
      },
    ],
    series: [
      {},
      ...spec.series.map((series) => ({
        stroke: color(series.color),
        fill: `${color(series.color)}14`,
        width: 1.5,
        points: { show: true, size: 3, fill: color(series.color) },
      })),
    ],
  };
}

export function Chart({ spec, samples, theme }: { spec: ChartSpec; samples: Sample[]; theme: Theme }) {
  const host = useRef<HTMLDivElement>(null);
  const [plot, setPlot] = useState<uPlot>();
  const [hovered, setHovered] = useState<number>();
  // A canvas does not follow the style sheet, so a new theme needs a new plot.
  useLayoutEffect(() => {
    const element = host.current;
    if (!element) return undefined;
    const created = new uPlot(options(spec, element, setHovered), [[], ...spec.series.map(() => [])], element);
    const observer = new ResizeObserver(() => created.setSize({ width: element.clientWidth, height: HEIGHT }));
    observer.observe(element);
    setPlot(created);
    return () => {
      observer.disconnect();
      created.destroy();
    };
  }, [spec, theme]);
  useEffect(() => {
    const values = spec.series.map(({ rate }) => samples.map(({ rates }) => rates?.[rate] ?? null));
    plot?.setData([samples.map(({ time }) => time / 1000), ...values]);
  }, [plot, spec, samples]);

  const shown = samples.at(hovered ?? -1)?.rates;
  const hasValues = samples.some(({ rates }) => spec.series.some(({ rate }) => rates?.[rate]));
  const legend = (
    <ul class="legend">
      {spec.series.map(({ label, rate, color }) => (
        <li key={rate} class={color}>
          {label} <b>{spec.format(shown?.[rate])}</b>
        </li>
      ))}
    </ul>
  );
  return (
    <Card title={spec.title} aside={legend}>
      <div class={hasValues ? "chart" : "chart idle"}>
        <div ref={host} aria-hidden="true" />
        {!hasValues && <p class="muted">{samples.some(({ rates }) => rates) ? spec.idle : "Waiting for samples"}</p>}
      </div>
    </Card>
  );
}

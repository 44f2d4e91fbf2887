// A chart of a query's result. The legend shows the exact values of the row under the pointer.
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import type { Result } from "../../api/types";
import { plural, timestamp } from "../../lib/format";
import { defaultChoice, MAX_SERIES, numericColumns, type PlotChoice, type PlotData, plotData } from "../../lib/plot_data";
import type { Theme } from "../../lib/theme";
import { Empty } from "../../ui/basics";
import { Check, Select } from "../../ui/form";

const HEIGHT = 300;
const COLORS = ["blue", "teal", "violet", "amber", "red"];
const BAR_GROUP_WIDTH = 0.7;
const MAX_LABEL_LENGTH = 19;
const CHARACTER_PIXELS = 7;
const KINDS: [PlotChoice["kind"], string][] = [
  ["bar", "Bars"],
  ["line", "Lines"],
  ["scatter", "Points"],
];

const COMPACT = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 6 });
const tickText = (value: number) => (Math.abs(value) >= 1e15 ? value.toExponential(2) : COMPACT.format(value));

function categoryAxis({ points }: PlotData): uPlot.Axis {
  const labels = points.map(({ label }) =>
    label.length > MAX_LABEL_LENGTH ? `${label.slice(0, MAX_LABEL_LENGTH - 1)}…` : label,
  );
  return {
    space: 12 + CHARACTER_PIXELS * labels.reduce((longest, label) => Math.max(longest, label.length), 1),
    incrs: [1, 10, 100, 1000, 10_000, 100_000].flatMap((step) => [step, 2 * step, 5 * step]),
    values: (_, ticks) => ticks.map((tick) => labels[tick] ?? ""),
  };
}

/** ISO dates and a 24-hour clock, like every other time in the console. */
const TIME_AXIS: uPlot.Axis = {
  space: 90,
  values: (_plot, ticks, _axis, _space, stepSeconds) =>
    ticks.map((tick) => {
      const [day, time] = timestamp(Math.round(tick * 1000), stepSeconds < 1)
        .slice(0, -1)
        .split(" ");
      return stepSeconds >= 86_400 ? `${day}` : `${time}\n${day}`;
    }),
};

function seriesOf({ points }: PlotData, { kind, y }: PlotChoice, index: number, color: string): uPlot.Series {
  if (kind === "line") return { stroke: color, width: 2, points: { fill: color } };
  if (kind === "scatter") return { stroke: color, paths: () => null, points: { show: true, size: 6, fill: color } };
  const width = BAR_GROUP_WIDTH / y.length;
  const starts = points.map(({ x }) => x - BAR_GROUP_WIDTH / 2 + index * width);
  const disp = { x0: { unit: 1, values: () => starts }, size: { unit: 1, values: () => [width] } };
  return { fill: color, width: 0, points: { show: false }, paths: uPlot.paths.bars?.({ disp }) };
}

function options(data: PlotData, choice: PlotChoice, host: HTMLElement, onHover: (index?: number) => void): uPlot.Options {
  const style = getComputedStyle(host);
  const color = (name?: string) => style.getPropertyValue(`--${name}`).trim();
  const axis = { stroke: color("muted"), font: `11px ${style.fontFamily}`, ticks: { show: false } };
  const isCategory = data.scale === "category";
  return {
    width: host.clientWidth,
    height: HEIGHT,
    padding: [12, 36, 0, 0],
    legend: { show: false },
    tzDate: (seconds) => uPlot.tzDate(new Date(seconds * 1000), "Etc/UTC"),
    cursor: { y: false, drag: { x: false, y: false }, ...(choice.kind === "bar" && { points: { show: false } }) },
    hooks: { setCursor: [(plot) => onHover(plot.cursor.idx ?? undefined)] },
    scales: {
      x: { time: data.scale === "time", ...(isCategory && { range: () => [-0.5, data.points.length - 0.5] }) },
      y:
        choice.kind === "bar"
          ? { range: (_, min, max) => (min || max ? [Math.min(min, 0) * 1.1, Math.max(max, 0) * 1.1] : [0, 1]) }
          : {},
    },
    axes: [
      {
        ...axis,
        size: 40,
        space: 70,
        grid: { show: false },
        ...(isCategory && categoryAxis(data)),
        ...(data.scale === "time" && TIME_AXIS),
      },
      { ...axis, size: 64, grid: { stroke: color("line"), width: 1 }, values: (_, ticks) => ticks.map(tickText) },
    ],
    series: [{}, ...choice.y.map((_, index) => seriesOf(data, choice, index, color(COLORS[index])))],
  };
}

function Plot({ result, choice, theme }: { result: Result; choice: PlotChoice; theme: Theme }) {
  const host = useRef<HTMLDivElement>(null);
  const [hovered, setHovered] = useState<number>();
  const data = useMemo(() => plotData(result, choice), [result, choice]);
  useLayoutEffect(() => {
    const element = host.current;
    if (!element) return undefined;
    const values = choice.y.map((_, index) => data.points.map(({ y }) => y[index]));
    const plot = new uPlot(options(data, choice, element, setHovered), [data.points.map(({ x }) => x), ...values], element);
    const observer = new ResizeObserver(() => plot.setSize({ width: element.clientWidth, height: HEIGHT }));
    observer.observe(element);
    return () => {
      observer.disconnect();
      plot.destroy();
    };
  }, [data, choice, theme]);
  const point = data.points[hovered ?? -1];
  const omitted = result.rows.length - data.points.length;
  const name = (column: number) => result.columns[column]?.name ?? "row number";
  return (
    <>
      <div ref={host} class="chart" role="img" aria-label={`${choice.y.map(name).join(", ")} by ${name(choice.x)}`} />
      <footer class="row">
        <ul class="legend" aria-label="Legend">
          {choice.y.map((column, index) => (
            <li key={column} class={COLORS[index]}>
              {name(column)} {point && <b>{point.row[column] ?? "NULL"}</b>}
            </li>
          ))}
        </ul>
        {point && <span class="muted text">{`at ${point.label}`}</span>}
        {omitted > 0 && <span class="muted end">{`${plural(omitted, "row")} without a valid ${name(choice.x)} not shown`}</span>}
      </footer>
    </>
  );
}

export function ResultChart({ result, theme }: { result: Result; theme: Theme }) {
  const [choice, setChoice] = useState(() => defaultChoice(result.columns));
  const numeric = numericColumns(result.columns);
  if (numeric.length === 0) return <Empty title="Nothing to chart">A chart needs a numeric column, such as count(*).</Empty>;
  const names = result.columns.map(({ name }, index): [string, string] => [String(index), name]);
  const toggle = (column: number, on: boolean) =>
    setChoice({ ...choice, y: on ? [...choice.y, column].slice(-MAX_SERIES) : choice.y.filter((other) => other !== column) });
  return (
    <>
      <div class="row toolbar padded">
        <Select inline label="Draw" value={choice.kind} choices={KINDS} onChange={(kind) => setChoice({ ...choice, kind })} />
        <Select
          inline
          label="X axis"
          value={String(choice.x)}
          choices={[["-1", "Row number"], ...names]}
          onChange={(x) => setChoice({ ...choice, x: Number(x) })}
        />
        <span class="muted">Y axis</span>
        {numeric.map((column) => (
          <Check
            key={column}
            label={result.columns[column]?.name ?? ""}
            checked={choice.y.includes(column)}
            onChange={(on) => toggle(column, on)}
          />
        ))}
      </div>
      {choice.y.length === 0 ? (
        <Empty title="Choose a column for the Y axis" />
      ) : (
        <Plot result={result} choice={choice} theme={theme} />
      )}
    </>
  );
}

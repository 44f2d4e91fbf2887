// A query's result as the points of a chart. Only positions are approximate: labels use the cells' text.

import type { Cell, Result, ResultColumn } from "../api/types";
import { isNumericType } from "./format";
import { parseTimestamp } from "./time_text";

export const MAX_SERIES = 5;

/** `x` and `y` are positions of columns. An `x` of -1 is the row number. */
export interface PlotChoice {
  kind: "bar" | "line" | "scatter";
  x: number;
  y: number[];
}

export interface PlotData {
  scale: "category" | "number" | "time";
  /** In ascending order of `x`. Times are in seconds. */
  points: { x: number; y: (number | null)[]; label: string; row: Cell[] }[];
}

const isTimeType = (type: string) => /^(DATE|TIMESTAMP)[^[]*$/i.test(type);

export const numericColumns = (columns: ResultColumn[]) =>
  columns.flatMap(({ type }, index) => (isNumericType(type) ? [index] : []));

function toNumber(cell: Cell | undefined): number | null {
  return cell && Number.isFinite(Number(cell)) ? Number(cell) : null;
}

function toSeconds(cell: Cell | undefined): number | null {
  const ms = parseTimestamp(cell ?? "");
  return ms === undefined ? null : ms / 1000;
}

export function defaultChoice(columns: ResultColumn[]): PlotChoice {
  const numeric = numericColumns(columns);
  const time = columns.findIndex(({ type }) => isTimeType(type));
  const label = columns.findIndex(({ type }) => !isNumericType(type));
  const x = [time, label, numeric.length > 1 ? 0 : -1].find((index) => index >= 0) ?? -1;
  return { kind: time < 0 && x === label ? "bar" : "line", x, y: numeric.filter((index) => index !== x).slice(0, 1) };
}

/** Bars keep the order of the result. On a scale of numbers or times, rows without a position are left out. */
export function plotData({ columns, rows }: Pick<Result, "columns" | "rows">, { kind, x, y }: PlotChoice): PlotData {
  const type = kind === "bar" ? "" : (columns[x]?.type ?? "");
  const scale = isTimeType(type) ? "time" : isNumericType(type) ? "number" : "category";
  const points = rows.flatMap((row, index) => {
    const position = scale === "category" ? index : (scale === "time" ? toSeconds : toNumber)(row[x]);
    const label = x < 0 ? String(index + 1) : (row[x] ?? "NULL");
    return position === null ? [] : [{ x: position, y: y.map((column) => toNumber(row[column])), label, row }];
  });
  return { scale, points: points.sort((a, b) => a.x - b.x) };
}

// Numbers, sizes and times as text. Unknown values become a dash.
import type { Int64, TablePath } from "../api/types";

export const UNKNOWN = "–";

type Maybe<T> = T | null | undefined;

export const tableName = ({ database, table }: TablePath) => `${database}.${table}`;

/** Groups digits without converting to a floating-point number. */
export function count(value: Maybe<number | Int64>): string {
  return value === null || value === undefined ? UNKNOWN : String(value).replace(/\B(?=(\d{3})+$)/g, ",");
}

export function plural(value: number | Int64, noun: string): string {
  return `${count(value)} ${noun}${String(value) === "1" ? "" : "s"}`;
}

const threeDigits = (value: number) => String(value >= 100 ? Math.round(value) : Number(value.toPrecision(value < 1 ? 2 : 3)));

function scaled(value: Maybe<number>, base: number, units: string[]): string {
  if (value === null || value === undefined) return UNKNOWN;
  let power = 0;
  while (power < units.length - 1 && Math.round(value / base ** power) >= base) power++;
  return `${threeDigits(value / base ** power)}${units[power]}`;
}

export const bytes = (value: Maybe<number>) => scaled(value, 1024, [" B", " KiB", " MiB", " GiB", " TiB", " PiB"]);
export const compact = (value: Maybe<number>) => scaled(value, 1000, ["", "k", "M", "G"]);
export const latency = (ms: Maybe<number>) => scaled(ms, 1000, [" ms", " s"]);
export const ratio = (value: Maybe<number>) => (value === null || value === undefined ? UNKNOWN : `${value.toFixed(2)}×`);

export function duration(ms: Maybe<number>): string {
  if (ms === null || ms === undefined) return UNKNOWN;
  if (ms > 0 && ms < 1000) return `${Math.round(ms)} ms`;
  const seconds = Math.floor(Math.max(ms, 0) / 1000);
  const parts = [
    [Math.floor(seconds / 86400), "d"],
    [Math.floor(seconds / 3600) % 24, "h"],
    [Math.floor(seconds / 60) % 60, "min"],
    [seconds % 60, "s"],
  ] as const;
  const first = parts.findIndex(([amount]) => amount > 0);
  const shown = first < 0 ? [parts[3]] : parts.slice(first, first + 2).filter(([amount]) => amount > 0);
  return shown.map((part) => part.join(" ")).join(" ");
}

/** In UTC, like the server's log. */
export function timestamp(ms: Maybe<number>, precise = false): string {
  const date = new Date(ms ?? Number.NaN);
  return Number.isNaN(date.getTime())
    ? UNKNOWN
    : `${date
        .toISOString()
        .replace("T", " ")
        .slice(0, precise ? -1 : -5)}Z`;
}

/** `under_replicated` becomes `Under replicated`. */
export function sentenceCase(name: string): string {
  return name.charAt(0).toUpperCase() + name.slice(1).toLowerCase().replaceAll("_", " ");
}

export const isNumericType = (type: string) =>
  /^(U?(TINY|SMALL|BIG|HUGE)?INT(EGER)?|FLOAT|DOUBLE|REAL|DECIMAL(\([\d, ]+\))?)( NOT NULL)?$/i.test(type);

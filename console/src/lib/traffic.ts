// Rates and latency quantiles, from two readings of the servers' cumulative counters.
import type { RequestTraffic, ServerTraffic, Traffic } from "../api/types";

/** Rates are per second and latencies in milliseconds. Null is a gap in the chart. */
export interface Rates {
  bytesIn: number | null;
  bytesOut: number | null;
  rowsIn: number | null;
  rowsOut: number | null;
  errors: number | null;
  writeP50: number | null;
  writeP99: number | null;
  fetchP99: number | null;
  lookupP99: number | null;
}

export interface Sample {
  time: number;
  rates?: Rates;
}

type Interval = [before: ServerTraffic, after: ServerTraffic];

/** Observations by the upper bound of their histogram bucket. */
export type Histogram = Map<number, number>;

/** As in Prometheus: interpolates within a bucket, and is at most the highest finite bound. */
export function quantile(histogram: Histogram, fraction: number): number | null {
  const buckets = [...histogram].sort(([a], [b]) => a - b);
  let rank = fraction * buckets.reduce((sum, [, count]) => sum + count, 0);
  let lower = 0;
  for (const [upper, count] of buckets) {
    if (count > 0 && rank <= count) return upper === Infinity ? lower : lower + ((upper - lower) * rank) / count;
    rank -= count;
    lower = upper;
  }
  return null;
}

function latencies(intervals: Interval[], name: RequestTraffic["request"]): Histogram {
  const histogram: Histogram = new Map();
  const add = (server: ServerTraffic, sign: number) => {
    for (const { latency } of server.requests.filter(({ request }) => request === name)) {
      for (const [index, bound] of [...latency.bounds_ms, Infinity].entries()) {
        histogram.set(bound, (histogram.get(bound) ?? 0) + sign * (latency.counts[index] ?? 0));
      }
    }
  };
  for (const [before, after] of intervals) {
    add(after, 1);
    add(before, -1);
  }
  return histogram;
}

const total = (server: ServerTraffic, field: "count" | "errors") =>
  server.requests.reduce((sum, request) => sum + (request[field] ?? 0), 0);

const counters = (server: ServerTraffic) => [
  server.bytes_in,
  server.bytes_out,
  server.rows_in,
  server.rows_out,
  total(server, "count"),
  total(server, "errors"),
];

function hasRestarted([before, after]: Interval): boolean {
  const earlier = counters(before);
  return counters(after).some((value, index) => value < (earlier[index] ?? 0));
}

/** Counts the servers that are in both readings and have not restarted between them. */
export function ratesBetween(first: Traffic, second: Traffic): Rates | undefined {
  const intervals = second.servers
    .flatMap((after) => first.servers.filter(({ id }) => id === after.id).map((before): Interval => [before, after]))
    .filter((interval) => interval[1].time > interval[0].time && !hasRestarted(interval));
  if (intervals.length === 0) return undefined;
  const rate = (read: (server: ServerTraffic) => number) =>
    intervals.reduce((sum, [before, after]) => sum + (1000 * (read(after) - read(before))) / (after.time - before.time), 0);
  const writes = latencies(intervals, "write");
  return {
    bytesIn: rate((server) => server.bytes_in),
    bytesOut: rate((server) => server.bytes_out),
    rowsIn: rate((server) => server.rows_in),
    rowsOut: rate((server) => server.rows_out),
    errors: rate((server) => total(server, "errors")),
    writeP50: quantile(writes, 0.5),
    writeP99: quantile(writes, 0.99),
    fetchP99: quantile(latencies(intervals, "fetch"), 0.99),
    lookupP99: quantile(latencies(intervals, "lookup"), 0.99),
  };
}

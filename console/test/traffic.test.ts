import assert from "node:assert/strict";
import { test } from "node:test";
import type { ServerTraffic, Traffic } from "../src/api/types";
import { quantile, ratesBetween } from "../src/lib/traffic";
import { Random } from "./random";

function server(id: number, time: number, bytes: number, writes: Record<number, number> = {}): ServerTraffic {
  const latency = { bounds_ms: Object.keys(writes).map(Number), counts: Object.values(writes) };
  const count = latency.counts.reduce((sum, one) => sum + one, 0);
  return {
    id,
    time,
    bytes_in: bytes,
    bytes_out: 0,
    rows_in: 0,
    rows_out: 0,
    requests: [{ request: "write", count, errors: 0, latency }],
  };
}

const reading = (...servers: ServerTraffic[]): Traffic => ({ time: 0, servers, missing: [] });

test("rates use each server's own clock", () => {
  const rates = ratesBetween(reading(server(0, 0, 0), server(1, 9000, 50)), reading(server(0, 2000, 200), server(1, 9500, 100)));
  assert.equal(rates?.bytesIn, 200);
  assert.equal(rates?.writeP99, null);
});

test("a server that restarts, joins or leaves causes no spike", () => {
  const before = reading(server(0, 0, 0), server(1, 0, 5000), server(2, 0, 5000));
  assert.equal(ratesBetween(before, reading(server(0, 1000, 10), server(1, 1000, 7), server(3, 1000, 9000)))?.bytesIn, 10);
  assert.equal(ratesBetween(before, reading()), undefined);
});

test("latency covers only the interval", () => {
  const rates = ratesBetween(reading(server(0, 0, 0, { 1: 1000 })), reading(server(0, 1000, 0, { 1: 1000, 10: 0, 20: 4 })));
  assert.equal(rates?.writeP50, 15);
});

test("observations beyond the last bound count", () => {
  const slow = server(0, 1000, 0, { 10: 1 });
  slow.requests[0]?.latency.counts.push(99);
  assert.equal(ratesBetween(reading(server(0, 0, 0, { 10: 0 })), reading(slow))?.writeP50, 10);
});

test("a quantile is in the histogram bucket of the exact one", () => {
  const random = new Random();
  for (let round = 0; round < 1000; round++) {
    const values = [1, ...random.list(50, () => 1 + random.below(100))].sort((a, b) => a - b);
    const bounds = [100, 80, 60, 40, 20];
    const histogram = new Map(
      bounds.map((bound) => [bound, values.filter((value) => value > bound - 20 && value <= bound).length]),
    );
    for (const fraction of [0.5, 0.99]) {
      const exact = values[Math.ceil(fraction * values.length) - 1] ?? 0;
      assert.equal(Math.ceil((quantile(histogram, fraction) ?? 0) / 20), Math.ceil(exact / 20), `${values}`);
    }
  }
});

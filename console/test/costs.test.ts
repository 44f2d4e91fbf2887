import assert from "node:assert/strict";
import { test } from "node:test";
import type { ServerCosts } from "../src/api/cost_types";
import { pathOf, usage } from "../src/lib/costs";

function server(id: number, seconds: number, requests: Record<string, number>): ServerCosts {
  const wal = { puts: 0, bytes: 0, seal_checks: 0, buffered_bytes: 0, backlog_bytes: 0 };
  const sent = Object.entries(requests).map(([operation, count]) => ({ operation, count }));
  return { id, uptime_ms: seconds * 1000, racks: [], store_requests: sent, wal };
}

function between(before: ServerCosts[], now: ServerCosts[]) {
  return usage<string>({ servers: before, missing: [] }, { servers: now, missing: [] }, (one) =>
    one.store_requests.map(({ operation, count }) => [operation, count]),
  );
}

test("rates use each server's own clock, and a new series starts at zero", () => {
  const before = [server(0, 10, { PUT: 10 }), server(1, 50, { PUT: 5 })];
  assert.deepEqual(between(before, [server(0, 12, { PUT: 30, GET: 2 }), server(1, 54, { PUT: 9 })]), [
    { subject: "GET", total: 2, perSecond: 1 },
    { subject: "PUT", total: 39, perSecond: 11 },
  ]);
});

test("new and restarted servers have totals but no rates", () => {
  const now = [server(0, 2, { PUT: 30 }), server(1, 9, { PUT: 1 }), server(2, 9, { PUT: 4 })];
  assert.deepEqual(between([server(0, 10, { PUT: 10 }), server(1, 5, { PUT: 7 })], now), [{ subject: "PUT", total: 35 }]);
});

test("two unknown racks are not the same rack", () => {
  const path = (from: string, to: string) => pathOf({ kind: "client", from_rack: from, to_rack: to });
  assert.deepEqual([path("a", "a"), path("a", "other"), path("unknown", "unknown")], ["Same rack", "Cross-rack", "Unknown"]);
});

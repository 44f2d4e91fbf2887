import assert from "node:assert/strict";
import { test } from "node:test";
import { lakeWarning } from "../src/lib/health";

const lakeTable = (table: string) => ({ database: "shop", table, lake_format: "paimon" });

test("a tiering failure marks only the table that it names", () => {
  const reasons = ["an issue of another kind", "lake tiering of shop.orders2 is failing: access denied"];
  assert.equal(lakeWarning(lakeTable("orders2"), reasons), "Lake tiering failing");
  assert.equal(lakeWarning(lakeTable("orders"), reasons), undefined);
});

test("a lake issue that names no table marks every lake table", () => {
  const stopped = ["the lake tiering worker is not running: exit status 1"];
  assert.equal(lakeWarning(lakeTable("orders"), stopped), "Lake worker down");
  assert.equal(lakeWarning({ ...lakeTable("orders"), lake_format: null }, stopped), undefined);
  assert.equal(lakeWarning(lakeTable("orders"), ["lake tiering of 3 more tables is failing"]), "Lake state unknown");
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { bytes, count, duration, isNumericType, latency, timestamp } from "../src/lib/format";
import { sqlName, tokenize } from "../src/lib/sql_text";
import { formatUrl, parseHash } from "../src/lib/url";
import { Random } from "./random";

test("counts keep every digit", () => {
  assert.equal(count("-9223372036854775807"), "-9,223,372,036,854,775,807");
  assert.deepEqual([0, -100, 1000, null].map(count), ["0", "-100", "1,000", "–"]);
});

test("sizes and times change their unit at the boundary", () => {
  assert.deepEqual([0, 1023, 1024, 1048575, 1536 * 2 ** 20].map(bytes), ["0 B", "1023 B", "1 KiB", "1 MiB", "1.5 GiB"]);
  assert.deepEqual([0.123, 999.7, 2500].map(latency), ["0.12 ms", "1 s", "2.5 s"]);
  assert.deepEqual([-5, 250, 61_000, 3_600_000, 90_061_000].map(duration), ["0 s", "250 ms", "1 min 1 s", "1 h", "1 d 1 h"]);
  assert.deepEqual(
    [timestamp(1, true), timestamp(1), timestamp(9e18)],
    ["1970-01-01 00:00:00.001Z", "1970-01-01 00:00:00Z", "–"],
  );
});

test("only scalar numbers are right-aligned", () => {
  assert.ok(["INT", "BIGINT NOT NULL", "DECIMAL(38, 10)", "UBIGINT"].every(isNumericType));
  assert.ok(!["INTERVAL", "INTEGER[]", "ARRAY<INT>", "STRING"].some(isNumericType));
});

test("any names and values survive a URL", () => {
  const random = new Random();
  for (let round = 0; round < 2000; round++) {
    const path = random.list(3, () => `x${random.text()}`);
    const keys = random.list(3, () => random.text());
    const route = parseHash(new URL(`http://localhost/#${formatUrl(path, { key: keys, absent: "" })}`).hash);
    assert.deepEqual([route.path, [...route.query]], [path, keys.map((key) => ["key", key])]);
    assert.doesNotThrow(() => parseHash(random.text()));
  }
});

test("highlighting keeps the text of any query", () => {
  const random = new Random();
  for (let round = 0; round < 2000; round++) {
    const sql = random.text() + random.text();
    assert.equal(
      tokenize(sql).reduce((all, { text }) => all + text, ""),
      sql,
    );
  }
  const kinds = tokenize(`SELECT 'from', "from", a1, 2 -- from`).flatMap(({ kind }) => kind ?? []);
  assert.deepEqual(kinds, ["keyword", "string", "number", "comment"]);
});

test("table names are quoted where SQL needs it", () => {
  assert.equal(sqlName({ database: "shop", table: "order" }), 'shop."order"');
  assert.equal(sqlName({ database: "my-db", table: "Trips" }), '"my-db"."Trips"');
});

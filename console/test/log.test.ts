import assert from "node:assert/strict";
import { test } from "node:test";
import type { Cell, LogRecord, Rows } from "../src/api/types";
import { findUpdates } from "../src/lib/changes";
import { timestamp } from "../src/lib/format";
import { readPage } from "../src/lib/log_page";
import { parseTime } from "../src/lib/time_text";
import type { Query } from "../src/lib/url";
import { Random } from "./random";

/** A changelog with offsets above 2^53, and the column that each update has changed. */
function changelog(random: Random, beforeImages: boolean) {
  const records: LogRecord[] = [];
  const changed = new Map<LogRecord, number[]>();
  const rows = new Map<string, Cell[]>();
  const add = (change: LogRecord["change"], values: Cell[]) => {
    records.push({ partition: null, bucket: 0, offset: String(2n ** 60n + BigInt(records.length)), time: 0, change, values });
    return records[records.length - 1];
  };
  for (const key of random.list(40, () => String(random.below(4)))) {
    const old = rows.get(key);
    if (!old) {
      rows.set(key, add("insert", [key, null, ""]).values);
    } else if (random.below(5) === 0) {
      add("delete", old);
      rows.delete(key);
    } else {
      const column = 1 + random.below(2);
      const row = old.map((cell, index) => (index !== column ? cell : cell === null ? random.text() : null));
      if (beforeImages) changed.set(add("update_before", old), [column]);
      changed.set(add("update_after", row), [column]);
      rows.set(key, row);
    }
  }
  return { records, changed };
}

test("every update marks its changed cells, and a filter never causes a wrong mark", () => {
  const random = new Random();
  for (let round = 0; round < 500; round++) {
    const { records, changed } = changelog(random, round % 2 === 0);
    const updates = findUpdates(records, [0], false);
    for (const record of records) assert.deepEqual(updates.get(record)?.changed, changed.get(record));
    const some = records.filter(() => random.below(3) > 0);
    for (const [record, update] of findUpdates(some, [0], true)) assert.deepEqual(update.changed, changed.get(record));
  }
});

/** A server that examines at most `budget` records per request. */
function server(records: LogRecord[], matches: LogRecord[], budget: number) {
  return async ({ before, cursor, limit }: Query): Promise<Rows> => {
    let low = Number(before ?? cursor);
    let high = low;
    const rows = () => records.slice(low, high).filter((record) => matches.includes(record));
    const atEnd = () => (before ? low === 0 : high === records.length);
    while (!atEnd() && high - low < budget && rows().length < Number(limit)) {
      if (before) low--;
      else high++;
    }
    const counts = { earlier: `${low}`, remaining: `${records.length - high}`, scanned: `${high - low}` };
    return { columns: [], missing: [], rows: rows(), before: `${low}`, cursor: `${high}`, at_end: atEnd(), ...counts };
  };
}

test("pages in either direction have each match once, and keep updates together", async () => {
  const random = new Random();
  for (let round = 0; round < 500; round++) {
    const { records } = changelog(random, true);
    const [backwards, filtered, limit] = [round % 2 === 0, round % 4 < 2, 1 + random.below(6)];
    const matches = records.filter(() => !filtered || random.below(4) === 0);
    const read = server(records, matches, 1 + random.below(9));
    const pages: Rows[] = [];
    while (!pages.at(-1)?.at_end) {
      const start = backwards ? { before: pages.at(-1)?.before ?? `${records.length}` } : { cursor: pages.at(-1)?.cursor ?? "0" };
      const page = await readPage({ start, backwards, limit, read, proceed: () => true });
      assert.ok(page.rows.length <= limit + 1 && (page.at_end || page.rows.length >= limit));
      assert.ok(filtered || page.rows[0]?.change !== "update_after");
      assert.equal(Number(page.earlier) + Number(page.scanned) + Number(page.remaining), records.length);
      pages.push(page);
    }
    assert.deepEqual(
      (backwards ? pages.reverse() : pages).flatMap(({ rows }) => rows),
      matches,
    );
  }
});

test("a search ends when it is stopped, or when the server makes no progress", async () => {
  const request = { start: { cursor: "0" }, backwards: false, limit: 5 };
  const records = Array(10).fill({});
  assert.equal(
    (await readPage({ ...request, read: server(records, [], 2), proceed: ({ scanned }) => scanned !== "4" })).cursor,
    "4",
  );
  assert.equal((await readPage({ ...request, read: server(records, [], 0), proceed: () => true })).at_end, false);
});

test("every time that the console shows can be typed", () => {
  const random = new Random();
  for (let round = 0; round < 2000; round++) {
    const ms = random.below(4e12);
    assert.equal(parseTime(timestamp(ms, true), 0), ms);
    assert.equal(parseTime(random.text(), 0), undefined);
  }
  const texts = ["-15min", "1970-01-02", "1970-01-01T02:00+01", "1900000000000", "2030-02-30", "2030-01-01 25:00", "2030"];
  assert.deepEqual(
    texts.map((text) => parseTime(text, 1e6)),
    [1e5, 864e5, 36e5, 19e11, undefined, undefined, undefined],
  );
});

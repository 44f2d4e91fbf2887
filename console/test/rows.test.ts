import assert from "node:assert/strict";
import { test } from "node:test";
import type { Cell, Column } from "../src/api/types";
import { indentJson, isCut, rowJson } from "../src/lib/cells";
import { deleteObstacle, editObstacle, editWrite, keepLineBreaks, keyObstacle, type Row, rowBody } from "../src/lib/row_edit";
import { Random } from "./random";

const column = (name: string, type = "STRING", nullable = true): Column => ({
  name,
  type,
  nullable,
  comment: null,
  aggregate: null,
  auto_increment: false,
});

/** What the API returns for a stored value. */
function served(cell: Cell): Cell {
  const bytes = Buffer.from(cell ?? "");
  return bytes.length <= 16384 ? cell : `${new TextDecoder().decode(bytes.subarray(0, 16384), { stream: true })}…`;
}

test("a truncated cell is recognized wherever a character straddles the limit", () => {
  for (const character of ["a", "é", "＝", "😀"]) {
    for (const prefix of ["", "a", "aa", "aaa"]) assert.ok(isCut(served(prefix + character.repeat(17000))));
  }
  assert.ok(![null, "", "wait…", "a".repeat(16384)].some(isCut));
});

test("an edit changes exactly the edited cells, or is refused", () => {
  const random = new Random();
  const names = ["a", "__proto__", 'c"'];
  const cell = () => [null, "é".repeat(9000), random.text(), random.text(), random.text()][random.below(5)];
  const read = (row: Row): Row => new Map([...row].map(([name, value]) => [name, served(value)]));
  const outcomes = new Set<string>();
  for (let round = 0; round < 1000; round++) {
    const partial = random.below(2) === 0;
    const table = {
      columns: [column("k", "INT", false), ...names.map((name) => column(name, "STRING", partial))],
      primary_key: ["k"],
      options: {},
    };
    const stored: Row = new Map([["k", "1"], ...names.map((name) => [name, cell()])]);
    const shown = read(stored);
    const edits: Row = new Map(random.list(2, () => [names[random.below(3)], `edited ${random.text()}`]));
    const overwritten = names[random.below(6)];
    if (overwritten) stored.set(overwritten, "by another writer");
    const write = () => editWrite(table, { shown, current: read(stored), edits });
    const needsCutCell = !partial && names.some((name) => !edits.has(name) && served(stored.get(name)) !== stored.get(name));
    if (edits.has(overwritten) || needsCutCell) {
      assert.throws(write, edits.has(overwritten) ? /Another writer/ : /truncated/);
      outcomes.add("refused");
      continue;
    }
    const { body, columns } = write();
    const sent = new Map(Object.entries(JSON.parse(body)));
    assert.deepEqual(new Set(columns?.split(",")), new Set(partial ? ["k", ...edits.keys()] : []));
    assert.deepEqual(columns ? new Map([...stored, ...sent]) : sent, new Map([...stored, ...edits]));
    outcomes.add(partial ? "partial" : "whole");
  }
  assert.equal(outcomes.size, 3);
});

test("writes that would not do what the form shows are refused", () => {
  const table = (options = {}) => ({ columns: [column("k"), column("v", "STRING", false)], primary_key: ["k"], options });
  const row = (cells: object): Row => new Map(Object.entries(cells));
  assert.match(editObstacle(table({ "table.merge-engine": "AGGREGATION" })), /combine/);
  assert.match(deleteObstacle(table({ "table.merge-engine": "versioned" })), /ignore/);
  assert.match(keyObstacle(table(), row({ k: "a\uFFFD" })), /UTF-8/);
  assert.throws(() => rowBody([column("v", "ARRAY<INT>")], row({ v: '[1], "k": 2' })), /as JSON/);
  const garbled = row({ k: "1", v: "a\uFFFD" });
  assert.throws(() => editWrite(table(), { shown: garbled, current: garbled, edits: row({ v: "a\uFFFDb" }) }), /UTF-8/);
  const widened = row({ k: "1", v: "a", added: "b" });
  assert.throws(() => editWrite(table(), { shown: widened, current: widened, edits: row({ v: "c" }) }), /columns/);
});

test("typing keeps the line breaks of the other text", () => {
  const random = new Random();
  const shown = (text: string) => text.replace(/\r\n?/g, "\n");
  for (let round = 0; round < 5000; round++) {
    const [head, tail] = [`${random.text()}\r`, `\r\n${random.text()}`];
    assert.equal(keepLineBreaks(`${head}X${tail}`, shown(`${head}YZ${tail}`)), `${head}YZ${tail}`);
    const typed = shown(head) + shown(random.text());
    assert.equal(shown(keepLineBreaks(head + tail, typed)), typed);
  }
});

test("nested values are indented, and copied rows keep every digit", () => {
  const random = new Random();
  const value = (depth: number): unknown => {
    const kind = random.below(depth > 3 ? 3 : 5);
    if (kind < 3) return [null, random.text(), random.below(99) - 9.5][kind];
    const items = random.list(3, () => value(depth + 1));
    return kind === 3 ? items : Object.fromEntries(items.map((item) => [random.text(), item]));
  };
  for (let round = 0; round < 2000; round++) {
    const nested = value(0);
    assert.equal(indentJson(JSON.stringify(nested)), JSON.stringify(nested, null, 2));
  }
  assert.equal(indentJson('["cut, …'), '["cut, …');
  const columns = [column("a", "ARRAY<BIGINT>"), column("b", "DOUBLE"), column("c")];
  assert.equal(
    indentJson(rowJson(columns, ["[9223372036854775807]", "NaN", "1"])).replace(/\s/g, ""),
    '{"a":[9223372036854775807],"b":"NaN","c":"1"}',
  );
});

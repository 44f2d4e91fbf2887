import assert from "node:assert/strict";
import { test } from "node:test";
import { defaultChoice, plotData } from "../src/lib/plot_data";
import { MAX_STATEMENT_LENGTH, MAX_STATEMENTS, withStatement } from "../src/lib/sql_history";
import { emptyDraft, fileRetention, nameFromFile, toNewTable } from "../src/lib/table_draft";
import { Random } from "./random";

const columnsOf = (...types: string[]) => types.map((type) => ({ name: type, type }));

test("a chart starts with lines over time, and bars over names", () => {
  assert.deepEqual(defaultChoice(columnsOf("BIGINT", "VARCHAR")), { kind: "bar", x: 1, y: [0] });
  assert.deepEqual(defaultChoice(columnsOf("VARCHAR", "DATE", "DOUBLE")), { kind: "line", x: 1, y: [2] });
  assert.deepEqual(defaultChoice(columnsOf("BIGINT")), { kind: "bar", x: -1, y: [0] });
});

test("the points of a chart are finite and ordered, and null is a gap", () => {
  const random = new Random();
  const cell = () => [null, "NaN", "-Infinity"][random.below(9)] ?? (random.below(9) ? String(random.below(99) - 50) : null);
  const isNumber = (text: string | null) => /\d/.test(text ?? "");
  for (let round = 0; round < 500; round++) {
    const result = { columns: columnsOf("DOUBLE", "DOUBLE"), rows: random.list(20, () => [cell(), cell()]) };
    const { points } = plotData(result, { kind: "line", x: 0, y: [1] });
    assert.equal(points.length, result.rows.filter(([x]) => isNumber(x)).length);
    for (const [index, { x, y, row }] of points.entries()) {
      assert.ok(index === 0 || points[index - 1].x <= x);
      assert.deepEqual(
        [x, ...y],
        row.map((text) => (isNumber(text) ? Number(text) : null)),
      );
    }
    assert.deepEqual(
      plotData(result, { kind: "bar", x: 0, y: [1] }).points.map(({ row }) => row),
      result.rows,
    );
  }
});

test("the history has the latest distinct statements", () => {
  const random = new Random();
  const statements = Array.from({ length: 1000 }, () => `SELECT ${random.below(80)}`);
  const history = [...statements, "x".repeat(MAX_STATEMENT_LENGTH + 1)].reduce(withStatement, []);
  assert.deepEqual(history, [...new Set(statements.reverse())].slice(0, MAX_STATEMENTS));
});

test("a file suggests a valid table name", () => {
  const random = new Random();
  for (let round = 0; round < 1000; round++) assert.match(nameFromFile(random.text()), /^(?!_)\w*$/);
  assert.deepEqual(["Sales 2030.csv.gz", "a.b.json", "plain"].map(nameFromFile), ["sales_2030", "a_b", "plain"]);
});

test("a retention that is given twice is refused", () => {
  const draft = { ...emptyDraft("db", []), retention: "1d" };
  assert.deepEqual(toNewTable(draft).options, { "table.log.ttl": "1d" });
  assert.throws(() => toNewTable({ ...draft, options: [["table.log.ttl", "90d"]] }), /Duplicate/);
});

test("only a plain log table from a file gets an unlimited retention", () => {
  const draft = emptyDraft("db", [{ name: "n", type: "INT" }]);
  assert.equal(fileRetention(draft), "0ms");
  assert.equal(fileRetention({ ...draft, lake: true }), undefined);
  assert.equal(fileRetention({ ...draft, options: [["table.log.ttl", "1d"]] }), undefined);
  assert.equal(fileRetention(emptyDraft("db", [{ name: "n", type: "INT", primary: true }])), undefined);
});

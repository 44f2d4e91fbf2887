import assert from "node:assert/strict";
import { test } from "node:test";
import { toCsv } from "../src/lib/csv";
import { Random } from "./random";

const column = (name: string) => ({ name, type: "STRING" });

function parseFields(csv: string): (string | null)[] {
  const fields = csv.slice(1).matchAll(/(?:"((?:[^"]|"")*)"|([^,\r\n"]*))(?:,|\r\n)/gy);
  return [...fields].map(([, quoted, bare]) => quoted?.replaceAll('""', '"') ?? (bare || null));
}

test("numbers keep their sign and digits, and null differs from an empty string", () => {
  const csv = toCsv(["a", "b", "c", "d"].map(column), [["-9223372036854775808", "-0.10", null, ""]]);
  assert.equal(csv, '\uFEFF"a","b","c","d"\r\n-9223372036854775808,-0.10,,""\r\n');
});

test("a formula in a column name or a cell becomes text", () => {
  const rows = [["-1+1"], [" @SUM(A1)"], ["a;=1"], ["a-b"]];
  assert.deepEqual(parseFields(toCsv([column("=A1")], rows)), ["'=A1", "'-1+1", "' @SUM(A1)", "a;'=1", "a-b"]);
});

test("random cells change only by apostrophes, and no separator exposes a formula", () => {
  const random = new Random();
  for (let round = 0; round < 5000; round++) {
    const cells = [random.text(), random.text()];
    const fields = parseFields(toCsv([column("a"), column("b")], [cells])).slice(2);
    const plain = (texts: (string | null)[]) => texts.map((text) => text?.replaceAll("'", ""));
    assert.deepEqual(plain(fields), plain(cells));
    for (const field of fields.filter((text) => !/^-\d+(\.\d+)?$/.test(text ?? ""))) {
      assert.doesNotMatch(field ?? "", /(^|[;\t\r\n]) *[-=+@＝]/, JSON.stringify(cells));
    }
  }
});

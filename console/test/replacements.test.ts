import assert from "node:assert/strict";
import { test } from "node:test";
import type { Replacement } from "../src/api/change_types";
import { undoEffects, undoWarnings } from "../src/lib/replacements";

const PLAIN: Replacement = {
  id: "1",
  kind: "drop-partition",
  summary: "",
  time: 0,
  deadline: 1,
  obstacle: null,
  incomplete: false,
  running: false,
  scope: null,
  removed_partitions: [],
  added_partitions: [],
  rows: null,
  missing_permissions: [],
};

const effects = (fields: Partial<Replacement>) => undoEffects({ ...PLAIN, ...fields }).join(" ");

test("the confirmation names what an undo takes back", () => {
  assert.match(effects({ kind: "truncate" }), /every later write to the table\./);
  assert.match(effects({ kind: "overwrite", scope: "{day=1}" }), /every later write to the partition \{day=1\}\./);
  assert.match(effects({ removed_partitions: [..."abcdefg"] }), /partitions a, b, c, d, e and 2 more,.*created again/);
  assert.equal(effects({ added_partitions: ["a"] }), "The undo drops the partition a, including later writes.");
  assert.match(effects({ kind: "alter" }), /restores the options/);
});

test("the report of an undo has a sentence for each thing that is left", () => {
  const done = { running: false, notice: "n", warnings: [], may_lack_rows: false, needs_rebalance: false, leaderless_buckets: 0 };
  assert.deepEqual(undoWarnings(done), ["n"]);
  const open = {
    running: true,
    notice: null,
    warnings: ["w"],
    may_lack_rows: true,
    needs_rebalance: true,
    leaderless_buckets: 2,
  };
  assert.match(undoWarnings(open).join("|"), /as running.*\|w\|.*missing.*rebalance.*2 leaderless buckets/);
});

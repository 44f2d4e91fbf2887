// What the console says before and after the undo of a replacement.
import type { Replacement, Undone } from "../api/change_types";
import { count, plural, timestamp } from "./format";

const NAMED_PARTITIONS = 5;

function partitions(names: string[]): string {
  const others = names.length - NAMED_PARTITIONS;
  const list = names.slice(0, NAMED_PARTITIONS).join(", ") + (others > 0 ? ` and ${count(others)} more` : "");
  return `the ${names.length === 1 ? "partition" : "partitions"} ${list}`;
}

/** Says what an undo brings back, and what it takes back. */
export function undoEffects({ kind, scope, time, removed_partitions: removed, added_partitions: added }: Replacement): string[] {
  if (kind === "replace") {
    return [
      `The undo brings back the table as it was before ${timestamp(time)}, with its columns, options and rows.`,
      "The current table is dropped and kept, with every row written to it. Its readers and writers must restart.",
    ];
  }
  if (kind === "overwrite" || kind === "truncate") {
    const target = scope === null ? "the table" : `the partition ${scope}`;
    return [
      `The undo brings back the rows that ${target} had before ${timestamp(time)}.`,
      `It also takes back every later write to ${target}.`,
    ];
  }
  return [
    kind === "alter" &&
      "The undo restores the options that this change replaced, and the rows that it expired. Partitions that they expire are dropped.",
    removed.length > 0 && `The undo brings back ${partitions(removed)}, with rows and offsets.`,
    removed.length > 0 && "A partition that has been created again since is dropped, with every row written to it.",
    added.length > 0 && `The undo drops ${partitions(added)}, including later writes.`,
  ].filter((sentence) => typeof sentence === "string");
}

/** The server's sentences, and where the console shows what is left to do. */
export function undoWarnings(undone: Undone): string[] {
  return [
    undone.running && "The servers finish it on their own. The Undo tab shows it as running until then.",
    undone.notice,
    ...undone.warnings,
    undone.may_lack_rows && "Acknowledged rows may be missing.",
    undone.needs_rebalance && "The replication factor has changed since. Start a rebalance on the Rebalance page.",
    undone.leaderless_buckets > 0 &&
      `The table has ${plural(undone.leaderless_buckets, "leaderless bucket")}. See the Buckets tab.`,
  ].filter((sentence) => typeof sentence === "string");
}

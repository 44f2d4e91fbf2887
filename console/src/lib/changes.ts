// Finds the cells that each update of a changelog has changed.
import type { Cell, LogRecord } from "../api/types";
import { isCut } from "./cells";

export interface Update {
  before: Cell[];
  after: Cell[];
  /** Positions of columns. */
  changed: number[];
}

/**
 * Maps both records of an update to it. `records` are in offset order within each bucket, and `key` has the positions of the key
 * columns. A changelog without before images has only +U, which is compared with the key's previous record unless a filter
 * may have hidden one.
 */
export function findUpdates(records: LogRecord[], key: number[], filtered: boolean): Map<LogRecord, Update> {
  const updates = new Map<LogRecord, Update>();
  const latest = new Map<string, LogRecord>();
  for (const record of records) {
    const keyCells = key.map((index) => record.values[index]);
    const id = JSON.stringify([record.partition, record.bucket, keyCells]);
    const previous = latest.get(id);
    latest.set(id, record);
    if (record.change !== "update_after" || !previous || previous.change === "delete") continue;
    const isPair = previous.change === "update_before" && BigInt(previous.offset) + 1n === BigInt(record.offset);
    if (!isPair && (filtered || keyCells.some(isCut))) continue;
    const changed = record.values.flatMap((cell, index) => (cell === previous.values[index] ? [] : [index]));
    const update = { before: previous.values, after: record.values, changed };
    updates.set(record, update);
    if (isPair) updates.set(previous, update);
  }
  return updates;
}

/** Leaves out each before image whose update has its after image among `records`. */
export function oneLinePerUpdate(records: LogRecord[], updates: Map<LogRecord, Update>): LogRecord[] {
  return records.filter((record) => record.change !== "update_before" || !updates.has(record));
}

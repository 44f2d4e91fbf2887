// Turns the row form into a write. An edit never stores a cell that the API has altered, or changes one that the user left alone.
import type { Cell, Column, ResultColumn, Table } from "../api/types";
import { isCut, isJson, isNestedType } from "./cells";

/** Cells by column name. */
export type Row = Map<string, Cell>;
type Schema = Pick<Table, "columns" | "primary_key" | "options">;

export interface RowWrite {
  body: string;
  /** The columns of a partial update, comma-separated. */
  columns?: string;
}

/** Another writer has changed or deleted the row that the user sees. */
export class Conflict extends Error {}

export const toRow = (columns: ResultColumn[], values: Cell[]): Row =>
  new Map(columns.map(({ name }, index) => [name, values[index] ?? null]));
export const keyOf = (table: Schema, row: Row) => table.primary_key.map((name) => row.get(name) ?? "");
export const mergeEngine = (table: Schema) => table.options["table.merge-engine"]?.toLowerCase();
export const hasSequenceGroups = (table: Schema) => "table.sequence-groups" in table.options;

/** The API truncates long values, and replaces invalid UTF-8. */
const isInexact = (cell?: Cell) => isCut(cell) || !!cell?.includes("\uFFFD");

export function keyObstacle(table: Schema, row: Row): string | undefined {
  return keyOf(table, row).some(isInexact)
    ? "The key of this row is truncated or is not valid UTF-8. Use a client instead."
    : undefined;
}

export function editObstacle(table: Schema): string | undefined {
  const engine = mergeEngine(table);
  if (engine === "first_row") return "The first_row merge engine ignores changes to an existing row.";
  if (engine === "aggregation")
    return "The aggregation merge engine would combine an edit with the stored values. Add a row instead.";
  return undefined;
}

export function deleteObstacle(table: Schema): string | undefined {
  const behavior = table.options["table.delete.behavior"]?.toLowerCase() ?? (mergeEngine(table) ? "ignore" : "allow");
  return behavior === "allow" ? undefined : `This table does not apply deletes: table.delete.behavior is ${behavior}.`;
}

function field({ name, type }: Column, cell: Cell): string {
  if (cell === null || !isNestedType(type)) return `${JSON.stringify(name)}:${JSON.stringify(cell)}`;
  if (!isJson(cell)) throw new Error(`Invalid value of ${name}: expected ${type} as JSON.`);
  return `${JSON.stringify(name)}:${cell}`;
}

/** A JSON object. The server parses scalars from their text. */
export const rowBody = (columns: Column[], row: Row) =>
  `{${columns.map((column) => field(column, row.get(column.name) ?? null)).join(",")}}`;

/** The server refuses a partial update with a merge engine other than aggregation, or a NOT NULL column outside the key. */
export function updatesPartially(table: Schema): boolean {
  if (hasSequenceGroups(table)) return false; // It also refuses one with part of a group.
  const allows = ({ name, nullable, auto_increment }: Column) =>
    !name.includes(",") && (nullable || auto_increment || table.primary_key.includes(name));
  return [undefined, "aggregation"].includes(mergeEngine(table)) && table.columns.every(allows);
}

/** `shown` is the row that the user has edited, and `current` the stored row now. Throws if no write is safe. */
export function editWrite(table: Schema, { shown, current, edits }: Record<"shown" | "current" | "edits", Row>): RowWrite {
  if (current.size !== table.columns.length || !table.columns.every(({ name }) => current.has(name))) {
    throw new Error("The columns of the table have changed. Reload the page, and edit the row again.");
  }
  for (const [name, cell] of edits) {
    // The second case is a retry whose first attempt was stored.
    if (current.get(name) !== shown.get(name) && current.get(name) !== cell) {
      throw new Conflict(`Another writer has changed ${name} since this row was read. Refresh the rows, and edit it again.`);
    }
    if (isCut(cell) && cell === shown.get(name)) throw new Error(`The new value of ${name} is its truncated text.`);
    if (cell?.includes("\uFFFD") && shown.get(name)?.includes("\uFFFD")) {
      throw new Error(`The value of ${name} may not be valid UTF-8. Replace its unreadable characters too, or use a client.`);
    }
  }
  const partial = updatesPartially(table);
  const columns = table.columns.filter(({ name, auto_increment }) =>
    partial ? edits.has(name) || table.primary_key.includes(name) : !auto_increment,
  );
  const inexact = columns.find(({ name }) => !edits.has(name) && isInexact(current.get(name)));
  if (inexact) {
    throw new Error(
      `This table accepts only whole rows, and ${inexact.name} is truncated or is not valid UTF-8. Replace that value too, or use a client.`,
    );
  }
  const body = rowBody(columns, new Map([...current, ...edits]));
  return partial ? { body, columns: columns.map(({ name }) => name).join(",") } : { body };
}

/** Throws unless the stored row is still the one that the user has chosen to delete. */
export function checkUnchanged(shown: Row, current: Row): void {
  const changed = [...current.keys()].find((name) => current.get(name) !== (shown.get(name) ?? null));
  if (changed === undefined) return;
  throw new Conflict(`Another writer has changed ${changed} since this row was read. Refresh the rows, and look at it again.`);
}

/** A text area reports every line break as LF. This restores the original ones outside the changed part. */
export function keepLineBreaks(original: string, typed: string): string {
  if (!original.includes("\r")) return typed;
  const units = original.match(/\r\n|./gs) ?? [];
  const shown = original.replace(/\r\n?/g, "\n");
  const shorter = Math.min(shown.length, typed.length);
  let head = 0;
  while (head < shorter && shown[head] === typed[head]) head++;
  let tail = 0;
  while (head + tail < shorter && shown.at(-1 - tail) === typed.at(-1 - tail)) tail++;
  const parts = [...units.slice(0, head), typed.slice(head, typed.length - tail), ...units.slice(units.length - tail)].filter(
    Boolean,
  );
  // A lone CR and a following LF would merge into one line break.
  return parts.map((part, index) => (part === "\r" && parts[index + 1]?.startsWith("\n") ? "\r\n" : part)).join("");
}

// CSV (RFC 4180) that is safe to open in a spreadsheet.
import type { Cell, ResultColumn } from "../api/types";

const NUMBER = /^-?\d+(\.\d+)?([eE][-+]?\d+)?$/;
// Spreadsheets skip leading white space, and East Asian versions also accept the full-width signs.
const FORMULA = /^(\s*[-=+@＝＋－＠]|[\t\r\n])/;
// Where the list separator is a semicolon or a tab, a spreadsheet splits inside a quoted field that is not the line's first.
const EMBEDDED_FORMULA = /([;\t\r\n])(?=[ "]*[-=+@＝＋－＠])/g;

/** Null is an empty field and an empty string is `""`. An apostrophe turns what would be a formula into text. */
function field(cell: Cell): string {
  if (cell === null) return "";
  if (NUMBER.test(cell)) return cell;
  const text = (FORMULA.test(cell) ? "'" : "") + cell.replace(EMBEDDED_FORMULA, "$1'");
  return `"${text.replaceAll('"', '""')}"`;
}

/** Starts with a byte order mark, without which Excel does not read UTF-8. */
export function toCsv(columns: ResultColumn[], rows: Cell[][]): string {
  return `\uFEFF${[columns.map(({ name }) => name), ...rows].map((row) => `${row.map(field).join(",")}\r\n`).join("")}`;
}

// The text of cells, for display and for the clipboard. Numbers are never parsed, so they keep every digit.
import type { Cell, ResultColumn } from "../api/types";
import { isNumericType } from "./format";

/** kMaxCellBytes in src/http/api/call.h. */
const MAX_CELL_BYTES = 16 * 1024;
const JSON_TOKEN = /"(?:[^"\\]|\\.)*"|\[\s*\]|\{\s*\}|[[\]{},:]|[^\s[\]{},:"]+/gs;

/** Whether the API has truncated the value. */
export function isCut(cell: Cell | undefined): boolean {
  return !!cell?.endsWith("…") && new TextEncoder().encode(cell).length >= MAX_CELL_BYTES;
}

export const isNestedType = (type: string) => /^(ARRAY|MAP|ROW|STRUCT)\b|\]$/i.test(type);
/** The type of a topic's keys, values and headers. */
export const DOCUMENT_TYPE = "text or JSON";
export const holdsJson = (type: string, cell: string) => isNestedType(type) || (type === DOCUMENT_TYPE && /^\s*[[{]/.test(cell));
export const isTextType = (type: string) => /^(STRING|CHAR)\b/.test(type);

export function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Changes only the white space between tokens. Text that is not JSON is returned unchanged. */
export function indentJson(text: string): string {
  if (!isJson(text)) return text;
  let depth = 0;
  const newline = () => `\n${"  ".repeat(depth)}`;
  const layOut = (token: string) => {
    if (token === "[" || token === "{") depth++;
    if (token === "]" || token === "}") {
      depth--;
      return newline() + token;
    }
    if (token === ":") return ": ";
    return token === "[" || token === "{" || token === "," ? token + newline() : token;
  };
  return (text.match(JSON_TOKEN) ?? []).map(layOut).join("");
}

function cellJson(type: string, cell: Cell): string {
  const isBare = holdsJson(type, cell ?? "") || type === "BOOLEAN" || (isNumericType(type) && !type.startsWith("DECIMAL"));
  return cell !== null && isBare && isJson(cell) ? cell : JSON.stringify(cell);
}

/** One object, as `strom scan --output json` prints it. */
export function rowJson(columns: ResultColumn[], values: Cell[]): string {
  return `{${columns.map(({ name, type }, index) => `${JSON.stringify(name)}:${cellJson(type, values[index] ?? null)}`).join(",")}}`;
}

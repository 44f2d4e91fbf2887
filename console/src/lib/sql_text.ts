// Tokens for syntax highlighting, and table names in queries.
import type { TablePath } from "../api/types";

const KEYWORDS = new Set(
  `all and anti any as asc asof between by case cast check column create cross default desc describe distinct do else end except
  exists explain false fetch filter for from full group having ilike in inner intersect interval into is join lateral left like
  limit natural not null offset on only or order outer over partition pivot primary qualify references right select semi show
  summarize table then to true union unique unpivot using values when where window with`.split(/\s+/),
);

const TOKEN = /(--[^\n]*|\/\*.*?(?:\*\/|$))|('[^']*'?)|(\d+(?:\.\d+)?)|([\p{L}_][\p{L}\d_]*)|"[^"]*"?|\s+|./gsu;

export interface Token {
  kind?: "comment" | "string" | "number" | "keyword";
  text: string;
}

/** The tokens' texts add up to the input. */
export function tokenize(sql: string): Token[] {
  return [...sql.matchAll(TOKEN)].map(([text, comment, string, number, word]): Token => {
    if (comment) return { kind: "comment", text };
    if (string) return { kind: "string", text };
    if (number) return { kind: "number", text };
    return word && KEYWORDS.has(word.toLowerCase()) ? { kind: "keyword", text } : { text };
  });
}

export function identifier(name: string): string {
  return /^[a-z_][a-z\d_]*$/.test(name) && !KEYWORDS.has(name) ? name : `"${name.replaceAll('"', '""')}"`;
}

export const sqlName = ({ database, table }: TablePath) => `${identifier(database)}.${identifier(table)}`;
export const previewQuery = (table: TablePath, columns = "*") => `SELECT ${columns}\nFROM ${sqlName(table)}\nLIMIT 100`;
export const pastQuery = (table: TablePath, ms: number, limit: number) =>
  `SELECT *\nFROM ${sqlName(table)} AT (TIMESTAMP => TIMESTAMPTZ '${new Date(ms).toISOString()}')\nLIMIT ${limit}`;

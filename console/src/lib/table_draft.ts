// A table's definition while the user writes it.
import type { NewTable } from "../api/change_types";

export const COMMON_TYPES = [
  "STRING",
  "BIGINT",
  "INT",
  "DOUBLE",
  "DECIMAL(18, 2)",
  "BOOLEAN",
  "DATE",
  "TIME(3)",
  "TIMESTAMP(6)",
  "TIMESTAMP_LTZ(6)",
  "BYTES",
  "ARRAY<STRING>",
  "MAP<STRING, STRING>",
];

export interface ColumnDraft {
  name: string;
  type: string;
  required?: boolean;
  primary?: boolean;
  partition?: boolean;
  bucket?: boolean;
}

export interface TableDraft {
  database: string;
  table: string;
  columns: ColumnDraft[];
  buckets: string;
  retention: string;
  comment: string;
  lake: boolean;
  options: [key: string, value: string][];
}

export const emptyDraft = (database: string, columns: ColumnDraft[]): TableDraft => ({
  database,
  table: "",
  columns,
  buckets: "",
  retention: "",
  comment: "",
  lake: false,
  options: [],
});

/** `Sales 2030.csv.gz` becomes `sales_2030`. */
export function nameFromFile(file: string): string {
  const stem = file.replace(/\.[^.]*?(\.(gz|zstd?))?$/i, "");
  return stem
    .toLowerCase()
    .replace(/[^a-z\d]+/g, "_")
    .replace(/^_|_$/g, "")
    .slice(0, 200);
}

/** The rows of a log table that is made from a file never expire, unless it has a lake or a retention. */
export function fileRetention({ columns, lake, options }: TableDraft): string | undefined {
  const decides = ([key, value]: [string, string]) =>
    key.trim() === "table.log.ttl" || (key.trim() === "table.datalake.enabled" && value.toLowerCase() === "true");
  return lake || columns.some(({ primary }) => primary) || options.some(decides) ? undefined : "0ms";
}

/** Throws if an option is set twice. */
export function toNewTable(draft: TableDraft): NewTable {
  const names = (role: "primary" | "partition" | "bucket") =>
    draft.columns.filter((column) => column[role]).map(({ name }) => name);
  const options = draft.options.map(([key, value]): [string, string] => [key.trim(), value]);
  if (draft.retention.trim()) options.push(["table.log.ttl", draft.retention.trim()]);
  if (draft.lake) options.push(["table.datalake.enabled", "true"]);
  const duplicate = options.find(([key], index) => options.findIndex(([other]) => other === key) < index);
  if (duplicate) throw new Error(`Duplicate option ${duplicate[0]}: set it only once.`);
  return {
    database: draft.database,
    table: draft.table.trim(),
    columns: draft.columns.map(({ name, type, required, primary }) => ({
      name,
      type,
      ...((required || primary) && { nullable: false }),
    })),
    primary_key: names("primary"),
    partition_keys: names("partition"),
    bucket_keys: names("bucket"),
    bucket_count: draft.buckets ? Number(draft.buckets) : undefined,
    comment: draft.comment || undefined,
    options: Object.fromEntries(options),
  };
}

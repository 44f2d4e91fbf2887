// The requests that change something, and their responses, as docs/openapi.json specifies them.
import type { Cell, Int64, Page, ResultColumn, TablePath } from "./types";

export interface Warned {
  warnings: string[];
}

export interface NewColumn {
  name: string;
  type: string;
  nullable?: boolean;
  comment?: string;
}

export interface NewTable extends TablePath {
  columns: NewColumn[];
  primary_key: string[];
  partition_keys: string[];
  bucket_keys?: string[];
  bucket_count?: number;
  comment?: string;
  options: Record<string, string>;
}

export interface TableChange {
  /** Null resets an option. */
  options?: Record<string, string | null>;
  bucket_count?: number;
  add_columns?: NewColumn[];
  rename_columns?: { from: string; to: string }[];
  drop_columns?: string[];
  modify_columns?: (Partial<NewColumn> & { name: string })[];
}

export interface DroppedTable extends TablePath {
  id: Int64;
  dropped: number;
  /** Null once it can no longer be undropped. */
  deadline: number | null;
  incomplete: boolean;
  lake: boolean;
  local_bytes: number | null;
  can: Record<"undrop" | "purge", boolean>;
}

export interface DroppedTables extends Page {
  tables: DroppedTable[];
}

export interface Dropped {
  dropped: Omit<DroppedTable, "can"> | null;
}

export interface Replacement {
  id: Int64;
  kind: "drop-partition" | "alter" | "overwrite" | "truncate" | "replace";
  summary: string;
  time: number;
  /** Null if `obstacle` says why it cannot be undone. */
  deadline: number | null;
  obstacle: string | null;
  incomplete: boolean;
  running: boolean;
  /** The partitions that an overwrite or a truncation named. */
  scope: string | null;
  removed_partitions: string[];
  added_partitions: string[];
  rows: Int64 | null;
  missing_permissions: string[];
}

export interface Replacements extends Page {
  replacements: Replacement[];
}

export interface Undone extends Warned {
  running: boolean;
  notice: string | null;
  may_lack_rows: boolean;
  needs_rebalance: boolean;
  leaderless_buckets: number;
}

export interface Written extends Warned {
  acknowledged: number | Int64;
  valid_rows: number | Int64;
  skipped_rows: number | Int64;
}

export interface Preview extends Warned {
  format: string;
  columns: ResultColumn[];
  rows: Cell[][];
  row_count: number | Int64;
  /** What inference found out about the file. A load into the inferred columns must repeat it. */
  parameters: Record<string, string>;
}

// The documents of /api/v1/pipelines, as docs/openapi.json specifies them.
import type { Int64, TablePath } from "./types";

export interface PassFindings {
  time: number;
  repaired: boolean;
  compared: Int64;
  missing: Int64;
  different: Int64;
  extra: Int64;
  kept: Int64;
}

export interface PipelineTable extends TablePath {
  source: string;
  state: "waiting" | "copying" | "catching_up" | "streaming" | "stopped";
  copied_rows: Int64;
  estimated_rows: Int64 | null;
  changes: Int64;
  dead_letters: Int64;
  nulled_values: Int64;
  error: string | null;
  unverified: string | null;
  pass: { step: string; repairs: boolean; rows: Int64 } | null;
  last_pass: PassFindings | null;
  repaired_rows: Int64;
  source_gone: boolean;
  notes: string[];
}

export interface Pipeline {
  name: string;
  state: "starting" | "copying" | "streaming" | "retrying" | "stopped" | "paused";
  from: string | null;
  database: string;
  lag_ms: number | null;
  lag_records: Int64 | null;
  retained_bytes: number | null;
  position: string | null;
  checkpoint: number | null;
  issues: { code: string; message: string; remedy: string }[];
  tables: PipelineTable[];
}

export interface Pipelines {
  pipelines: Pipeline[];
}

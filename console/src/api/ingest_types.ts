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

export interface OffsetRange {
  shard: string;
  from: Int64;
  to: Int64;
}

export interface MirrorTarget {
  lag_records: Int64 | null;
  lag_ms: number | null;
  ready: boolean;
  not_ready: string | null;
  promotion: { time: number; forced: boolean; final_offsets: Record<string, Int64>; lag_records: Int64 | null } | null;
  late: OffsetRange[];
  gaps: OffsetRange[];
}

export interface MirroredGroup {
  id: string;
  state: string;
  detail: string | null;
}

export interface Mirror {
  kind: "topics" | "tables";
  ready: number;
  promoted: number;
  late_records: Int64;
  gap_records: Int64;
  groups: {
    copied: number;
    behind: number;
    moved: number;
    active_on_both: number;
    failed: number;
    synced: number | null;
    groups: MirroredGroup[];
  } | null;
  schemas: { subjects: number; versions: number; pending: number; skipped: number; synced: number | null } | null;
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
  mirror: MirrorTarget | null;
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
  mirror: Mirror | null;
  issues: { code: string; message: string; remedy: string }[];
  tables: PipelineTable[];
}

export interface Pipelines {
  pipelines: Pipeline[];
}

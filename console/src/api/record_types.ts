// The documents of a topic's route `records`.
import type { Int64, Rows } from "./types";

export interface RecordPart {
  format: "text" | "json" | "binary" | "avro" | "protobuf" | "json-schema";
  text: string;
  truncated: boolean;
  size: number;
  schema_id: number | null;
  /** Why bytes that start with a schema ID were not decoded. */
  problem: string | null;
}

export interface TopicRecord {
  partition: number;
  offset: Int64;
  time: number;
  key: RecordPart | null;
  value: RecordPart | null;
  timestamp: number | null;
  headers: { key: string; value: RecordPart | null }[];
  header_count: number;
}

export interface TopicRecords extends Omit<Rows, "columns" | "rows"> {
  records: TopicRecord[];
}

// A topic's records as the rows of a log page, and the request that produces one.
import type { RecordPart, TopicRecord, TopicRecords } from "../api/record_types";
import type { Cell, Rows } from "../api/types";
import { DOCUMENT_TYPE } from "./cells";
import { timestamp } from "./format";

export const FORMAT_NAMES: Record<RecordPart["format"], string> = {
  text: "Text",
  json: "JSON",
  binary: "Binary",
  avro: "Avro",
  protobuf: "Protobuf",
  "json-schema": "JSON Schema",
};

const COLUMNS = [
  { name: "key", type: DOCUMENT_TYPE },
  { name: "value", type: DOCUMENT_TYPE },
  { name: "headers", type: DOCUMENT_TYPE },
  { name: "timestamp", type: "UTC" },
];

const cellOf = (part: RecordPart | null): Cell => part && (part.truncated ? `${part.text}…` : part.text);

/** A JSON object in which a name may repeat. */
function headersCell({ headers, header_count }: TopicRecord): string {
  const members = headers.map(({ key, value }) => `${JSON.stringify(key)}:${JSON.stringify(cellOf(value))}`);
  return `{${members.join(",")}}${header_count > headers.length ? ` and ${header_count - headers.length} more` : ""}`;
}

export function recordRows({ records, ...page }: TopicRecords): Rows {
  const rows = records.map((record): Rows["rows"][number] => ({
    partition: null,
    bucket: record.partition,
    offset: record.offset,
    time: record.time,
    change: "append",
    values: [
      cellOf(record.key),
      cellOf(record.value),
      headersCell(record),
      record.timestamp === null ? null : timestamp(record.timestamp, true),
    ],
    record,
  }));
  return { ...page, columns: COLUMNS, rows };
}

/** Takes one `name=value` per line. A name alone has a null value. */
export function parseHeaders(text: string): { key: string; value: string | null }[] {
  const lines = text.split(/\r?\n/).filter((line) => line.trim() !== "");
  return lines.map((line) => {
    const end = line.indexOf("=");
    return end < 0 ? { key: line, value: null } : { key: line.slice(0, end), value: line.slice(end + 1) };
  });
}

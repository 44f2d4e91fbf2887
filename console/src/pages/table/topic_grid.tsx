// The records of a topic, with the format of each value.
import type { RecordPart } from "../../api/record_types";
import type { LogRecord, Rows } from "../../api/types";
import { plural, timestamp } from "../../lib/format";
import { FORMAT_NAMES } from "../../lib/records";
import { Badge, Fact } from "../../ui/basics";
import { ResultGrid } from "../../ui/result_grid";

function ValueFormat({ part }: { part?: RecordPart | null }) {
  if (!part) return <Badge tone="neutral">Tombstone</Badge>;
  if (!part.problem) return <>{FORMAT_NAMES[part.format]}</>;
  return (
    <span title={part.problem}>
      <Badge tone="warn">Not decoded</Badge>
    </span>
  );
}

function PartFacts({ label, part }: { label: string; part?: RecordPart | null }) {
  if (!part) return null;
  const schema = part.schema_id !== null && !part.problem ? `, schema ${part.schema_id}` : "";
  return (
    <>
      <Fact label={label}>{`${FORMAT_NAMES[part.format]}${schema}, ${plural(part.size, "byte")}`}</Fact>
      {part.problem && <Fact label={`${label} not decoded`}>{part.problem}</Fact>}
    </>
  );
}

function RecordFacts({ row: { bucket, offset, time, record } }: { row: LogRecord }) {
  return (
    <>
      <Fact label="Partition">{bucket}</Fact>
      <Fact label="Offset">{offset}</Fact>
      <Fact label="Commit time">{timestamp(time, true)}</Fact>
      <PartFacts label="Key" part={record?.key} />
      <PartFacts label="Value" part={record?.value} />
    </>
  );
}

export function TopicGrid({ page: { columns, rows }, newestFirst }: { page: Rows; newestFirst: boolean }) {
  return (
    <ResultGrid
      label="Records"
      columns={columns}
      rows={newestFirst ? rows.toReversed() : rows}
      rowKey={({ bucket, offset }) => `${bucket}/${offset}`}
      values={({ values }) => values}
      facts={(row) => <RecordFacts row={row} />}
      leading={[
        { title: "Partition", class: "meta number", cell: ({ bucket }) => bucket },
        { title: "Offset", class: "meta number", cell: ({ offset }) => offset },
        { title: "Format", class: "meta", cell: ({ record }) => <ValueFormat part={record?.value} /> },
      ]}
    />
  );
}

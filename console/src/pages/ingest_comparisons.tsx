// The progress and the findings of the comparisons between a pipeline's tables and their source.
import type { PipelineTable } from "../api/ingest_types";
import { count, plural, sentenceCase, tableName, timestamp } from "../lib/format";
import { Badge, Card, Meter } from "../ui/basics";
import { Grid, type GridColumn } from "../ui/grid";

function outcome({ pass, last_pass, estimated_rows }: PipelineTable) {
  if (pass && pass.step !== "queued") {
    return (
      <span>
        {`${sentenceCase(pass.step)}, ${plural(pass.rows, "row")} `}
        {Number(estimated_rows) > 0 && <Meter value={Number(pass.rows)} max={Number(estimated_rows)} />}
      </span>
    );
  }
  if (pass || !last_pass) return <Badge tone="neutral">Queued</Badge>;
  if ([last_pass.missing, last_pass.different, last_pass.extra].every((rows) => rows === "0"))
    return <Badge tone="good">Equal</Badge>;
  return last_pass.repaired ? <Badge tone="good">Repaired</Badge> : <Badge tone="bad">Differs</Badge>;
}

const found = (field: "compared" | "missing" | "different" | "extra", hint: string): GridColumn<PipelineTable> => ({
  title: sentenceCase(field),
  hint,
  class: "number",
  cell: ({ last_pass }) => count(last_pass?.[field] ?? null),
});

export function Comparisons({ tables }: { tables: PipelineTable[] }) {
  const rows = tables.filter(({ pass, last_pass }) => pass || last_pass);
  if (rows.length === 0) return null;
  return (
    <Card title="Comparisons with the source">
      <Grid
        stacks
        label="Comparisons"
        rows={rows}
        columns={[
          { title: "Table", class: "wide", cell: (table) => tableName(table) },
          { title: "Result", cell: outcome },
          found("compared", "Source rows in the last comparison"),
          found("missing", "Rows that only the source had"),
          found("different", "Rows with other values than in the source"),
          found("extra", "Rows that only the target had"),
          { title: "Repaired in total", class: "number", cell: ({ repaired_rows }) => count(repaired_rows) },
          { title: "Finished", cell: ({ last_pass }) => last_pass && timestamp(last_pass.time) },
          rows.some(({ unverified }) => unverified) && { title: "Cause", class: "wide", cell: ({ unverified }) => unverified },
        ]}
      />
    </Card>
  );
}

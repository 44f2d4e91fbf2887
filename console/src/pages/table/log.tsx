// The newest records of a log table or a changelog, with a live tail.
import type { LogRecord, Rows, Table } from "../../api/types";
import { useLog } from "../../api/use_log";
import { plural, timestamp } from "../../lib/format";
import { setQuery } from "../../lib/router";
import { Badge, Card, Empty, type Tone } from "../../ui/basics";
import { NumberFilter } from "../../ui/filters";
import { Icon } from "../../ui/icon";
import { Loaded } from "../../ui/loaded";
import { CsvButton, ResultGrid } from "../../ui/result_grid";
import { LimitFilter, PartitionFilter, rowLimit } from "./filters";
import type { TabProps } from "./tab";

const CHANGES: Record<LogRecord["change"], [Tone, string]> = {
  append: ["good", "+A append"],
  insert: ["good", "+I insert"],
  update_before: ["neutral", "-U before"],
  update_after: ["info", "+U after"],
  delete: ["bad", "-D delete"],
};

/** In log order, and with the change type in front, like `strom scan --changelog`. */
function exported(table: Table, { columns, rows }: Rows) {
  if (table.kind === "log") return { columns, rows: rows.map(({ values }) => values) };
  return {
    columns: [{ name: "_change_type", type: "STRING" }, ...columns],
    rows: rows.map(({ change, values }) => [change, ...values]),
  };
}

function Records({ table, log, live }: { table: Table; log: Rows; live: boolean }) {
  if (log.rows.length === 0) {
    const command = `strom ${table.kind === "log" ? "append" : "upsert"} ${table.database}.${table.table} rows.csv`;
    return (
      <Card>
        {log.missing.length > 0 ? (
          <Empty title="No records could be read" />
        ) : (
          <Empty title={live ? "Waiting for records" : "No records"} command={command} />
        )}
      </Card>
    );
  }
  const records = log.rows.toReversed();
  const aside = (
    <div class="row">
      {live && <Badge tone="good">Live</Badge>}
      <span class="muted">{`${plural(records.length, "record")}, newest first`}</span>
      <CsvButton name={table.table} {...exported(table, log)} />
    </div>
  );
  return (
    <Card title={table.kind === "log" ? "Newest rows" : "Newest changes"} aside={aside}>
      <ResultGrid
        label="Records"
        columns={log.columns}
        rows={records}
        rowKey={({ partition, bucket, offset }) => `${partition}/${bucket}/${offset}`}
        values={({ values }) => values}
        leading={[
          { title: "Commit time", class: "meta", cell: ({ time }) => timestamp(time, true) },
          { title: "Bucket", class: "meta number", cell: ({ bucket }) => bucket },
          { title: "Offset", class: "meta number", cell: ({ offset }) => offset },
          table.kind !== "log" && {
            title: "Change",
            class: "meta",
            cell: ({ change }) => <Badge tone={CHANGES[change][0]}>{CHANGES[change][1]}</Badge>,
          },
        ]}
      />
    </Card>
  );
}

export function LogTab({ table, query }: TabProps) {
  const live = query.get("live") === "true";
  const filter = { partition: query.get("partition"), bucket: query.get("bucket") };
  const log = useLog(table, filter, rowLimit(query), live);
  return (
    <>
      <div class="row toolbar">
        <PartitionFilter table={table} query={query} />
        <NumberFilter query={query} name="bucket" label="Bucket" max={table.rescaled ? undefined : table.bucket_count - 1} />
        <LimitFilter query={query} />
        <button type="button" class="end" onClick={log.reload}>
          <Icon name="refresh" />
          Refresh
        </button>
        <button type="button" class="primary" onClick={() => setQuery({ live: live ? null : "true" }, true)}>
          <Icon name={live ? "pause" : "play"} />
          {live ? "Pause" : "Live tail"}
        </button>
      </div>
      <Loaded resource={log}>{(data) => <Records table={table} log={data} live={live} />}</Loaded>
    </>
  );
}

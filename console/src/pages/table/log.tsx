// The records of a log table or a changelog: seek, paging, filters, one key's history and a live tail.
import { useState } from "preact/hooks";
import type { LogRecord, Rows, Table } from "../../api/types";
import { type Log, useLog } from "../../api/use_log";
import { isCut } from "../../lib/cells";
import { findUpdates, oneLinePerUpdate, type Update } from "../../lib/changes";
import { plural, tableName, timestamp } from "../../lib/format";
import { setQuery } from "../../lib/router";
import { toRow } from "../../lib/row_edit";
import { Badge, Card, Empty, Fact, Notice, type Tone } from "../../ui/basics";
import { NumberFilter } from "../../ui/filters";
import { Check } from "../../ui/form";
import { Icon } from "../../ui/icon";
import { Loaded } from "../../ui/loaded";
import { CsvButton, ResultGrid } from "../../ui/result_grid";
import { KeyFilter, LimitFilter, PartitionFilter, WhereFilter } from "./filters";
import { LogPager, logView, StartControl } from "./log_controls";
import { HistoryLink } from "./row_actions";
import type { TabProps } from "./tab";
import { TopicGrid } from "./topic_grid";

const DAY_LENGTH = 10;
const CHANGES: Record<LogRecord["change"], [Tone, string]> = {
  append: ["good", "+A append"],
  insert: ["good", "+I insert"],
  update_before: ["neutral", "-U before"],
  update_after: ["info", "+U update"],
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

const ChangeBadge = ({ change }: Pick<LogRecord, "change">) => <Badge tone={CHANGES[change][0]}>{CHANGES[change][1]}</Badge>;

/** Names the changed columns in front of the row, since those of a wide table are off the screen. */
function ChangedColumns({ columns, update: { after, changed } }: Pick<Rows, "columns"> & { update: Update }) {
  if (changed.length === 0) return <i>{after.some(isCut) ? "None in the part shown" : "None"}</i>;
  const names = changed.map((index) => columns[index]?.name);
  return <span title={names.join(", ")}>{names.length > 1 ? `${names[0]} +${names.length - 1}` : names[0]}</span>;
}

function Position({ record: { partition, bucket, offset, time, change } }: { record: LogRecord }) {
  return (
    <>
      {partition && <Fact label="Partition">{partition}</Fact>}
      <Fact label="Bucket">{bucket}</Fact>
      <Fact label="Offset">{offset}</Fact>
      <Fact label="Commit time">{timestamp(time, true)}</Fact>
      {change !== "append" && (
        <Fact label="Change">
          <ChangeBadge change={change} />
        </Fact>
      )}
    </>
  );
}

function RecordGrid({ table, query, page: { columns, rows }, newestFirst }: TabProps & { page: Rows; newestFirst: boolean }) {
  const keyed = table.kind !== "log";
  const key = table.primary_key.map((name) => columns.findIndex((column) => column.name === name));
  const updates = findUpdates(keyed ? rows : [], key, !!query.get("where"));
  const changedColumns = (record: LogRecord) => {
    const update = updates.get(record);
    return update && <ChangedColumns columns={columns} update={update} />;
  };
  const lines = oneLinePerUpdate(rows, updates);
  // If all records are from one day, it stands in the heading.
  const days = new Set(rows.map(({ time }) => timestamp(time).slice(0, DAY_LENGTH)));
  const [day] = days.size === 1 ? days : [];
  const commitTime = ({ time }: LogRecord) => {
    const text = timestamp(time, true);
    return <span title={text}>{day ? text.slice(DAY_LENGTH + 1) : text}</span>;
  };
  return (
    <ResultGrid
      label="Records"
      columns={columns}
      rows={newestFirst ? lines.toReversed() : lines}
      rowKey={({ partition, bucket, offset }) => `${partition}/${bucket}/${offset}`}
      values={({ values }) => values}
      update={(record) => updates.get(record)}
      facts={(record) => <Position record={record} />}
      actions={({ values }, shown, close) => keyed && <HistoryLink table={table} row={toRow(shown, values)} onDone={close} />}
      leading={[
        { title: "Commit time", detail: day, class: "meta roomy", cell: commitTime },
        { title: "Bucket", class: "meta number roomy", cell: ({ bucket }) => bucket },
        { title: "Offset", class: "meta number", cell: ({ offset }) => offset },
        keyed && { title: "Change", class: "meta", cell: ({ change }) => <ChangeBadge change={change} /> },
        updates.size > 0 && { title: "Changed", class: "meta changes", cell: changedColumns },
      ]}
    />
  );
}

interface RecordsProps extends TabProps {
  log: Log;
  page: Rows;
  live: boolean;
}

function NoRecords({ table, log, page, live, filtered }: RecordsProps & { filtered: boolean }) {
  if (page.missing.length > 0) return <Empty title="No records could be read" />;
  if (log.stopSearch) return <Empty title="Searching…" />;
  if (live) return <Empty title={filtered ? "Waiting for matching records" : "Waiting for records"} />;
  if (filtered && !page.at_end) return <Empty title="No match so far">Go to the next page to continue the search.</Empty>;
  if (filtered) return <Empty title="No record matches">The log holds only the records within the table's retention.</Empty>;
  if (page.earlier !== "0" || page.remaining !== "0") return <Empty title="No records at this position" />;
  if (page.hides_records) return <Empty title="No records since rows were erased" />;
  if (table.topic) return <Empty title="No records" command={`strom produce ${tableName(table)} --value hello`} />;
  return (
    <Empty title="No records" command={`strom ${table.kind === "log" ? "append" : "upsert"} ${tableName(table)} rows.csv`} />
  );
}

function Records(props: RecordsProps) {
  const { table, query, log, page, live } = props;
  const newestFirst = live || !query.get("from");
  const filtered = !!query.get("where") || query.has("key");
  const aside = (
    <div class="row">
      {live && <Badge tone="good">Live</Badge>}
      {live && page.remaining !== "0" && <Badge tone="warn">{`${plural(page.remaining, "record")} behind`}</Badge>}
      <span class="muted">{`${plural(page.rows.length, "record")}, ${newestFirst ? "newest" : "oldest"} first`}</span>
      {page.rows.length > 0 && <CsvButton name={table.table} {...exported(table, page)} />}
    </div>
  );
  return (
    <Card
      title={query.has("key") ? "History of the key" : table.topic ? "Records" : table.kind === "log" ? "Rows" : "Changes"}
      aside={aside}
    >
      {page.rows.length === 0 ? (
        <NoRecords {...props} filtered={filtered} />
      ) : table.topic ? (
        <TopicGrid key={query.get("page")} page={page} newestFirst={newestFirst} />
      ) : (
        <RecordGrid key={query.get("page")} {...props} newestFirst={newestFirst} />
      )}
      {!live && <LogPager log={log} page={page} filtered={filtered} newestFirst={newestFirst} />}
    </Card>
  );
}

export function LogTab({ table, query }: TabProps) {
  const live = query.get("live") === "true";
  const log = useLog(table, logView(query, live), live);
  const [asksKey, setAsksKey] = useState(false);
  const byKey = query.has("key");
  const toggleKey = (on: boolean) => {
    setAsksKey(on);
    if (byKey) setQuery({ key: null, page: null });
  };
  return (
    <>
      <div class="row toolbar">
        <StartControl query={query} />
        {!byKey && <PartitionFilter table={table} query={query} />}
        {!byKey && (
          <NumberFilter
            query={query}
            name="bucket"
            label={table.topic ? "Partition" : "Bucket"}
            max={table.rescaled ? undefined : table.bucket_count - 1}
          />
        )}
        <LimitFilter query={query} />
        {table.kind !== "log" && <Check label="One key" checked={byKey || asksKey} onChange={toggleKey} />}
      </div>
      {(byKey || asksKey) && <KeyFilter table={table} query={query} />}
      <div class="row toolbar">
        <WhereFilter table={table} query={query} />
        <button type="button" onClick={log.reload}>
          <Icon name="refresh" />
          Refresh
        </button>
        <button
          type="button"
          class="primary"
          onClick={() => setQuery({ live: live ? null : "true", from: null, at: null, page: null }, true)}
        >
          <Icon name={live ? "pause" : "play"} />
          {live ? "Pause" : "Live tail"}
        </button>
      </div>
      {log.data?.hides_records && (
        <Notice tone="warn" title="Older records are hidden">
          <p class="text">They may contain rows that were erased since. A SQL query returns all remaining rows.</p>
        </Notice>
      )}
      <Loaded resource={log}>{(page) => <Records table={table} query={query} log={log} page={page} live={live} />}</Loaded>
    </>
  );
}

// A table's buckets: leader, ISR, offsets, size and skew. The server filters, sorts and pages them.
import { tableUrl } from "../../api/client";
import type { Bucket, Buckets, Table } from "../../api/types";
import { useApi } from "../../api/use_api";
import { bytes, count, plural, ratio } from "../../lib/format";
import { paging, tableHref } from "../../lib/router";
import { Card, Empty, Meter, Stat } from "../../ui/basics";
import { CheckFilter, SelectFilter } from "../../ui/filters";
import { Grid, type GridColumn, Pager } from "../../ui/grid";
import { Loaded } from "../../ui/loaded";
import { PLACEMENT_COLUMNS, ServerIds } from "../../ui/placement";
import { PartitionFilter } from "./filters";
import type { TabProps } from "./tab";

const SKEW_WARNING = 2;
const ORDERS: [string, string][] = [
  ["", "Bucket"],
  ["size", "Largest size"],
  ["rows", "Most rows"],
];

const isSkewed = (skew: number | null) => (skew ?? 0) >= SKEW_WARNING;

function Summary({ summary }: Pick<Buckets, "summary">) {
  const unknown = summary.unknown > 0 ? `without ${plural(summary.unknown, "unavailable bucket")}` : undefined;
  return (
    <dl class="stats">
      <Stat label="Buckets" value={count(summary.buckets)} />
      <Stat label="Rows" value={count(summary.rows)} detail={unknown} />
      <Stat label="Size" value={bytes(summary.size_bytes)} detail={unknown ?? "on the leaders' disks"} />
      <Stat label="Skew" value={ratio(summary.skew)} detail="largest size / mean" tone={isSkewed(summary.skew) && "warn"} />
      <Stat label="Under-replicated" value={count(summary.under_replicated)} tone={summary.under_replicated > 0 && "warn"} />
      <Stat label="Leaderless" value={count(summary.leaderless)} tone={summary.leaderless > 0 && "bad"} />
    </dl>
  );
}

function columnsOf(table: Table, { summary, buckets }: Buckets): (GridColumn<Bucket> | false)[] {
  const logTab = table.kind === "log" ? "data" : "changelog";
  return [
    table.partition_keys.length > 0 && { title: "Partition", cell: ({ partition }) => partition },
    {
      title: "Bucket",
      class: "number",
      cell: ({ partition, bucket }) => <a href={tableHref(table, logTab, { partition, bucket })}>{bucket}</a>,
    },
    ...PLACEMENT_COLUMNS,
    buckets.some((row) => row.standby_replicas.length > 0) && {
      title: "Standby",
      hint: "The follower that keeps a KV store ready",
      cell: (bucket) => <ServerIds ids={bucket.standby_replicas} />,
    },
    { title: "Start offset", class: "number", cell: (bucket) => count(bucket.start_offset) },
    { title: "High watermark", class: "number", cell: (bucket) => count(bucket.high_watermark) },
    { title: "End offset", class: "number", cell: (bucket) => count(bucket.end_offset) },
    { title: "Rows", class: "number", cell: ({ rows }) => count(rows) },
    buckets.some((row) => row.remote_bytes) && { title: "Remote", class: "number", cell: (row) => bytes(row.remote_bytes) },
    { title: "Size", hint: "The leader's local log and KV store", class: "number", cell: (bucket) => bytes(bucket.size_bytes) },
    {
      title: "Skew",
      hint: "Size divided by the mean size",
      cell: ({ size_bytes, skew }) => (
        <span class="row">
          <Meter value={size_bytes ?? 0} max={summary.max_size_bytes} tone={isSkewed(skew) ? "warn" : "info"} />
          {ratio(skew)}
        </span>
      ),
    },
  ];
}

export function BucketsTab({ table, query, cluster }: TabProps) {
  const filter = Object.fromEntries(["partition", "server", "state", "sort"].map((name) => [name, query.get(name)]));
  const buckets = useApi<Buckets>(tableUrl(table, "buckets", { ...filter, ...paging(query) }), 3000);
  const servers = (cluster?.servers ?? []).map(({ id }): [string, string] => [String(id), `Server ${id}`]);
  return (
    <>
      <div class="row toolbar">
        <PartitionFilter table={table} query={query} />
        <SelectFilter query={query} name="server" label="Replica on" choices={[["", "Any server"], ...servers]} />
        <SelectFilter query={query} name="sort" label="Sort by" choices={ORDERS} />
        <CheckFilter query={query} name="state" value="unhealthy" label="Only unhealthy" />
      </div>
      <Loaded resource={buckets}>
        {(data) => (
          <>
            <Summary summary={data.summary} />
            <Card>
              {data.total === 0 ? (
                <Empty title={data.summary.buckets === 0 ? "No buckets until a partition exists" : "No bucket matches"} />
              ) : (
                <Grid bounded label="Buckets" rows={data.buckets} columns={columnsOf(table, data)} />
              )}
              <Pager page={data} />
            </Card>
          </>
        )}
      </Loaded>
    </>
  );
}

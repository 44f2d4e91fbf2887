// The searchable list of all tables.

import { useContext } from "preact/hooks";
import { LoadNewTableForm } from "../actions/load";
import { CreateDatabaseForm, CreateTableForm } from "../actions/tables";
import { apiUrl } from "../api/client";
import { ClusterContext } from "../api/cluster_context";
import { SessionContext } from "../api/session_context";
import type { Databases, TableSummary, Tables } from "../api/types";
import { useApi } from "../api/use_api";
import { bytes, count, plural, UNKNOWN } from "../lib/format";
import { lakeWarning } from "../lib/health";
import { paging, tableHref } from "../lib/router";
import { Action, lacks, SYSTEM_DATABASE } from "../ui/action";
import { Badge, Card, Empty, PageHeader } from "../ui/basics";
import { SearchFilter, SelectFilter } from "../ui/filters";
import { Grid, type GridColumn, Pager } from "../ui/grid";
import { Loaded } from "../ui/loaded";
import { BucketBadge } from "../ui/placement";
import { DroppedTablesCard } from "./dropped_tables";
import { ViewsCard } from "./views";

export function TableBadges({ table }: { table: Pick<TableSummary, "kind" | "topic" | "partitioned" | "lake_format"> }) {
  return (
    <span class="ids">
      {table.kind && <Badge>{table.topic ? "Topic" : table.kind === "log" ? "Log" : "Primary key"}</Badge>}
      {table.partitioned && <Badge>Partitioned</Badge>}
      {table.lake_format && <Badge tone="info">{`Lake: ${table.lake_format}`}</Badge>}
    </span>
  );
}

function TableState({ table }: { table: TableSummary }) {
  const warning = lakeWarning(table, useContext(ClusterContext)?.health.reasons ?? []);
  if (!warning) return table.state ? <BucketBadge state={table.state} /> : <span>{UNKNOWN}</span>;
  return (
    <span class="ids">
      {table.state && table.state !== "ok" && <BucketBadge state={table.state} />}
      <Badge tone="warn">{warning}</Badge>
    </span>
  );
}

const COLUMNS: GridColumn<TableSummary>[] = [
  {
    title: "Table",
    class: "wide fluid",
    cell: (table) => (
      <>
        <a class="name" href={tableHref(table)}>{`${table.database}.${table.table}`}</a>
        {table.comment && <p class="muted comment">{table.comment}</p>}
      </>
    ),
  },
  { title: "Type", class: "fluid", cell: (table) => <TableBadges table={table} /> },
  {
    title: "State",
    hint: "Of its worst bucket, and of lake tiering",
    class: "fluid",
    cell: (table) => <TableState table={table} />,
  },
  { title: "Rows", class: "number", cell: ({ rows }) => count(rows) },
  { title: "Size", hint: "The leaders' local logs and KV stores", class: "number", cell: (table) => bytes(table.size_bytes) },
  {
    title: "Buckets",
    class: "number",
    cell: (row) => (
      <>
        {count(row.bucket_count)}
        {row.partitioned && <small> per partition</small>}
      </>
    ),
  },
  { title: "Replicas", class: "number", cell: (table) => count(table.replication_factor) },
];

function NoTables({ filtered, restricted }: { filtered: boolean; restricted: boolean }) {
  if (filtered) return <Empty title="No table matches">Change the search text or the database.</Empty>;
  if (restricted) return <Empty title="No tables that you may describe">Ask an administrator for an ACL.</Empty>;
  return (
    <Empty title="No tables yet" command="strom table create trips --column 'id BIGINT' --column 'city STRING'">
      Load a file or create a table with the buttons above, with any Fluss client, or from the command line:
    </Empty>
  );
}

function Controls({ databases, shown }: { databases: string[]; shown: string | null }) {
  const mayCreateDatabase = useContext(SessionContext)?.can.create_database;
  const obstacle = databases.length === 0 && (mayCreateDatabase ? "Create a database first." : lacks("CREATE", "a database"));
  const database = databases.find((name) => name === (shown ?? "fluss")) ?? databases[0] ?? "";
  return (
    <div class="row actions">
      <Action label="Create database" icon="add" obstacle={!mayCreateDatabase && lacks("CREATE", "the cluster")}>
        {(close) => <CreateDatabaseForm onClose={close} />}
      </Action>
      <Action label="Load file" icon="upload" obstacle={obstacle}>
        {(close) => <LoadNewTableForm databases={databases} database={database} onClose={close} />}
      </Action>
      <Action label="Create table" icon="add" look="primary" obstacle={obstacle}>
        {(close) => <CreateTableForm databases={databases} database={database} onClose={close} />}
      </Action>
    </div>
  );
}

export function TablesPage({ query, restricted }: { query: URLSearchParams; restricted: boolean }) {
  const filter = { search: query.get("search"), database: query.get("database") };
  const tables = useApi<Tables>(apiUrl(["tables"], { ...filter, usage: "true", ...paging(query) }), 5000);
  const databases = useApi<Databases>(apiUrl(["databases"]), 30_000).data;
  return (
    <>
      <PageHeader title="Tables">
        {databases && (
          <Controls databases={databases.can_create_table.filter((name) => name !== SYSTEM_DATABASE)} shown={filter.database} />
        )}
      </PageHeader>
      <div class="row toolbar">
        <SearchFilter query={query} name="search" label="Search tables" />
        <SelectFilter
          query={query}
          name="database"
          label="Database"
          choices={[["", "All"], ...(databases?.databases ?? []).map((name): [string, string] => [name, name])]}
        />
        {tables.data && <span class="muted end">{plural(tables.data.total, "table")}</span>}
      </div>
      <Loaded resource={tables}>
        {(data) => (
          <Card>
            {data.total === 0 ? (
              <NoTables filtered={Boolean(filter.search || filter.database)} restricted={restricted} />
            ) : (
              <Grid stacks label="Tables" rows={data.tables} rowKey={(table) => tableHref(table)} columns={COLUMNS} />
            )}
            <Pager page={data} />
          </Card>
        )}
      </Loaded>
      <ViewsCard filter={filter} />
      <DroppedTablesCard filter={filter} />
    </>
  );
}

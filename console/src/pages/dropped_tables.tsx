// The dropped tables that can be undropped, or whose lake tables have not been purged.
import { useState } from "preact/hooks";
import { PurgeTableForm, UndropTableForm } from "../actions/tables";
import type { DroppedTable, DroppedTables } from "../api/change_types";
import { apiUrl } from "../api/client";
import { useApi } from "../api/use_api";
import { bytes, tableName, timestamp } from "../lib/format";
import { PAGE_SIZE } from "../lib/router";
import { Action, lacks } from "../ui/action";
import { Badge, Card } from "../ui/basics";
import { Grid, type GridColumn, Pager } from "../ui/grid";

function Actions({ table }: { table: DroppedTable }) {
  const resource = `the table ${tableName(table)}`;
  const expired = table.deadline === null && "Its data is deleted, and only its lake table is left.";
  return (
    <div class="row actions">
      <Action label="Undrop" icon="refresh" obstacle={expired || (!table.can.undrop && lacks("CREATE and DROP", resource))}>
        {(close) => <UndropTableForm table={table} onClose={close} />}
      </Action>
      <Action
        label={`Purge ${tableName(table)}`}
        icon="remove"
        look="quiet"
        obstacle={!table.can.purge && lacks("DROP", resource)}
      >
        {(close) => <PurgeTableForm table={table} onClose={close} />}
      </Action>
    </div>
  );
}

const COLUMNS: GridColumn<DroppedTable>[] = [
  {
    title: "Table",
    class: "wide",
    cell: (table) => (
      <span class="ids">
        <span class="name">{tableName(table)}</span>
        {table.lake && <Badge tone="info">Lake</Badge>}
        {table.incomplete && <Badge tone="warn">Incomplete</Badge>}
      </span>
    ),
  },
  { title: "ID", class: "number", cell: ({ id }) => id },
  { title: "Dropped", cell: ({ dropped }) => timestamp(dropped) },
  { title: "Can be undropped until", cell: ({ deadline }) => (deadline === null ? "Expired" : timestamp(deadline)) },
  { title: "Size", hint: "Of all replicas at the drop", class: "number", cell: (table) => bytes(table.local_bytes) },
  { title: "Actions", cell: (table) => <Actions table={table} /> },
];

export function DroppedTablesCard({ filter }: { filter: Record<string, string | null> }) {
  const [page, setPage] = useState(1);
  const query = { ...filter, offset: (page - 1) * PAGE_SIZE, limit: PAGE_SIZE };
  const { data } = useApi<DroppedTables>(apiUrl(["dropped-tables"], query), 5000);
  if (!data || data.total === 0) return null;
  return (
    <Card title="Dropped tables">
      <Grid stacks label="Dropped" rows={data.tables} rowKey={({ id }) => id} columns={COLUMNS} />
      <Pager page={data} onPage={setPage} />
    </Card>
  );
}

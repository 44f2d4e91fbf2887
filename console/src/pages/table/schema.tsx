// A table's columns, and how its schema has changed.

import { AddColumnForm, DropColumnForm, EditColumnForm } from "../../actions/alter";
import { tableUrl } from "../../api/client";
import type { Column, Schemas, Table } from "../../api/types";
import { useApi } from "../../api/use_api";
import { count } from "../../lib/format";
import { paging, tableHref } from "../../lib/router";
import { Action, denial } from "../../ui/action";
import { Badge, Card } from "../../ui/basics";
import { Grid, Pager } from "../../ui/grid";
import { Loaded } from "../../ui/loaded";
import type { TabProps } from "./tab";

const HISTORY_PAGE_SIZE = 20;

function Roles({ table, column: { name, aggregate, auto_increment } }: { table: Table; column: Column }) {
  return (
    <span class="ids">
      {table.primary_key.includes(name) && <Badge tone="info">Primary key</Badge>}
      {table.partition_keys.includes(name) && <Badge>Partition key</Badge>}
      {table.bucket_keys.includes(name) && <Badge>Bucket key</Badge>}
      {auto_increment && <Badge>Auto-increment</Badge>}
      {aggregate && <Badge>{`Aggregate: ${aggregate}`}</Badge>}
    </span>
  );
}

function Controls({ table, column }: { table: Table; column: Column }) {
  const { name } = column;
  const denied = denial(table, "alter");
  const isKey = [...table.primary_key, ...table.partition_keys, ...table.bucket_keys].includes(name);
  return (
    <>
      <Action label={`Edit column ${name}`} icon="edit" look="quiet" obstacle={denied}>
        {(close) => <EditColumnForm table={table} column={column} onClose={close} />}
      </Action>
      <Action
        label={`Drop column ${name}`}
        icon="remove"
        look="quiet"
        obstacle={denied ?? (isKey && "A key column cannot be dropped.")}
      >
        {(close) => <DropColumnForm table={table} name={name} onClose={close} />}
      </Action>
    </>
  );
}

const definition = ({ name, type, nullable }: Column) => `${name} ${type}${nullable ? "" : " NOT NULL"}`;

function changes(columns: Column[], previous?: Column[]): string {
  if (!previous) return "Initial schema";
  const only = (these: Column[], others: Column[]) =>
    these.map(definition).filter((one) => !others.map(definition).includes(one));
  const lines = [
    ...only(columns, previous).map((one) => `Added ${one}`),
    ...only(previous, columns).map((one) => `Removed ${one}`),
  ];
  return lines.join("\n") || "Same columns";
}

function Schema({ table, query, history }: TabProps & { history: Schemas }) {
  const chosen = history.schemas.find(({ id }) => String(id) === query.get("id")) ?? {
    id: table.schema_id,
    columns: table.columns,
  };
  const versions = history.schemas.slice(0, HISTORY_PAGE_SIZE).map((schema, index) => ({
    ...schema,
    changes: changes(schema.columns, history.schemas[index + 1]?.columns),
  }));
  const isCurrent = chosen.id === table.schema_id;
  const aside = (
    <div class="row">
      <Badge tone={isCurrent ? "neutral" : "warn"}>{`Schema ${chosen.id}, ${isCurrent ? "current" : "superseded"}`}</Badge>
      {isCurrent && (
        <Action label="Add column" icon="add" obstacle={denial(table, "alter")}>
          {(close) => <AddColumnForm table={table} onClose={close} />}
        </Action>
      )}
    </div>
  );
  return (
    <>
      <Card title="Columns" aside={aside}>
        <Grid
          stacks
          label="Columns"
          rowKey={({ name }) => name}
          rows={chosen.columns}
          columns={[
            { title: "Name", class: "mono name", cell: ({ name }) => name },
            { title: "Type", class: "mono", cell: ({ type }) => type },
            { title: "Nullable", cell: ({ nullable }) => (nullable ? "Yes" : "No") },
            { title: "Role", cell: (column) => <Roles table={table} column={column} /> },
            { title: "Comment", class: "muted text wide", cell: ({ comment }) => comment },
            isCurrent && { title: "", class: "controls", cell: (column) => <Controls table={table} column={column} /> },
          ]}
        />
      </Card>
      <Card title="History">
        <Grid
          label="Schema history"
          rows={versions}
          columns={[
            {
              title: "Schema",
              cell: ({ id }) => <a href={tableHref(table, "schema", { id, page: query.get("page") })}>{`Schema ${id}`}</a>,
            },
            { title: "Columns", class: "number", cell: ({ columns }) => count(columns.length) },
            { title: "Change", class: "text wide", cell: (version) => version.changes },
          ]}
        />
        <Pager page={{ ...history, limit: HISTORY_PAGE_SIZE }} />
      </Card>
    </>
  );
}

export function SchemaTab({ table, query }: TabProps) {
  // One more than a page: the last entry needs its predecessor.
  const page = { ...paging(query, HISTORY_PAGE_SIZE), limit: HISTORY_PAGE_SIZE + 1 };
  const schemas = useApi<Schemas>(tableUrl(table, "schemas", page), 10_000);
  return <Loaded resource={schemas}>{(history) => <Schema table={table} query={query} history={history} />}</Loaded>;
}

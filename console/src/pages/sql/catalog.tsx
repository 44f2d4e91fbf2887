// The tables and their columns beside the editor. A click inserts a name into the query.
import { useState } from "preact/hooks";
import { apiUrl, tableUrl } from "../../api/client";
import type { Table, TablePath, Tables } from "../../api/types";
import { useApi } from "../../api/use_api";
import { count, tableName } from "../../lib/format";
import { identifier, previewQuery, sqlName } from "../../lib/sql_text";
import { Card } from "../../ui/basics";
import { SearchFilter } from "../../ui/filters";
import { Icon } from "../../ui/icon";

/** An empty editor gets `query` instead of the name. */
export type Insert = (name: string, query: string) => void;

function Columns({ table, onInsert }: { table: TablePath; onInsert: Insert }) {
  const { data, error } = useApi<Table>(tableUrl(table));
  if (!data) return <p class="muted text">{error?.message ?? "Loading…"}</p>;
  return (
    <ul aria-label={`Columns of ${tableName(table)}`}>
      {data.columns.map(({ name, type }) => (
        <li key={name}>
          <button
            type="button"
            class="quiet"
            title={`${name} ${type}`}
            onClick={() => onInsert(identifier(name), previewQuery(table, identifier(name)))}
          >
            <span>{name}</span>
          </button>
          <small>{type}</small>
        </li>
      ))}
    </ul>
  );
}

function Entry({ table, used, onInsert }: { table: TablePath; used: boolean; onInsert: Insert }) {
  const [chosen, setChosen] = useState<boolean>();
  const open = chosen ?? used;
  return (
    <>
      <div class="entry">
        <button
          type="button"
          class="quiet"
          aria-label={`Show columns of ${tableName(table)}`}
          aria-expanded={open}
          onClick={() => setChosen(!open)}
        >
          <Icon name={open ? "collapse" : "expand"} />
        </button>
        <button
          type="button"
          class="quiet"
          title="Insert into the query"
          onClick={() => onInsert(sqlName(table), previewQuery(table))}
        >
          <span>{tableName(table)}</span>
        </button>
      </div>
      {open && <Columns table={table} onInsert={onInsert} />}
    </>
  );
}

/** The tables that `sql` names show their columns without a click. */
export function Catalog({ query, sql, onInsert }: { query: URLSearchParams; sql: string; onInsert: Insert }) {
  const { data, error } = useApi<Tables>(apiUrl(["tables"], { search: query.get("search") }));
  const words = new Set(sql.split(/[^\w-]+/));
  return (
    <Card title="Tables">
      <div class="picker">
        <SearchFilter query={query} name="search" label="Search tables" />
        {data?.tables.map((table) => (
          <Entry key={sqlName(table)} table={table} used={words.has(table.table)} onInsert={onInsert} />
        ))}
        {data?.total === 0 && <p class="muted">No tables</p>}
        {data && data.total > data.tables.length && <p class="muted">{`${count(data.total - data.tables.length)} more`}</p>}
        {error && <p class="muted text">{error.message}</p>}
      </div>
    </Card>
  );
}

// The current rows of a primary-key table: a sample, and lookups by key or key prefix.

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { tableUrl } from "../../api/client";
import type { Table, Values } from "../../api/types";
import { useApi } from "../../api/use_api";
import { plural } from "../../lib/format";
import { setQuery, tableHref } from "../../lib/router";
import { toRow } from "../../lib/row_edit";
import { Card, Empty } from "../../ui/basics";
import { SelectFilter } from "../../ui/filters";
import { Icon } from "../../ui/icon";
import { Loaded } from "../../ui/loaded";
import { CsvButton, ResultGrid } from "../../ui/result_grid";
import { KeyField, LimitFilter, PartitionFilter, rowLimit, WhereFilter } from "./filters";
import { RowActions } from "./row_actions";
import type { TabProps } from "./tab";

function CurrentRows({ table, values, empty }: { table: Table; values: Values; empty: ComponentChildren }) {
  const { columns, rows, truncated, missing } = values;
  if (rows.length === 0) return <Card>{missing.length > 0 ? <Empty title="No rows in the part that was read" /> : empty}</Card>;
  const aside = (
    <div class="row">
      <span class="muted">{truncated ? `A sample of ${plural(rows.length, "row")}` : plural(rows.length, "row")}</span>
      <CsvButton name={table.table} columns={columns} rows={rows} />
    </div>
  );
  return (
    <Card title="Current rows" aside={aside}>
      <ResultGrid
        label="Rows"
        columns={columns}
        rows={rows}
        values={(row) => row}
        actions={(row, shown, close) => <RowActions table={table} row={toRow(shown, row)} onDone={close} />}
      />
    </Card>
  );
}

export function RowsTab({ table, query }: TabProps) {
  const where = query.get("where");
  const scan = useApi<Values>(tableUrl(table, "scan", { where, partition: query.get("partition"), limit: rowLimit(query) }));
  const empty = where ? (
    <Empty title="No row matches" />
  ) : (
    <Empty title="No rows" command={`strom upsert ${table.database}.${table.table} rows.csv`} />
  );
  return (
    <>
      <div class="row toolbar">
        <PartitionFilter table={table} query={query} />
        <LimitFilter query={query} />
        <WhereFilter table={table} query={query} />
        <button type="button" class="end" onClick={scan.reload}>
          <Icon name="refresh" />
          Refresh
        </button>
      </div>
      <Loaded resource={scan}>{(values) => <CurrentRows table={table} values={values} empty={empty} />}</Loaded>
    </>
  );
}

function LookupResult({ table, url }: { table: Table; url: string }) {
  const empty = <Empty title="No row has this key" />;
  return (
    <Loaded resource={useApi<Values>(url)}>{(values) => <CurrentRows table={table} values={values} empty={empty} />}</Loaded>
  );
}

export function LookupTab({ table, query }: TabProps) {
  const [submissions, setSubmissions] = useState(0);
  const prefix = query.get("prefix") === "true" && table.prefix_key.length > 0;
  const names = prefix ? table.prefix_key : table.primary_key;
  const key = query.getAll("key");
  const url = tableUrl(table, "lookup", { key, prefix: prefix ? "true" : null, limit: prefix ? rowLimit(query) : null });
  const submit = (event: SubmitEvent & { currentTarget: HTMLFormElement }) => {
    event.preventDefault();
    const typed = new FormData(event.currentTarget).getAll("key").map(String);
    if (JSON.stringify(typed) === JSON.stringify(key)) setSubmissions(submissions + 1);
    else setQuery({ key: typed });
  };
  const modes: [string, string][] = [
    ["", "Primary key"],
    ["true", "Key prefix"],
  ];
  return (
    <>
      <form class="row toolbar" onSubmit={submit}>
        {table.prefix_key.length > 0 && <SelectFilter query={query} name="prefix" label="Look up by" choices={modes} />}
        {names.map((name, index) => (
          <KeyField key={name} table={table} name={name} value={key[index] ?? ""} />
        ))}
        {prefix && <LimitFilter query={query} />}
        <button type="submit" class="primary">
          Look up
        </button>
        {!prefix && key.length === names.length && <a href={tableHref(table, "changelog", { key })}>History of this key</a>}
      </form>
      {key.length === names.length ? (
        <LookupResult key={`${submissions} ${url}`} table={table} url={url} />
      ) : (
        <Card>
          <Empty title="Enter a key">{`A lookup needs a value for ${names.join(", ")}.`}</Empty>
        </Card>
      )}
    </>
  );
}

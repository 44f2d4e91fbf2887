// The filters that several tabs of the table page share.
import { useLayoutEffect, useState } from "preact/hooks";
import { tableUrl } from "../../api/client";
import type { Partitions, Table } from "../../api/types";
import { useApi } from "../../api/use_api";
import { isTextType } from "../../lib/cells";
import { isNumericType } from "../../lib/format";
import { setQuery } from "../../lib/router";
import { SelectFilter } from "../../ui/filters";
import { VERBATIM } from "../../ui/form";
import type { TabProps } from "./tab";

const MAX_CHOICES = 1000;
const DEFAULT_LIMIT = 50;
const OTHER_LIMITS = [200, 1000];

function PartitionSelect({ table, query }: TabProps) {
  const partitions = useApi<Partitions>(tableUrl(table, "partitions", { limit: MAX_CHOICES }), 30_000).data?.partitions ?? [];
  const choices = partitions.map(({ name }): [string, string] => [name, name]);
  return <SelectFilter query={query} name="partition" label="Partition" choices={[["", "All"], ...choices]} />;
}

/** Lists the first partitions; the Partitions tab links to every one. */
export function PartitionFilter(props: TabProps) {
  return props.table.partition_keys.length > 0 ? <PartitionSelect {...props} /> : null;
}

export function rowLimit(query: URLSearchParams): number {
  return OTHER_LIMITS.find((limit) => String(limit) === query.get("limit")) ?? DEFAULT_LIMIT;
}

export function LimitFilter({ query }: { query: URLSearchParams }) {
  const choices = OTHER_LIMITS.map((limit): [string, string] => [String(limit), String(limit)]);
  return <SelectFilter query={query} name="limit" label="Rows" choices={[["", String(DEFAULT_LIMIT)], ...choices]} />;
}

export function KeyField({ table, name, value }: { table: Table; name: string; value: string }) {
  const [text, setText] = useState(value);
  useLayoutEffect(() => setText(value), [value]);
  const type = table.columns.find((column) => column.name === name)?.type;
  return (
    <label class="field">
      <span>{name}</span>
      <input name="key" class="mono" placeholder={type} value={text} onInput={(event) => setText(event.currentTarget.value)} />
    </label>
  );
}

/** The key whose history the changelog shows. */
export function KeyFilter({ table, query }: TabProps) {
  const key = query.getAll("key");
  const submit = (event: SubmitEvent & { currentTarget: HTMLFormElement }) => {
    event.preventDefault();
    setQuery({ key: new FormData(event.currentTarget).getAll("key").map(String), partition: null, bucket: null, page: null });
  };
  return (
    <form class="row toolbar key-filter" aria-label="Key" onSubmit={submit}>
      {table.primary_key.map((name, index) => (
        <KeyField key={name} table={table} name={name} value={key[index] ?? ""} />
      ))}
      <button type="submit">Show history</button>
    </form>
  );
}

function exampleFilter({ columns, topic }: Table): string {
  if (topic) return "key = 'user1' AND value->>'url' LIKE '/cart%'";
  const plain = columns.filter(({ name }) => /^[a-z_]\w*$/i.test(name));
  const text = plain.find(({ type }) => isTextType(type));
  const number = plain.find(({ type }) => isNumericType(type));
  return (
    [text && `${text.name} LIKE 'a%'`, number && `${number.name} > 10`].filter(Boolean).join(" AND ") || "column IS NOT NULL"
  );
}

/** Applies on Enter, because half a condition is invalid and a search can be costly. */
export function WhereFilter({ table, query }: TabProps) {
  const where = query.get("where") ?? "";
  const [text, setText] = useState(where);
  useLayoutEffect(() => setText(where), [where]);
  const submit = (event: Event) => {
    event.preventDefault();
    setQuery({ where: text.trim(), page: null });
  };
  const type = (typed: string) => {
    setText(typed);
    if (typed === "" && where) setQuery({ where: null, page: null });
  };
  return (
    <form class="row where" onSubmit={submit}>
      <input
        {...VERBATIM}
        type="search"
        class="mono"
        aria-label="Filter"
        aria-keyshortcuts="/"
        placeholder={`Filter, such as ${exampleFilter(table)}`}
        title="Compare columns with =, <>, <, >, IN, BETWEEN, LIKE or IS NULL. Combine conditions with AND, OR and NOT."
        value={text}
        onInput={(event) => type(event.currentTarget.value)}
      />
      <button type="submit">Apply</button>
    </form>
  );
}

// The stored views, with links to their rows and definitions in the SQL editor.
import { useState } from "preact/hooks";
import { apiUrl } from "../api/client";
import type { Page, TablePath } from "../api/types";
import { useApi } from "../api/use_api";
import { tableName } from "../lib/format";
import { href, PAGE_SIZE } from "../lib/router";
import { previewQuery, sqlName } from "../lib/sql_text";
import { Card } from "../ui/basics";
import { Grid, type GridColumn, Pager } from "../ui/grid";

const COLUMNS: GridColumn<TablePath>[] = [
  {
    title: "View",
    class: "wide",
    cell: (view) => (
      <a class="name" href={href(["sql"], { q: previewQuery(view) })}>
        {tableName(view)}
      </a>
    ),
  },
  { title: "", cell: (view) => <a href={href(["sql"], { q: `SHOW CREATE VIEW ${sqlName(view)}` })}>Definition</a> },
];

export function ViewsCard({ filter }: { filter: Record<string, string | null> }) {
  const [page, setPage] = useState(1);
  const query = { ...filter, offset: (page - 1) * PAGE_SIZE, limit: PAGE_SIZE };
  const { data } = useApi<Page & { views: TablePath[] }>(apiUrl(["views"], query), 10_000);
  if (!data || data.total === 0) return null;
  return (
    <Card title="Views">
      <Grid stacks label="Stored views" rows={data.views} rowKey={tableName} columns={COLUMNS} />
      <Pager page={data} onPage={setPage} />
    </Card>
  );
}

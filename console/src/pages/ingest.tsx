// The list of ingest pipelines, and one pipeline's tables, progress and errors.
import { CreatePipelineAction, PipelineActions } from "../actions/pipelines";
import { apiUrl } from "../api/client";
import type { Pipeline, Pipelines, PipelineTable } from "../api/ingest_types";
import { useApi } from "../api/use_api";
import { bytes, count, plural, tableName, timestamp } from "../lib/format";
import { href, tableHref } from "../lib/router";
import { Card, Empty, Notice, PageHeader, Stat } from "../ui/basics";
import { Grid, type GridColumn } from "../ui/grid";
import { Loaded } from "../ui/loaded";
import { copiedRows, lag, stateBadge, tableBadge } from "./ingest_cells";
import { Comparisons } from "./ingest_comparisons";
import { MirrorGroups, MirrorStats, MirrorTargets } from "./ingest_mirror";

const ISSUE_TITLES: Record<string, string> = {
  ingest_failing: "The pipeline does not advance",
  ingest_groups_failing: "The offsets of groups are not copied",
  ingest_schemas_failing: "Schemas are not copied",
  ingest_late_records: "The source is still written after the promotion",
  ingest_lagging: "The pipeline is behind",
  ingest_paused: "The pipeline is paused",
  ingest_table_differs: "A table differs from its source",
  ingest_table_gone: "A source table is gone",
};

const SEVERE_ISSUES = ["ingest_failing", "ingest_late_records"];

const sourceName = ({ from, mirror }: Pipeline) => from ?? `${mirror ? "Tables" : "Topics"} of this cluster`;

const PIPELINE_COLUMNS: GridColumn<Pipeline>[] = [
  {
    title: "Pipeline",
    cell: ({ name }) => (
      <a class="name" href={href(["ingest"], { name })}>
        {name}
      </a>
    ),
  },
  { title: "State", cell: stateBadge },
  { title: "Source", class: "wide", cell: sourceName },
  { title: "Database", cell: ({ database }) => database },
  { title: "Tables", class: "number", cell: ({ tables }) => count(tables.length) },
  { title: "Lag", hint: "Age of the oldest change that has not arrived", class: "number", cell: lag },
];
const PROMOTION_COLUMN: GridColumn<Pipeline> = {
  title: "Promotion",
  cell: ({ mirror }) => mirror && `${count(mirror.ready)} ready, ${count(mirror.promoted)} promoted`,
};

function TableGrid({ tables }: { tables: PipelineTable[] }) {
  const ifAny = (title: string, field: "dead_letters" | "nulled_values"): GridColumn<PipelineTable> | false =>
    tables.some((table) => table[field] !== "0") && { title, class: "number", cell: (table) => count(table[field]) };
  return (
    <Grid
      stacks
      label="Ingested tables"
      rows={tables}
      columns={[
        { title: "Source", cell: ({ source }) => source },
        { title: "Table", class: "wide", cell: (table) => <a href={tableHref(table)}>{tableName(table)}</a> },
        { title: "State", cell: tableBadge },
        { title: "Copied rows", class: "number", cell: copiedRows },
        { title: "Changes", class: "number", cell: ({ changes }) => count(changes) },
        ifAny("Dead letters", "dead_letters"),
        ifAny("Nulled values", "nulled_values"),
        tables.some(({ notes }) => notes.length > 0) && { title: "Notes", class: "wide", cell: ({ notes }) => notes.join("; ") },
      ]}
    />
  );
}

function PipelineDetails({ pipeline }: { pipeline: Pipeline }) {
  const { mirror, tables } = pipeline;
  const stopped = tables.filter(({ error }) => error);
  const issues = pipeline.issues.filter(({ code }) => code !== "ingest_table_stopped" && code !== "ingest_verifying");
  const checkpoint = pipeline.checkpoint === null ? "No checkpoint yet" : `Checkpoint ${timestamp(pipeline.checkpoint)}`;
  return (
    <>
      {stopped.map((table) => (
        <Notice key={table.source} tone="bad" title={`${table.table ? tableName(table) : table.source} is stopped`}>
          <p class="text">{table.error}</p>
        </Notice>
      ))}
      {issues.map(({ code, message, remedy }) => (
        <Notice
          key={message}
          tone={SEVERE_ISSUES.includes(code) ? "bad" : "warn"}
          title={ISSUE_TITLES[code] ?? "Check the source"}
        >
          <p class="text">{message}</p>
          <p class="text muted">{remedy}</p>
        </Notice>
      ))}
      <dl class="stats">
        <Stat label="Lag" value={lag(pipeline)} detail={checkpoint} />
        {mirror ? (
          <MirrorStats mirror={mirror} targets={tables.length} />
        ) : (
          <Stat label="Tables" value={count(tables.length)} detail={`In the database ${pipeline.database}`} />
        )}
        {pipeline.lag_records !== null && <Stat label="Unread" value={plural(pipeline.lag_records, "record")} />}
        {pipeline.retained_bytes !== null && <Stat label="Retained by the source" value={bytes(pipeline.retained_bytes)} />}
        {pipeline.position && <Stat label="Source position" value={pipeline.position} />}
      </dl>
      <Card title={mirror?.kind === "topics" ? "Topics" : "Tables"}>
        {tables.length === 0 && <Empty title="Nothing matches yet" />}
        {tables.length > 0 && (mirror ? <MirrorTargets mirror={mirror} tables={tables} /> : <TableGrid tables={tables} />)}
      </Card>
      {mirror && <MirrorGroups mirror={mirror} />}
      <Comparisons tables={tables} />
    </>
  );
}

function PipelinePage({ name }: { name: string }) {
  const found = useApi<Pipelines>(apiUrl(["pipelines"], { name }), 2000);
  const pipeline = found.data?.pipelines[0];
  return (
    <>
      <PageHeader title={name} subtitle={pipeline && sourceName(pipeline)}>
        {pipeline && stateBadge(pipeline)}
        {pipeline && <PipelineActions pipeline={pipeline} />}
      </PageHeader>
      <Loaded resource={found}>
        {() =>
          pipeline ? (
            <PipelineDetails pipeline={pipeline} />
          ) : (
            <Card>
              <Empty title="No pipeline has this name">It may have been dropped.</Empty>
            </Card>
          )
        }
      </Loaded>
    </>
  );
}

function PipelineList() {
  const all = useApi<Pipelines>(apiUrl(["pipelines"]), 2000);
  return (
    <>
      <PageHeader title="Ingest">
        <CreatePipelineAction />
      </PageHeader>
      <Loaded resource={all}>
        {({ pipelines }) => (
          <Card>
            {pipelines.length === 0 ? (
              <Empty title="No pipelines" command="strom ingest create shop --from postgres://strom@db/shop --password-file FILE">
                A pipeline copies and follows PostgreSQL, MySQL, Kafka, Fluss or another Strom:
              </Empty>
            ) : (
              <Grid
                stacks
                label="Pipelines"
                rows={pipelines}
                rowKey={({ name }) => name}
                columns={[...PIPELINE_COLUMNS, pipelines.some(({ mirror }) => mirror) && PROMOTION_COLUMN]}
              />
            )}
          </Card>
        )}
      </Loaded>
    </>
  );
}

export function IngestPage({ query }: { query: URLSearchParams }) {
  const name = query.get("name");
  return name ? <PipelinePage key={name} name={name} /> : <PipelineList />;
}

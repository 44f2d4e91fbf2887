// One table: its heading and tabs.

import type { FunctionComponent } from "preact";
import { LoadForm } from "../../actions/load";
import { ProduceForm } from "../../actions/produce";
import { AddRowForm } from "../../actions/rows";
import { DropTableForm } from "../../actions/tables";
import { tableUrl } from "../../api/client";
import type { Cluster, Table, TablePath } from "../../api/types";
import { useApi } from "../../api/use_api";
import { href, tableHref } from "../../lib/router";
import { previewQuery } from "../../lib/sql_text";
import { Action, denial } from "../../ui/action";
import { Badge, Card, Empty, PageHeader } from "../../ui/basics";
import { Icon } from "../../ui/icon";
import { Loaded } from "../../ui/loaded";
import { TableBadges } from "../tables";
import { BucketsTab } from "./buckets";
import { LogTab } from "./log";
import { OptionsTab } from "./options";
import { PartitionsTab } from "./partitions";
import { LookupTab, RowsTab } from "./rows";
import { SchemaTab } from "./schema";
import { StorageTab } from "./storage";
import type { TabProps } from "./tab";
import { TimeTravelTab } from "./time_travel";
import { UndoTab } from "./undo";

/** Bytes that are not text become NULL under a name that says so, instead of failing the query. */
const TOPIC_COLUMNS = "try(decode(key)) AS key_if_text, try(decode(value)) AS value_if_text, *";

/** By title; the URL has the title in lower case, with hyphens. */
function tabsOf(table: Table, sqlEnabled?: boolean): Record<string, FunctionComponent<TabProps>> {
  return {
    ...(table.kind === "log" ? { Data: LogTab } : { Data: RowsTab, Lookup: LookupTab, Changelog: LogTab }),
    ...(sqlEnabled && { "Time travel": TimeTravelTab }),
    Schema: SchemaTab,
    ...(table.partition_keys.length > 0 && { Partitions: PartitionsTab }),
    Buckets: BucketsTab,
    Storage: StorageTab,
    Options: OptionsTab,
    Undo: UndoTab,
  };
}

function Tabs({ tab, sqlEnabled, ...props }: TabProps & { tab: string; sqlEnabled?: boolean }) {
  const tabs = Object.entries(tabsOf(props.table, sqlEnabled)).map(([title, View]) => ({
    title,
    name: title.toLowerCase().replace(" ", "-"),
    View,
  }));
  const View = tabs.find(({ name }) => name === tab)?.View;
  return (
    <>
      <nav class="tabs" aria-label="Table">
        {tabs.map(({ name, title }) => (
          <a key={name} href={tableHref(props.table, name)} aria-current={name === tab ? "page" : undefined}>
            {title}
          </a>
        ))}
      </nav>
      {View ? (
        <View key={props.table.id} {...props} />
      ) : (
        <Card>
          <Empty title="This table has no such tab" />
        </Card>
      )}
    </>
  );
}

function Controls({ table, sqlEnabled }: { table: Table; sqlEnabled?: boolean }) {
  return (
    <div class="row actions">
      {sqlEnabled && (
        <a class="button" href={href(["sql"], { q: previewQuery(table, table.topic ? TOPIC_COLUMNS : "*") })}>
          <Icon name="sql" />
          Query
        </a>
      )}
      {table.topic ? (
        <Action label="Produce" icon="add" obstacle={denial(table, "write")}>
          {(close) => <ProduceForm table={table} onClose={close} />}
        </Action>
      ) : (
        <>
          <Action label="Add row" icon="add" obstacle={denial(table, "write")}>
            {(close) => <AddRowForm table={table} onClose={close} />}
          </Action>
          <Action label="Load file" icon="upload" obstacle={denial(table, "write")}>
            {(close) => <LoadForm table={table} onClose={close} />}
          </Action>
        </>
      )}
      <Action label="Drop table" icon="remove" look="danger" obstacle={denial(table, "drop")}>
        {(close) => <DropTableForm table={table} onClose={close} />}
      </Action>
    </div>
  );
}

interface Props {
  path: TablePath;
  tab?: string;
  query: URLSearchParams;
  cluster?: Cluster;
  sqlEnabled?: boolean;
}

export function TablePage({ path, tab = "data", query, cluster, sqlEnabled }: Props) {
  const resource = useApi<Table>(tableUrl(path), 10_000);
  const table = resource.data;
  const source = table?.custom_properties["strom.source.name"];
  return (
    <>
      <nav class="breadcrumb" aria-label="Breadcrumb">
        <a href={href(["tables"])}>Tables</a> / <a href={href(["tables"], { database: path.database })}>{path.database}</a>
      </nav>
      <PageHeader title={`${path.database}.${path.table}`} subtitle={table?.comment}>
        {table && <TableBadges table={{ ...table, partitioned: table.partition_keys.length > 0 }} />}
        {source && <Badge tone="info">{`Mirror of ${source}`}</Badge>}
        {table && <Controls key={table.id} table={table} sqlEnabled={sqlEnabled} />}
      </PageHeader>
      <Loaded resource={resource}>
        {(data) => <Tabs tab={tab} sqlEnabled={sqlEnabled} table={data} query={query} cluster={cluster} />}
      </Loaded>
    </>
  );
}

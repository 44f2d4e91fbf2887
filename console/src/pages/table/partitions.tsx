// A table's partitions.

import { RescaleForm } from "../../actions/alter";
import { CreatePartitionForm, DropPartitionForm } from "../../actions/tables";
import { tableUrl } from "../../api/client";
import type { Partitions, Table } from "../../api/types";
import { useApi } from "../../api/use_api";
import { bytes, count, plural } from "../../lib/format";
import { paging, tableHref } from "../../lib/router";
import { Action, denial } from "../../ui/action";
import { Card, Empty } from "../../ui/basics";
import { SearchFilter } from "../../ui/filters";
import { Grid, type GridColumn, Pager } from "../../ui/grid";
import { Loaded } from "../../ui/loaded";
import type { TabProps } from "./tab";

type Partition = Partitions["partitions"][number];

function columnsOf(table: Table): GridColumn<Partition>[] {
  const links = ({ name }: Partition) => (
    <span class="row">
      <a href={tableHref(table, "data", { partition: name })}>Data</a>
      <a href={tableHref(table, "buckets", { partition: name })}>Buckets</a>
    </span>
  );
  return [
    { title: "Partition", class: "name", cell: ({ name }) => name },
    { title: "ID", class: "number", cell: ({ id }) => id },
    ...table.partition_keys.map((title, index) => ({ title, class: "mono", cell: ({ values }: Partition) => values[index] })),
    { title: "Rows", class: "number", cell: ({ rows }) => count(rows) },
    {
      title: "Size",
      hint: "The leaders' local logs and KV stores",
      class: "number",
      cell: ({ size_bytes }) => bytes(size_bytes),
    },
    { title: "Buckets", class: "number", cell: ({ bucket_count }) => bucket_count },
    { title: "Show", class: "wide", cell: links },
    {
      title: "",
      class: "controls",
      cell: ({ name }) => (
        <Action label={`Drop partition ${name}`} icon="remove" look="quiet" obstacle={denial(table, "drop_partition")}>
          {(close) => <DropPartitionForm table={table} name={name} onClose={close} />}
        </Action>
      ),
    },
  ];
}

export function PartitionsTab({ table, query }: TabProps) {
  const search = query.get("search");
  const partitions = useApi<Partitions>(tableUrl(table, "partitions", { search, usage: "true", ...paging(query) }), 5000);
  const empty = search ? (
    <Empty title="No partition matches" />
  ) : (
    <Empty title="No partitions yet">Writing a row creates its partition.</Empty>
  );
  return (
    <>
      <div class="row toolbar">
        <SearchFilter query={query} name="search" label="Search partitions" />
        {partitions.data && <span class="muted">{plural(partitions.data.total, "partition")}</span>}
        <div class="row actions">
          <Action label="Rescale" icon="rebalance" obstacle={denial(table, "alter")}>
            {(close) => <RescaleForm table={table} onClose={close} />}
          </Action>
          <Action label="Create partition" icon="add" obstacle={denial(table, "create_partition")}>
            {(close) => <CreatePartitionForm table={table} onClose={close} />}
          </Action>
        </div>
      </div>
      <Loaded resource={partitions}>
        {(data) => (
          <Card>
            {data.total === 0 ? (
              empty
            ) : (
              <Grid stacks rowKey={({ id }) => id} label="Partitions" rows={data.partitions} columns={columnsOf(table)} />
            )}
            <Pager page={data} />
          </Card>
        )}
      </Loaded>
    </>
  );
}

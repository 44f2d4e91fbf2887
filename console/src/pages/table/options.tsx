// A table's identity, effective options and custom properties.

import { OptionForm } from "../../actions/alter";
import { tableUrl } from "../../api/client";
import type { Table, TableOption } from "../../api/types";
import { useApi } from "../../api/use_api";
import { count, timestamp } from "../../lib/format";
import { Action, denial } from "../../ui/action";
import { Badge, Card, Empty, Fact } from "../../ui/basics";
import { CheckFilter, SearchFilter } from "../../ui/filters";
import { Grid } from "../../ui/grid";
import { Loaded } from "../../ui/loaded";
import { filterOptions, OPTION_COLUMNS } from "../../ui/option_columns";
import type { TabProps } from "./tab";

function OptionGrid({ label, table, options }: { label: string; table: Table; options: TableOption[] }) {
  const edit = (option: TableOption) => (
    <Action
      label={`Edit ${option.key}`}
      icon="edit"
      look="quiet"
      obstacle={option.alterable ? denial(table, "alter") : "This option is fixed when the table is created."}
    >
      {(close) => <OptionForm table={table} option={option} onClose={close} />}
    </Action>
  );
  return (
    <Grid
      stacks
      label={label}
      rows={options}
      rowKey={({ key }) => key}
      columns={[
        ...OPTION_COLUMNS,
        {
          title: "Source",
          cell: ({ source }) => (source === "default" ? <Badge>Default</Badge> : <Badge tone="info">Table</Badge>),
        },
        { title: "", class: "controls", cell: edit },
      ]}
    />
  );
}

function Options({ table, options }: { table: Table; options: TableOption[] }) {
  const known = options.filter(({ source }) => source !== "custom");
  const custom = options.filter(({ source }) => source === "custom");
  const add = (
    <Action label="Add property" icon="add" obstacle={denial(table, "alter")}>
      {(close) => <OptionForm table={table} onClose={close} />}
    </Action>
  );
  return (
    <>
      <Card title="Table options">
        {known.length === 0 ? (
          <Empty title="No option matches" />
        ) : (
          <OptionGrid label="Table options" table={table} options={known} />
        )}
      </Card>
      <Card title="Custom properties" aside={add}>
        {custom.length === 0 ? (
          <Empty title="None to show" />
        ) : (
          <OptionGrid label="Custom properties" table={table} options={custom} />
        )}
      </Card>
    </>
  );
}

export function OptionsTab({ table, query }: TabProps) {
  const options = useApi<{ options: TableOption[] }>(tableUrl(table, "options"), 10_000);
  const list = (names: string[]) => names.join(", ") || "None";
  const bucketsLabel = table.rescaled ? "Buckets per new partition" : "Buckets per partition";
  return (
    <>
      <Card title="Definition">
        <dl class="facts columns padded">
          <Fact label="Table ID">{table.id}</Fact>
          <Fact label={table.partition_keys.length > 0 ? bucketsLabel : "Buckets"}>{count(table.bucket_count)}</Fact>
          <Fact label="Replication factor">{count(table.replication_factor)}</Fact>
          <Fact label="Schema ID">{table.schema_id}</Fact>
          <Fact label="Primary key">{list(table.primary_key)}</Fact>
          <Fact label="Partition key">{list(table.partition_keys)}</Fact>
          <Fact label="Bucket key">{list(table.bucket_keys)}</Fact>
          <Fact label="Lake format">{table.lake_format ?? "None"}</Fact>
          <Fact label="Created">{timestamp(table.created)}</Fact>
          <Fact label="Modified">{timestamp(table.modified)}</Fact>
        </dl>
      </Card>
      <div class="row toolbar">
        <SearchFilter query={query} name="search" label="Search options" />
        <CheckFilter query={query} name="changed" value="true" label="Hide defaults" />
      </div>
      <Loaded resource={options}>{(data) => <Options table={table} options={filterOptions(data.options, query)} />}</Loaded>
    </>
  );
}

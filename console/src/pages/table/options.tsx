// A table's identity, options and custom properties.
import { count, timestamp } from "../../lib/format";
import { Card, Empty, Fact } from "../../ui/basics";
import { Grid } from "../../ui/grid";
import type { TabProps } from "./tab";

function Properties({ title, values }: { title: string; values: Record<string, string> }) {
  const entries = Object.entries(values).sort(([a], [b]) => a.localeCompare(b));
  return (
    <Card title={title}>
      {entries.length === 0 ? (
        <Empty title="None set" />
      ) : (
        <Grid
          label={title}
          rows={entries}
          columns={[
            { title: "Key", class: "mono setting", cell: ([key]) => key },
            { title: "Value", class: "mono text wide", cell: ([, value]) => value },
          ]}
        />
      )}
    </Card>
  );
}

export function OptionsTab({ table }: TabProps) {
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
      <Properties title="Table options" values={table.options} />
      <Properties title="Custom properties" values={table.custom_properties} />
    </>
  );
}

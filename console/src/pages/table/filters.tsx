// The filters that several tabs of the table page share.
import { tableUrl } from "../../api/client";
import type { Partitions } from "../../api/types";
import { useApi } from "../../api/use_api";
import { SelectFilter } from "../../ui/filters";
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

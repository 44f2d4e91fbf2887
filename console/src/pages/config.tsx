// The effective configuration of any server. The API hides secrets.

import { apiUrl } from "../api/client";
import type { Cluster, Config, Option } from "../api/types";
import { useApi } from "../api/use_api";
import { plural, sentenceCase } from "../lib/format";
import { Badge, Card, Empty, PageHeader } from "../ui/basics";
import { CheckFilter, SearchFilter, SelectFilter } from "../ui/filters";
import { Grid, type GridColumn } from "../ui/grid";
import { Loaded } from "../ui/loaded";
import { filterOptions, OPTION_COLUMNS } from "../ui/option_columns";

const COLUMNS: GridColumn<Option>[] = [
  ...OPTION_COLUMNS,
  {
    title: "Source",
    hint: "Server: configuration file, -D, or derived from the machine. Dynamic: set for the cluster at run time.",
    cell: ({ source }) => (
      <Badge tone={({ default: "neutral", server: "info", dynamic: "warn" } as const)[source]}>{sentenceCase(source)}</Badge>
    ),
  },
];

function serverChoices({ answered_by, servers }: Cluster): [string, string][] {
  const tabletServers = servers.map(({ id }): [string, string] => [String(id), `Tablet server ${id}`]);
  return [["", `This one (${answered_by})`], ["-1", "Active coordinator"], ...tabletServers];
}

export function ConfigPage({ query, cluster }: { query: URLSearchParams; cluster?: Cluster }) {
  const config = useApi<Config>(apiUrl(["config"], { server: query.get("server") }), 10_000);
  const options = filterOptions(config.data?.options ?? [], query);
  return (
    <>
      <PageHeader title="Configuration" subtitle="The options in effect. Secrets are hidden." />
      <div class="row toolbar">
        <SearchFilter query={query} name="search" label="Search options" />
        {cluster && !cluster.standalone && (
          <SelectFilter query={query} name="server" label="Server" choices={serverChoices(cluster)} />
        )}
        <CheckFilter query={query} name="changed" value="true" label="Hide defaults" />
        {config.data && <span class="muted end">{plural(options.length, "option")}</span>}
      </div>
      <Loaded resource={config}>
        {() => (
          <Card>
            {options.length === 0 ? (
              <Empty title="No option matches" />
            ) : (
              <Grid stacks label="Options" rows={options} columns={COLUMNS} />
            )}
          </Card>
        )}
      </Loaded>
    </>
  );
}

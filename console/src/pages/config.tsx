// The effective configuration of the server that serves the console. The server hides secrets.
import { apiUrl } from "../api/client";
import type { Config, Option } from "../api/types";
import { useApi } from "../api/use_api";
import { plural, sentenceCase } from "../lib/format";
import { Badge, Card, Empty, PageHeader } from "../ui/basics";
import { CheckFilter, SearchFilter } from "../ui/filters";
import { Grid, type GridColumn } from "../ui/grid";
import { Loaded } from "../ui/loaded";

const COLUMNS: GridColumn<Option>[] = [
  {
    title: "Option",
    class: "wide",
    cell: ({ key, description }) => (
      <>
        <span class="mono name">{key}</span>
        <p class="muted text">{description}</p>
      </>
    ),
  },
  {
    title: "Value",
    class: "setting",
    cell: (option) => (
      <>
        {option.value ? <span class="mono text">{option.value}</span> : <i class="null">not set</i>}
        {option.default && option.default !== option.value && <p class="muted">{`Default: ${option.default}`}</p>}
      </>
    ),
  },
  {
    title: "Source",
    hint: "Server: configuration file, -D, or derived from the machine. Dynamic: set for the cluster at run time.",
    cell: ({ source }) => (
      <Badge tone={({ default: "neutral", server: "info", dynamic: "warn" } as const)[source]}>{sentenceCase(source)}</Badge>
    ),
  },
];

export function ConfigPage({ query }: { query: URLSearchParams }) {
  const config = useApi<Config>(apiUrl(["config"]), 10_000);
  const search = (query.get("search") ?? "").toLowerCase();
  const options = (config.data?.options ?? [])
    .filter(({ source }) => query.get("changed") !== "true" || source !== "default")
    .filter(({ key, value, description }) => [key, value, description].some((text) => text?.toLowerCase().includes(search)));
  const subtitle = `Effective options of the ${config.data?.answered_by ?? "server"} that serves this console. Secrets are hidden.`;
  return (
    <>
      <PageHeader title="Configuration" subtitle={subtitle} />
      <div class="row toolbar">
        <SearchFilter query={query} name="search" label="Search options" />
        <CheckFilter query={query} name="changed" value="true" label="Hide defaults" />
        {config.data && <span class="muted end">{plural(options.length, "option")}</span>}
      </div>
      <Loaded resource={config}>
        {() => (
          <Card>
            {options.length === 0 ? (
              <Empty title="No option matches" />
            ) : (
              <Grid label="Options" rows={options} columns={COLUMNS} />
            )}
          </Card>
        )}
      </Loaded>
    </>
  );
}

// The open connections of all servers.
import { apiUrl } from "../api/client";
import type { Clients } from "../api/types";
import { useApi } from "../api/use_api";
import { plural, sentenceCase, timestamp, UNKNOWN } from "../lib/format";
import { paging } from "../lib/router";
import { Badge, Card, Empty, PageHeader } from "../ui/basics";
import { Grid, type GridColumn, Pager } from "../ui/grid";
import { Loaded } from "../ui/loaded";

const COLUMNS: GridColumn<Clients["clients"][number]>[] = [
  { title: "Address", class: "mono name", cell: ({ address }) => address },
  { title: "Principal", cell: ({ principal }) => principal ?? UNKNOWN },
  {
    title: "Software",
    hint: "As the client reports it",
    class: "cell",
    cell: ({ software }) => software ?? UNKNOWN,
  },
  { title: "Protocol", cell: ({ protocol }) => <Badge>{sentenceCase(protocol)}</Badge> },
  { title: "Server", cell: ({ server }) => (server < 0 ? "Coordinator" : `Server ${server}`) },
  { title: "Listener", cell: ({ listener }) => listener },
  { title: "Connected", cell: ({ since }) => timestamp(since) },
];

export function ClientsPage({ query }: { query: URLSearchParams }) {
  const clients = useApi<Clients>(apiUrl(["clients"], paging(query)), 5000);
  return (
    <>
      <PageHeader title="Clients" subtitle="Open connections, oldest first. A client connects to each server that it uses.">
        {clients.data && <span class="muted end">{plural(clients.data.total, "connection")}</span>}
      </PageHeader>
      <Loaded resource={clients}>
        {(data) => (
          <Card>
            {data.total === 0 ? (
              <Empty title="No client is connected" />
            ) : (
              <Grid stacks label="Clients" rows={data.clients} columns={COLUMNS} />
            )}
            <Pager page={data} />
          </Card>
        )}
      </Loaded>
    </>
  );
}

// What a cloud provider bills: bytes between racks, and requests to the object store.
import { useRef } from "preact/hooks";
import { apiUrl } from "../api/client";
import type { Costs, RackPair, ServerCosts } from "../api/cost_types";
import { useApi } from "../api/use_api";
import { pathOf, type Usage, usage } from "../lib/costs";
import { bytes, compact, count, sentenceCase } from "../lib/format";
import { Badge, Card, Empty, PageHeader } from "../ui/basics";
import { Grid, type GridColumn } from "../ui/grid";
import { Loaded } from "../ui/loaded";

const REFRESH_MS = 2000;
/** Rates span this many refreshes, which is one minute. */
const RATE_SAMPLES = 30;
const MONTH_SECONDS = 30 * 86_400;
const PATH_TONES = { Unknown: "neutral", "Same rack": "good", "Cross-rack": "warn" } as const;

function usageColumns(format: (value: number | undefined) => string): GridColumn<Usage<unknown>>[] {
  return [
    { title: "Per second", class: "number", cell: ({ perSecond }) => format(perSecond) },
    {
      title: "Per 30 days",
      hint: "At the current rate",
      class: "number",
      cell: ({ perSecond }) => format(perSecond && perSecond * MONTH_SECONDS),
    },
    { title: "Total", class: "number", cell: ({ total }) => format(total) },
  ];
}

const RACK_COLUMNS: GridColumn<Usage<RackPair>>[] = [
  { title: "Traffic", cell: ({ subject }) => sentenceCase(subject.kind) },
  { title: "From", cell: ({ subject }) => subject.from_rack },
  { title: "To", hint: "Only Kafka consumers with client.rack name their rack", cell: ({ subject }) => subject.to_rack },
  { title: "Path", cell: ({ subject }) => <Badge tone={PATH_TONES[pathOf(subject)]}>{pathOf(subject)}</Badge> },
  ...usageColumns(bytes),
];

const REQUEST_COLUMNS: GridColumn<Usage<string>>[] = [
  { title: "Operation", cell: ({ subject }) => subject },
  ...usageColumns(compact),
];

const WAL_COLUMNS: GridColumn<ServerCosts>[] = [
  { title: "Server", cell: ({ id }) => `Server ${id}` },
  { title: "PUTs", class: "number", cell: ({ wal }) => count(wal.puts) },
  { title: "Seal checks", class: "number", cell: ({ wal }) => count(wal.seal_checks) },
  { title: "Written", class: "number", cell: ({ wal }) => bytes(wal.bytes) },
  { title: "Buffered", hint: "Waiting for upload", class: "number", cell: ({ wal }) => bytes(wal.buffered_bytes) },
  { title: "Backlog", hint: "Not in remote segments yet", class: "number", cell: ({ wal }) => bytes(wal.backlog_bytes) },
];

function CostCards({ costs }: { costs: Costs }) {
  const history = useRef<Costs[]>([]);
  if (!history.current.includes(costs)) history.current = [...history.current.slice(-RATE_SAMPLES), costs];
  const before = history.current[0] ?? costs;
  const racks = usage<RackPair>(before, costs, (server) => server.racks.map(({ bytes: sent, ...pair }) => [pair, sent]));
  const requests = usage<string>(before, costs, (server) => server.store_requests.map((sent) => [sent.operation, sent.count]));
  const writers = costs.servers.filter(({ wal }) => Object.values(wal).some((value) => value > 0));
  return (
    <>
      <Card title="Traffic by rack" aside={<span class="muted">Replication and log reads</span>}>
        {racks.length === 0 ? (
          <Empty title="No records have been fetched" />
        ) : (
          <Grid stacks label="Traffic by rack" rows={racks} columns={RACK_COLUMNS} />
        )}
      </Card>
      <Card title="Object store requests">
        {requests.length === 0 ? (
          <Empty title="The servers use no object store" />
        ) : (
          <Grid stacks label="Object store requests" rows={requests} columns={REQUEST_COLUMNS} />
        )}
      </Card>
      {writers.length > 0 && (
        <Card title="Write-ahead log of diskless tables">
          <Grid stacks label="Write-ahead log" rows={writers} columns={WAL_COLUMNS} />
        </Card>
      )}
    </>
  );
}

export function CostsPage() {
  const costs = useApi<Costs>(apiUrl(["costs"]), REFRESH_MS);
  return (
    <>
      <PageHeader
        title="Costs"
        subtitle="Rates cover up to the last minute on this page. Totals count from each server's start."
      />
      <Loaded resource={costs}>{(data) => <CostCards costs={data} />}</Loaded>
    </>
  );
}

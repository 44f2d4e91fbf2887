// Cluster health with its reasons, live traffic, and the servers.

import type { Cluster, Disk, Health, Server } from "../api/types";
import type { Resource } from "../api/use_api";
import { bytes, compact, count, duration, latency, plural, sentenceCase, timestamp, UNKNOWN } from "../lib/format";
import { tableHref } from "../lib/router";
import type { Theme } from "../lib/theme";
import type { Sample } from "../lib/traffic";
import { Badge, Card, Empty, Meter, Notice, PageHeader, Sentences, Stat } from "../ui/basics";
import { Chart, type ChartSpec } from "../ui/chart";
import { Grid } from "../ui/grid";
import { Loaded } from "../ui/loaded";
import { PLACEMENT_COLUMNS } from "../ui/placement";
import { Findings } from "./findings";
import { EtcdMembers } from "./metadata_store";

export const HEALTH = {
  green: { tone: "good", label: "Healthy", summary: "Green: every bucket has a leader and all replicas are in sync" },
  yellow: { tone: "warn", label: "Degraded", summary: "Yellow: the cluster is available, but degraded" },
  red: { tone: "bad", label: "Critical", summary: "Red: some requests fail" },
  unknown: { tone: "bad", label: "Unknown", summary: "The cluster's health is unknown" },
} as const;

const DISK_WARNING_RATIO = 0.8;

const perSecond = (format: ChartSpec["format"]) => (value?: number | null) =>
  value === null || value === undefined ? UNKNOWN : `${format(value)}/s`;

const CHARTS: ChartSpec[] = [
  {
    title: "Throughput",
    series: [
      { label: "In", rate: "bytesIn", color: "blue" },
      { label: "Out", rate: "bytesOut", color: "teal" },
    ],
    format: perSecond(bytes),
    binary: true,
    idle: "No client traffic",
  },
  {
    title: "Rows",
    series: [
      { label: "In", rate: "rowsIn", color: "blue" },
      { label: "Out", rate: "rowsOut", color: "teal" },
      { label: "Failed writes", rate: "errors", color: "red" },
    ],
    format: perSecond(compact),
    idle: "No client traffic",
  },
  {
    title: "Write latency",
    series: [
      { label: "p50", rate: "writeP50", color: "blue" },
      { label: "p99", rate: "writeP99", color: "violet" },
    ],
    format: latency,
    idle: "No writes",
  },
  {
    title: "Read latency, p99",
    series: [
      { label: "Fetch", rate: "fetchP99", color: "teal" },
      { label: "Lookup", rate: "lookupP99", color: "violet" },
    ],
    format: latency,
    idle: "No reads",
  },
];

function RecoveryPoint({ cluster: { backup, coordinator, time } }: { cluster: Cluster }) {
  const point = backup?.recovery_point;
  if (!point) {
    const value = backup ? "None yet" : coordinator ? "No backup" : UNKNOWN;
    return <Stat label="Recovery point" value={value} tone={!!backup?.error && "warn"} />;
  }
  const age = `${duration(Math.max(time - point, 0))} ago`;
  return <Stat label="Recovery point" value={age} detail={timestamp(point)} tone={!!backup.error && "warn"} />;
}

function Totals({ cluster }: { cluster: Cluster }) {
  const { servers, health, tables, partitions } = cluster;
  const up = servers.filter(({ state }) => state === "up").length;
  const { leaderless_buckets: leaderless, under_replicated_buckets: underReplicated } = health;
  const inSync =
    health.replicas === null ? undefined : `${count(health.in_sync_replicas)} of ${count(health.replicas)} replicas in sync`;
  return (
    <dl class="stats">
      <Stat label="Servers up" value={`${up} of ${servers.length}`} tone={up < servers.length && "warn"} />
      <Stat label="Tables" value={count(tables)} detail={partitions ? plural(partitions, "partition") : undefined} />
      <Stat label="Buckets" value={count(health.buckets)} />
      <Stat label="Under-replicated" value={count(underReplicated)} detail={inSync} tone={!!underReplicated && "warn"} />
      <Stat label="Leaderless" value={count(leaderless)} tone={!!leaderless && "bad"} />
      <RecoveryPoint cluster={cluster} />
    </dl>
  );
}

function DiskUse({ disk: { path, state, used_bytes: used, total_bytes: total } }: { disk: Disk }) {
  const warning = used > DISK_WARNING_RATIO * total ? "warn" : "info";
  return (
    <div class="row disk" title={path}>
      <Meter value={used} max={total} tone={state === "ok" ? warning : "bad"} />
      {total > 0 && <span>{`${Math.round((100 * used) / total)}%`}</span>}
      {total > 0 && <span class="muted">{`${bytes(used)} of ${bytes(total)}`}</span>}
      {state !== "ok" && <Badge tone="bad">{state === "full" ? "Full: writes rejected" : "Offline"}</Badge>}
    </div>
  );
}

function ServerState({ server: { state, tag } }: { server: Server }) {
  return (
    <span class="ids">
      <Badge tone={({ up: "good", unreachable: "warn", down: "bad" } as const)[state]}>{sentenceCase(state)}</Badge>
      {tag && <Badge tone="warn">{sentenceCase(tag)}</Badge>}
    </span>
  );
}

function Servers({ cluster: { servers, coordinator, standalone, time } }: { cluster: Cluster }) {
  const coordination = coordinator ? `Coordinator: ${coordinator.address}` : "No active coordinator";
  const aside = <span class="muted">{standalone ? "Standalone: also the coordinator" : coordination}</span>;
  return (
    <Card title="Tablet servers" aside={aside}>
      {servers.length === 0 ? (
        <Empty title="No tablet server is known" command="strom tablet --config server.yaml" />
      ) : (
        <Grid
          stacks
          label="Tablet servers"
          rows={servers}
          columns={[
            { title: "ID", class: "number server-id", cell: ({ id }) => id },
            { title: "State", cell: (server) => <ServerState server={server} /> },
            { title: "Address", class: "mono", cell: ({ address }) => address ?? UNKNOWN },
            servers.some(({ rack }) => rack) && { title: "Rack", cell: ({ rack }) => rack ?? UNKNOWN },
            { title: "Version", cell: ({ version }) => version ?? UNKNOWN },
            { title: "Uptime", cell: ({ started }) => duration(started && Math.max(time - started, 1000)) },
            { title: "Leaders", class: "number", cell: ({ leaders }) => count(leaders) },
            { title: "Replicas", class: "number", cell: ({ replicas }) => count(replicas) },
            {
              title: "Disk use",
              cell: ({ disks }) => (disks.length === 0 ? UNKNOWN : disks.map((disk) => <DiskUse key={disk.path} disk={disk} />)),
            },
          ]}
        />
      )}
    </Card>
  );
}

function AffectedBuckets({ health }: { health: Health }) {
  const buckets = health.affected_buckets;
  if (buckets.length === 0) return null;
  const total = (health.leaderless_buckets ?? 0) + (health.under_replicated_buckets ?? 0);
  const extent = total > buckets.length ? `First ${buckets.length} of ${count(total)}` : plural(buckets.length, "bucket");
  return (
    <Card title="Affected buckets" aside={<span class="muted">{extent}</span>}>
      <Grid
        bounded
        label="Affected buckets"
        rows={buckets}
        columns={[
          {
            title: "Table",
            cell: (row) => <a href={tableHref(row, "buckets", { state: "unhealthy" })}>{`${row.database}.${row.table}`}</a>,
          },
          buckets.some(({ partition }) => partition) && { title: "Partition", cell: ({ partition }) => partition ?? UNKNOWN },
          { title: "Bucket", class: "number", cell: ({ bucket }) => bucket },
          ...PLACEMENT_COLUMNS,
        ]}
      />
    </Card>
  );
}

function HealthNotice({ health: { status, reasons }, outdated }: { health: Health; outdated: boolean }) {
  const { tone, summary } = HEALTH[status];
  return (
    <Notice tone={tone} title={outdated ? `Last known health was ${status}` : summary}>
      <Sentences items={reasons} />
    </Notice>
  );
}

interface Props {
  cluster: Resource<Cluster>;
  stale: boolean;
  samples: Sample[];
  theme: Theme;
}

export function OverviewPage({ cluster, stale, samples, theme }: Props) {
  return (
    <>
      <PageHeader title="Overview" />
      <Loaded resource={cluster} hideMissing={cluster.data?.health.status !== "green"}>
        {(data) => (
          <>
            <HealthNotice health={data.health} outdated={stale || !!cluster.error} />
            <Totals cluster={data} />
            {/* A change of health runs the checks again. */}
            <Findings key={data.health.status} />
            <Servers cluster={data} />
            <AffectedBuckets health={data.health} />
            {data.metadata_store && <EtcdMembers store={data.metadata_store} />}
            <div class="charts">
              {CHARTS.map((spec) => (
                <Chart key={spec.title} spec={spec} samples={samples} theme={theme} />
              ))}
            </div>
          </>
        )}
      </Loaded>
    </>
  );
}

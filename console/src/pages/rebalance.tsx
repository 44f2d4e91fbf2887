// The progress of the running or last rebalance.
import { useContext } from "preact/hooks";
import { RebalanceForm, StopRebalanceForm } from "../actions/operations";
import { apiUrl } from "../api/client";
import { ClusterContext } from "../api/cluster_context";
import { SessionContext } from "../api/session_context";
import type { Move, Rebalance, RebalanceStatus } from "../api/types";
import { useApi } from "../api/use_api";
import { count, sentenceCase, UNKNOWN } from "../lib/format";
import { paging, tableHref } from "../lib/router";
import { Action, lacks } from "../ui/action";
import { Badge, Card, Empty, Meter, PageHeader, type Tone } from "../ui/basics";
import { Grid, Pager } from "../ui/grid";
import { Loaded } from "../ui/loaded";
import { ServerIds } from "../ui/placement";

const TONES: Record<RebalanceStatus, Tone> = {
  not_started: "neutral",
  running: "info",
  completed: "good",
  cancelled: "warn",
  failed: "bad",
  timed_out: "bad",
};

const StatusBadge = ({ status }: { status: RebalanceStatus }) => <Badge tone={TONES[status]}>{sentenceCase(status)}</Badge>;

function Change({ from, to }: { from: (number | null)[]; to: (number | null)[] }) {
  return (
    <span class="ids">
      <ServerIds ids={from.filter((id) => id !== null)} tone={(id) => (to.includes(id) ? "neutral" : "warn")} />
      <span class="muted">→</span>
      <ServerIds ids={to.filter((id) => id !== null)} tone={(id) => (from.includes(id) ? "neutral" : "good")} />
    </span>
  );
}

function tableLink({ database, table, table_id }: Move) {
  return database && table ? <a href={tableHref({ database, table }, "buckets")}>{`${database}.${table}`}</a> : `ID ${table_id}`;
}

function Progress({ rebalance, status }: { rebalance: Rebalance; status: RebalanceStatus }) {
  const { finished, failed, total, moves } = rebalance;
  return (
    <>
      <Card title="Progress" aside={<span class="muted mono">{rebalance.id}</span>}>
        <div class="row padded progress">
          <StatusBadge status={status} />
          <Meter value={total === 0 ? 1 : finished} max={total} tone={TONES[status]} />
          <span>{`${count(finished)} of ${count(total)} moves completed`}</span>
          {failed > 0 && <Badge tone="bad">{`${count(failed)} failed or cancelled`}</Badge>}
        </div>
      </Card>
      <Card title="Bucket moves">
        {total === 0 ? (
          <Empty title="No bucket had to move" />
        ) : (
          <Grid
            label="Bucket moves"
            rows={moves}
            columns={[
              { title: "Table", cell: tableLink },
              moves.some(({ partition }) => partition) && { title: "Partition", cell: ({ partition }) => partition ?? UNKNOWN },
              { title: "Bucket", class: "number", cell: ({ bucket }) => bucket },
              { title: "Status", cell: (move) => <StatusBadge status={move.status} /> },
              { title: "Leader", cell: (move) => <Change from={[move.old_leader]} to={[move.new_leader]} /> },
              { title: "Replicas", cell: (move) => <Change from={move.old_replicas} to={move.new_replicas} /> },
            ]}
          />
        )}
        <Pager page={rebalance} />
      </Card>
    </>
  );
}

function Controls({ rebalance: { id, status } }: { rebalance: Rebalance }) {
  const denied = !useContext(SessionContext)?.can.rebalance && lacks("WRITE", "the cluster");
  const servers = useContext(ClusterContext)?.servers ?? [];
  const racks = servers.length > 0 && servers.every(({ rack }) => rack);
  const running = status === "running" || status === "not_started";
  return (
    <div class="row actions">
      {running && (
        <Action key={id} label="Stop rebalance" icon="close" obstacle={denied}>
          {(close) => <StopRebalanceForm id={id} onClose={close} />}
        </Action>
      )}
      <Action
        label="Start rebalance"
        icon="play"
        look="primary"
        obstacle={denied || (running && "A rebalance is already running.")}
      >
        {(close) => <RebalanceForm racks={racks} onClose={close} />}
      </Action>
    </div>
  );
}

export function RebalancePage({ query }: { query: URLSearchParams }) {
  const rebalance = useApi<Rebalance>(apiUrl(["rebalance"], paging(query)), 2000);
  return (
    <>
      <PageHeader title="Rebalance" subtitle="The running rebalance, or else the last one.">
        {rebalance.data && <Controls rebalance={rebalance.data} />}
      </PageHeader>
      <Loaded resource={rebalance}>
        {(data) =>
          data.status ? (
            <Progress rebalance={data} status={data.status} />
          ) : (
            <Card>
              <Empty title="No rebalance has run">
                A rebalance evens out replicas and leaders after you add or decommission a server.
              </Empty>
            </Card>
          )
        }
      </Loaded>
    </>
  );
}

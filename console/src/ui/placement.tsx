// The grid columns that say where a bucket's replicas are, and whether they are in sync.
import { useContext } from "preact/hooks";
import { ClusterContext } from "../api/cluster_context";
import type { BucketState, Placement } from "../api/types";
import { UNKNOWN } from "../lib/format";
import { Badge, type Tone } from "./basics";
import type { GridColumn } from "./grid";

const BUCKET_STATES: Record<BucketState, [Tone, string]> = {
  ok: ["good", "Healthy"],
  under_replicated: ["warn", "Under-replicated"],
  leaderless: ["bad", "Leaderless"],
};

export function BucketBadge({ state }: { state: BucketState }) {
  const [tone, text] = BUCKET_STATES[state];
  return <Badge tone={tone}>{text}</Badge>;
}

export function ServerIds({ ids, tone }: { ids: number[]; tone?: (id: number) => Tone }) {
  return (
    <span class="ids">
      {ids.map((id) => (
        <Badge key={id} tone={tone?.(id)}>
          {id}
        </Badge>
      ))}
      {ids.length === 0 && UNKNOWN}
    </span>
  );
}

/** A leaderless bucket keeps its last ISR, so a server in the ISR can be down. */
function ReplicaIds({ ids, isr }: { ids: number[]; isr: number[] }) {
  const servers = useContext(ClusterContext)?.servers ?? [];
  const isDown = (id: number) => servers.some((server) => server.id === id && server.state === "down");
  return <ServerIds ids={ids} tone={(id) => (isr.includes(id) && !isDown(id) ? "neutral" : "bad")} />;
}

export const PLACEMENT_COLUMNS: GridColumn<Placement>[] = [
  { title: "State", cell: ({ state }) => <BucketBadge state={state} /> },
  { title: "Leader", cell: ({ leader }) => <ServerIds ids={leader === null ? [] : [leader]} tone={() => "info"} /> },
  { title: "Replicas", cell: ({ replicas, isr }) => <ReplicaIds ids={replicas} isr={isr} /> },
  { title: "ISR", hint: "In-sync replicas", cell: ({ isr }) => <ReplicaIds ids={isr} isr={isr} /> },
];

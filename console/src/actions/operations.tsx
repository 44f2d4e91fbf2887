// Starts a lake sync, and starts or cancels a rebalance.
import { useState } from "preact/hooks";
import type { Warned } from "../api/change_types";
import { apiUrl, send, tableUrl } from "../api/client";
import { tableName } from "../lib/format";
import { ActionForm } from "../ui/action";
import { Check } from "../ui/form";
import type { TableFormProps } from "./tables";

/** In order of priority. */
const GOALS = [
  ["racks", "Spread each bucket's replicas over racks"],
  ["replicas", "Even out replicas"],
  ["leaders", "Even out leaders"],
] as const;

export function SyncForm({ table, onClose }: TableFormProps) {
  const run = async () => {
    const { warnings } = await send<Warned>("POST", tableUrl(table, "sync"), {});
    return { title: `Requested a sync of ${tableName(table)}`, warnings };
  };
  return (
    <ActionForm title="Sync to the lake" verb="Sync" run={run} onClose={onClose}>
      <p>This tiers the table's new records now, without waiting for its freshness target.</p>
    </ActionForm>
  );
}

export function RebalanceForm({ racks, onClose }: { racks: boolean; onClose: () => void }) {
  const [chosen, setChosen] = useState({ racks, replicas: true, leaders: true });
  const goals = GOALS.map(([goal]) => goal).filter((goal) => chosen[goal]);
  const run = async () => {
    await send("POST", apiUrl(["rebalance"]), { goals });
    return { title: "Started a rebalance" };
  };
  return (
    <ActionForm title="Start a rebalance" verb="Start" ready={goals.length > 0} run={run} onClose={onClose}>
      <p>Tables stay available. Moving a replica copies its data between servers.</p>
      {GOALS.filter(([goal]) => racks || goal !== "racks").map(([goal, label]) => (
        <Check key={goal} label={label} checked={chosen[goal]} onChange={(on) => setChosen({ ...chosen, [goal]: on })} />
      ))}
    </ActionForm>
  );
}

export function StopRebalanceForm({ id, onClose }: { id: string | null; onClose: () => void }) {
  const run = async () => {
    await send("DELETE", apiUrl(["rebalance"], { id }));
    return { title: "Cancelled the rebalance" };
  };
  return (
    <ActionForm title="Stop the rebalance" verb="Stop" run={run} onClose={onClose}>
      <p>Completed moves stay in place, and no further move starts.</p>
    </ActionForm>
  );
}

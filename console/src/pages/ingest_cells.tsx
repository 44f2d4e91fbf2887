// What the grids of pipelines, tables and mirrors' targets show alike.
import type { Pipeline, PipelineTable } from "../api/ingest_types";
import { count, duration, latency, sentenceCase } from "../lib/format";
import { Badge, Meter, type Tone } from "../ui/basics";

type State = Pipeline["state"] | PipelineTable["state"];

const TONES: Record<State, Tone> = {
  starting: "info",
  waiting: "neutral",
  copying: "info",
  catching_up: "info",
  streaming: "good",
  retrying: "warn",
  stopped: "bad",
  paused: "neutral",
};

export const stateBadge = ({ state }: { state: State }) => <Badge tone={TONES[state]}>{sentenceCase(state)}</Badge>;
export const lag = ({ lag_ms }: { lag_ms: number | null }) => ((lag_ms ?? 0) < 60_000 ? latency(lag_ms) : duration(lag_ms));

export function copiedRows({ state, copied_rows, estimated_rows }: PipelineTable) {
  if (state !== "copying" || !Number(estimated_rows)) return count(copied_rows);
  return (
    <span>
      {`${count(copied_rows)} of about ${count(estimated_rows)} `}
      <Meter value={Number(copied_rows)} max={Number(estimated_rows)} />
    </span>
  );
}

export function tableBadge(table: PipelineTable) {
  if (table.state !== "streaming") return stateBadge(table);
  if (table.source_gone) return <Badge tone="neutral">Source gone</Badge>;
  return table.unverified ? <Badge tone="warn">Unverified</Badge> : stateBadge(table);
}

// A mirror's targets with their lag and their readiness for promotion, and its groups and schemas.
import type { Mirror, MirrorTarget, OffsetRange, PipelineTable } from "../api/ingest_types";
import { count, plural, sentenceCase, tableName, timestamp } from "../lib/format";
import { tableHref } from "../lib/router";
import { Badge, Card, Stat, type Tone } from "../ui/basics";
import { Grid } from "../ui/grid";
import { copiedRows, lag, tableBadge } from "./ingest_cells";

const MAX_NAMED_RANGES = 5;
const GROUP_TONES: Record<string, Tone> = { copied: "good", behind: "info", "active-on-both": "warn", failed: "bad" };

function rangesText(ranges: OffsetRange[], kind: Mirror["kind"]) {
  const named = ranges.slice(0, MAX_NAMED_RANGES).map(({ shard, from, to }) => {
    const last = String(BigInt(to) - 1n);
    return `${kind === "topics" ? "partition" : "bucket"} ${shard} ${last === from ? `offset ${from}` : `offsets ${from}-${last}`}`;
  });
  return named.join(", ") + (ranges.length > named.length ? ` and ${ranges.length - named.length} more` : "");
}

function promotionBadge({ promotion, late, ready }: MirrorTarget) {
  if (late.length > 0) return <Badge tone="bad">Late records</Badge>;
  if (promotion) return <Badge tone="good">{promotion.forced ? "Promoted by force" : "Promoted"}</Badge>;
  return ready ? <Badge tone="info">Ready</Badge> : <Badge tone="neutral">Not ready</Badge>;
}

function remarks({ mirror, notes }: PipelineTable, kind: Mirror["kind"]) {
  if (!mirror) return "";
  return [
    mirror.not_ready,
    mirror.promotion && `Promoted ${timestamp(mirror.promotion.time)}`,
    mirror.late.length > 0 && `only the source has ${rangesText(mirror.late, kind)}`,
    mirror.gaps.length > 0 && `expired before the first copy: ${rangesText(mirror.gaps, kind)}`,
    ...notes,
  ]
    .filter(Boolean)
    .join("; ");
}

export function MirrorTargets({ mirror: { kind }, tables }: { mirror: Mirror; tables: PipelineTable[] }) {
  return (
    <Grid
      stacks
      label="Mirrored targets"
      rows={tables}
      columns={[
        { title: "Source", cell: ({ source }) => source },
        { title: "Target", cell: (table) => table.table && <a href={tableHref(table)}>{tableName(table)}</a> },
        { title: "State", cell: (table) => !table.mirror?.promotion && tableBadge(table) },
        { title: "First copy", hint: "Records or rows that the first copy has written", class: "number", cell: copiedRows },
        {
          title: "Behind",
          hint: "Source offsets that the target lacks",
          class: "number",
          cell: ({ mirror }) => count(mirror?.lag_records ?? null),
        },
        {
          title: "Lag",
          hint: "Time since the target last had everything",
          class: "number",
          cell: ({ mirror }) => mirror && lag(mirror),
        },
        { title: "Promotion", cell: ({ mirror }) => mirror && promotionBadge(mirror) },
        { title: "Details", class: "wide", cell: (table) => remarks(table, kind) },
      ]}
    />
  );
}

export function MirrorStats({ mirror: { ready, promoted, groups, schemas }, targets }: { mirror: Mirror; targets: number }) {
  return (
    <>
      <Stat label="Promoted" value={`${count(promoted)} of ${count(targets)}`} detail={`${count(ready)} ready`} />
      {groups && (
        <Stat label="Consumer groups" value={`${count(groups.copied)} copied`} detail={`${count(groups.moved)} moved`} />
      )}
      {schemas && (
        <Stat
          label="Schemas"
          value={plural(schemas.versions, "version")}
          detail={[
            plural(schemas.subjects, "subject"),
            schemas.pending > 0 && `${count(schemas.pending)} pending`,
            schemas.skipped > 0 && `${count(schemas.skipped)} skipped`,
          ]
            .filter(Boolean)
            .join(", ")}
        />
      )}
    </>
  );
}

export function MirrorGroups({ mirror: { groups } }: { mirror: Mirror }) {
  if (!groups?.groups.length) return null;
  return (
    <Card title="Consumer groups">
      <Grid
        stacks
        label="Mirrored groups"
        rows={groups.groups}
        columns={[
          { title: "Group", cell: ({ id }) => id },
          {
            title: "State",
            cell: ({ state }) => <Badge tone={GROUP_TONES[state] ?? "neutral"}>{sentenceCase(state.replaceAll("-", " "))}</Badge>,
          },
          { title: "Details", class: "wide", cell: ({ detail }) => detail },
        ]}
      />
    </Card>
  );
}

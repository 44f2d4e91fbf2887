// Resets and deletes a consumer group.
import { useState } from "preact/hooks";
import { apiUrl, send } from "../api/client";
import type { Group, GroupSummary } from "../api/types";
import { plural, tableName } from "../lib/format";
import { href } from "../lib/router";
import { parseTime } from "../lib/time_text";
import { Action, ActionForm, lacks } from "../ui/action";
import { Select, TextField } from "../ui/form";

interface Props {
  group: GroupSummary;
  onClose: () => void;
}

type Target = "earliest" | "latest" | "offset" | "time";
const TARGETS: [Target, string][] = [
  ["earliest", "The oldest record"],
  ["latest", "The end of the log"],
  ["offset", "An offset"],
  ["time", "A time"],
];

function position(target: Target, text: string): string | undefined {
  if (target === "offset") return text.match(/^-?\d{1,18}$/)?.[0];
  if (target !== "time") return target;
  const ms = parseTime(text, Date.now());
  return ms === undefined ? undefined : new Date(Math.max(ms, 0)).toISOString();
}

function ResetForm({ group, onClose }: Props) {
  const [target, setTarget] = useState<Target>("earliest");
  const [text, setText] = useState("");
  const [table, setTable] = useState("");
  const to = position(target, text.trim());
  const run = async () => {
    const body = { id: group.id, to, table: table || undefined };
    const { offsets } = await send<{ offsets: unknown[] }>("POST", apiUrl(["group", "reset"]), body);
    return { title: `Reset ${plural(offsets.length, "offset")} of ${group.id}` };
  };
  const tables = group.tables.map((one): [string, string] => [tableName(one), tableName(one)]);
  return (
    <ActionForm title="Reset offsets" verb="Reset" confirm={group.id} ready={to !== undefined} run={run} onClose={onClose}>
      <p>The group's consumers continue at the new position, so they read records again or skip them.</p>
      <Select label="Table" value={table} choices={[["", "All"], ...tables]} onChange={setTable} />
      <Select label="Move to" value={target} choices={TARGETS} onChange={setTarget} />
      {target === "offset" && (
        <TextField label="Offset" hint="For each bucket. -100 is 100 records before its end." value={text} onChange={setText} />
      )}
      {target === "time" && (
        <TextField label="Time" hint="In UTC, such as 2030-03-17 13:45, or -15min." value={text} onChange={setText} />
      )}
    </ActionForm>
  );
}

function DeleteForm({ group: { id }, onClose }: Props) {
  const run = async () => {
    await send("DELETE", apiUrl(["group"], { id }));
    location.hash = href(["groups"]);
    return { title: `Deleted the group ${id}` };
  };
  return (
    <ActionForm title="Delete group" verb="Delete" confirm={id} run={run} onClose={onClose}>
      <p>This deletes the group's committed offsets. A consumer that joins it again starts at its default position.</p>
    </ActionForm>
  );
}

export function GroupActions({ group, can }: { group: GroupSummary; can: Group["can"] }) {
  const inUse = group.member_count > 0 && "The group has members. Stop its consumers first.";
  const resource = `the group ${group.id}`;
  return (
    <div class="row actions">
      <Action label="Reset offsets" icon="history" obstacle={can.reset ? inUse : lacks("READ", resource)}>
        {(close) => <ResetForm group={group} onClose={close} />}
      </Action>
      <Action label="Delete group" icon="remove" look="danger" obstacle={can.delete ? inUse : lacks("DROP", resource)}>
        {(close) => <DeleteForm group={group} onClose={close} />}
      </Action>
    </div>
  );
}

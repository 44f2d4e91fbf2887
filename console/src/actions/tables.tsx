// Creates and drops databases, tables and partitions, undrops and purges tables, and undoes replacements.
import { useState } from "preact/hooks";
import type { Dropped, DroppedTable, Replacement, Undone, Warned } from "../api/change_types";
import { apiUrl, send, tableUrl } from "../api/client";
import type { Table } from "../api/types";
import { tableName, timestamp } from "../lib/format";
import { undoEffects, undoWarnings } from "../lib/replacements";
import { href, setQuery, tableHref } from "../lib/router";
import { emptyDraft, toNewTable } from "../lib/table_draft";
import { ActionForm } from "../ui/action";
import { Check, TextField } from "../ui/form";
import { TableFields } from "./table_fields";

export interface TableFormProps {
  table: Table;
  onClose: () => void;
}

export interface NewTableFormProps {
  /** Where the user may create a table, and the one to suggest. */
  databases: string[];
  database: string;
  onClose: () => void;
}

export function CreateDatabaseForm({ onClose }: { onClose: () => void }) {
  const [name, setName] = useState("");
  const run = async () => {
    const database = name.trim();
    await send("POST", apiUrl(["databases"]), { database });
    setQuery({ database, search: null, page: null });
    return { title: `Created the database ${database}` };
  };
  return (
    <ActionForm title="Create a database" verb="Create" run={run} onClose={onClose}>
      <TextField required label="Database name" hint="ASCII letters, digits, _ and -." value={name} onChange={setName} />
    </ActionForm>
  );
}

export function CreateTableForm({ databases, database, onClose }: NewTableFormProps) {
  const [draft, setDraft] = useState(emptyDraft(database, [{ name: "", type: "" }]));
  const run = async () => {
    const table = toNewTable(draft);
    const { warnings } = await send<Warned>("POST", apiUrl(["tables"]), table);
    location.hash = tableHref(table, "schema");
    return { title: `Created ${tableName(table)}`, warnings };
  };
  return (
    <ActionForm wide title="Create a table" verb="Create" ready={draft.columns.length > 0} run={run} onClose={onClose}>
      <TableFields databases={databases} draft={draft} onChange={(change) => setDraft({ ...draft, ...change })} />
    </ActionForm>
  );
}

export function DropTableForm({ table, onClose }: TableFormProps) {
  // The confirmation does not extend to a table that takes the name in the meantime.
  const [id] = useState(table.id);
  const name = tableName(table);
  const run = async () => {
    const { dropped } = await send<Dropped>("DELETE", tableUrl(table, undefined, { id }));
    location.replace(href(["tables"]));
    const deadline = dropped?.deadline;
    const undo = deadline ? `It can be undropped until ${timestamp(deadline)}.` : "This cannot be undone.";
    return { title: `Dropped ${name}`, warnings: [undo] };
  };
  return (
    <ActionForm title={`Drop ${name}`} verb="Drop" confirm={name} run={run} onClose={onClose}>
      <p>Its readers and writers will fail. Its rows are deleted after strom.drop.keep-time, which is one day by default.</p>
      {table.lake_format && <p>Rows that were tiered stay in the lake until the table is purged.</p>}
    </ActionForm>
  );
}

interface DroppedFormProps {
  table: DroppedTable;
  onClose: () => void;
}

export function UndropTableForm({ table, onClose }: DroppedFormProps) {
  const [acceptLoss, setAcceptLoss] = useState(false);
  const name = tableName(table);
  const run = async () => {
    const url = apiUrl(["dropped-tables", table.database, table.table, "undrop"]);
    const { warnings } = await send<Warned>("POST", url, { id: table.id, accept_loss: acceptLoss });
    return { title: `Undropped ${name}`, warnings };
  };
  return (
    <ActionForm title={`Undrop ${name}`} verb="Undrop" run={run} onClose={onClose}>
      <p>{`This brings back the table that was dropped at ${timestamp(table.dropped)}, with its rows and offsets.`}</p>
      <Check label="Undrop it even if acknowledged rows may be missing" checked={acceptLoss} onChange={setAcceptLoss} />
    </ActionForm>
  );
}

export function PurgeTableForm({ table, onClose }: DroppedFormProps) {
  const name = tableName(table);
  const run = async () => {
    const url = apiUrl(["dropped-tables", table.database, table.table], { id: table.id });
    const { warnings } = await send<Warned>("DELETE", url);
    return { title: `Purged ${name}`, warnings };
  };
  return (
    <ActionForm title={`Purge ${name}`} verb="Purge" confirm={name} run={run} onClose={onClose}>
      <p>{`This permanently deletes the dropped table's rows${table.lake ? " and its lake table" : ""}.`}</p>
    </ActionForm>
  );
}

export function CreatePartitionForm({ table, onClose }: TableFormProps) {
  const [values, setValues] = useState(new Map<string, string>());
  const run = async () => {
    const { partition } = await send<{ partition: string }>("POST", tableUrl(table, "partitions"), {
      values: Object.fromEntries(values),
    });
    return { title: `Created the partition ${partition}` };
  };
  return (
    <ActionForm title="Create a partition" verb="Create" run={run} onClose={onClose}>
      {table.partition_keys.map((key) => (
        <TextField
          key={key}
          required
          label={key}
          hint="ASCII letters, digits, _ and -."
          value={values.get(key) ?? ""}
          onChange={(value) => setValues(new Map(values).set(key, value))}
        />
      ))}
    </ActionForm>
  );
}

export function DropPartitionForm({ table, name, onClose }: TableFormProps & { name: string }) {
  const [purge, setPurge] = useState(false);
  const run = async () => {
    const url = apiUrl(["tables", table.database, table.table, "partitions", name], purge ? { purge: "true" } : undefined);
    const { warnings, undo } = await send<Warned & { undo?: string }>("DELETE", url);
    return { title: `Dropped the partition ${name}`, warnings: undo ? [undo, ...warnings] : warnings };
  };
  return (
    <ActionForm title={`Drop the partition ${name}`} verb="Drop" confirm={name} run={run} onClose={onClose}>
      <p>{`This ${purge ? "permanently deletes" : "removes"} the partition and its rows from ${tableName(table)}.`}</p>
      {!purge && (
        <p>The Undo tab brings it back for strom.drop.keep-time, unless the table is a mirror or has a historical partition.</p>
      )}
      {table.lake_format && <Check label="Also remove its tiered rows from the lake" checked={purge} onChange={setPurge} />}
    </ActionForm>
  );
}

export function UndoForm({ table, replacement, onClose }: TableFormProps & { replacement: Replacement }) {
  const [acceptLoss, setAcceptLoss] = useState(false);
  const { id, summary, running } = replacement;
  const name = tableName(table);
  const run = async () => {
    const undone = await send<Undone>("POST", tableUrl(table, "undo"), { id, accept_loss: acceptLoss });
    const title = undone.running ? `The undo of replacement ${id} is still running` : `Undid replacement ${id}`;
    return { title, warnings: undoWarnings(undone) };
  };
  return (
    <ActionForm title={`Undo replacement ${id} of ${name}`} verb="Undo" confirm={name} run={run} onClose={onClose}>
      <p class="text">{`This replacement ${summary}${running ? ", and is still running" : ""}.`}</p>
      {undoEffects(replacement).map((effect) => (
        <p key={effect}>{effect}</p>
      ))}
      <Check label="Undo it even if acknowledged rows may be missing" checked={acceptLoss} onChange={setAcceptLoss} />
    </ActionForm>
  );
}

// Changes a table's columns and options.
import { useState } from "preact/hooks";
import type { TableChange, Warned } from "../api/change_types";
import { send, tableUrl } from "../api/client";
import type { Column, Table, TableOption } from "../api/types";
import { tableName } from "../lib/format";
import { COMMON_TYPES } from "../lib/table_draft";
import { ActionForm } from "../ui/action";
import { Notice } from "../ui/basics";
import { Check, TextField } from "../ui/form";
import type { TableFormProps } from "./tables";

const LAYOUT_CHANGES = "strom.schema.layout-changes";
/** The options that make the server delete data. */
const RETENTION =
  /^(table|paimon|iceberg)\..*(ttl|retention|retained|expir|release-log-after|auto-partition\.enabled|cleanup\.policy)/;

async function alter(table: Table, change: TableChange, title: string) {
  const { warnings } = await send<Warned>("PATCH", tableUrl(table), change);
  return { title, warnings };
}

const layoutOptIn = (table: Table) =>
  table.custom_properties[LAYOUT_CHANGES] === "true" ? undefined : { [LAYOUT_CHANGES]: "true" };

function LayoutNotice({ table }: { table: Table }) {
  return (
    <Notice tone="warn" title="Stop the table's readers and Flink jobs first">
      <p>
        Fluss clients fetch columns by position, so a reader that is not restarted can get the wrong column.
        {layoutOptIn(table) && ` This also sets ${LAYOUT_CHANGES}=true.`}
      </p>
    </Notice>
  );
}

export function AddColumnForm({ table, onClose }: TableFormProps) {
  const [name, setName] = useState("");
  const [type, setType] = useState("");
  const [comment, setComment] = useState("");
  const run = () => alter(table, { add_columns: [{ name, type, comment: comment || undefined }] }, `Added the column ${name}`);
  return (
    <ActionForm title="Add a column" verb="Add" run={run} onClose={onClose}>
      <TextField required label="Name" value={name} onChange={setName} />
      <TextField
        required
        label="Type"
        hint="The column is null in existing rows."
        suggestions={COMMON_TYPES}
        value={type}
        onChange={setType}
      />
      <TextField label="Comment" value={comment} onChange={setComment} />
    </ActionForm>
  );
}

export function EditColumnForm({ table, column, onClose }: TableFormProps & { column: Column }) {
  const [old] = useState({ ...column, comment: column.comment ?? "" });
  const [edited, setEdited] = useState(old);
  const { name, type, nullable, comment } = edited;
  const renames = name !== old.name;
  const widens = type !== old.type || nullable !== old.nullable;
  const modifies = widens || comment !== old.comment;
  const modification = { name, ...(widens && { type, nullable }), ...(comment !== old.comment && { comment }) };
  const change = renames
    ? { rename_columns: [{ from: old.name, to: name }] }
    : { modify_columns: [modification], options: widens ? layoutOptIn(table) : undefined };
  return (
    <ActionForm
      title={`Edit the column ${old.name}`}
      verb="Save"
      ready={renames !== modifies}
      confirm={widens && old.name}
      run={() => alter(table, change, `Changed the column ${name}`)}
      onClose={onClose}
    >
      <TextField required label="Name" value={name} onChange={(text) => setEdited({ ...edited, name: text })} />
      <TextField
        required
        label="Type"
        hint="A type can only be widened, such as INT to BIGINT."
        suggestions={COMMON_TYPES}
        value={type}
        onChange={(text) => setEdited({ ...edited, type: text })}
      />
      {!old.nullable && <Check label="Not null" checked={!nullable} onChange={(on) => setEdited({ ...edited, nullable: !on })} />}
      <TextField label="Comment" value={comment} onChange={(text) => setEdited({ ...edited, comment: text })} />
      {renames && modifies && <Notice tone="warn" title="Save the new name separately from the other changes" />}
      {widens && <LayoutNotice table={table} />}
    </ActionForm>
  );
}

export function DropColumnForm({ table, name, onClose }: TableFormProps & { name: string }) {
  const run = () => alter(table, { drop_columns: [name], options: layoutOptIn(table) }, `Dropped the column ${name}`);
  return (
    <ActionForm title={`Drop the column ${name}`} verb="Drop" confirm={name} run={run} onClose={onClose}>
      <p>Its values can never be read again, even if you add a column of the same name.</p>
      <LayoutNotice table={table} />
    </ActionForm>
  );
}

/** The API returns this instead of a secret. */
const HIDDEN_VALUE = "******";

/** Without `option`, the user names one. */
export function OptionForm({ table, option, onClose }: TableFormProps & { option?: TableOption }) {
  const [typedKey, setKey] = useState("");
  const hidden = option?.value === HIDDEN_VALUE;
  const [value, setValue] = useState(hidden ? "" : (option?.value ?? ""));
  const [reset, setReset] = useState(false);
  const key = option?.key ?? typedKey.trim();
  const deletes = RETENTION.test(key);
  const run = () => alter(table, { options: { [key]: reset ? null : value } }, `${reset ? "Reset" : "Set"} ${key}`);
  return (
    <ActionForm
      title={option ? `Edit ${key}` : "Add a property"}
      verb="Save"
      ready={!hidden || reset || value !== ""}
      confirm={deletes && tableName(table)}
      run={run}
      onClose={onClose}
    >
      {option?.description && <p class="muted">{option.description}</p>}
      {!option && <TextField required label="Key" value={typedKey} onChange={setKey} />}
      {!reset && <TextField label="Value" value={value} onChange={setValue} />}
      {option && option.source !== "default" && (
        <Check
          label={option.default ? `Reset to the default, ${option.default}` : "Remove it"}
          checked={reset}
          onChange={setReset}
        />
      )}
      {deletes && <Notice tone="warn" title="This option can delete existing data permanently" />}
    </ActionForm>
  );
}

export function RescaleForm({ table, onClose }: TableFormProps) {
  const [buckets, setBuckets] = useState(String(table.bucket_count));
  const run = () => alter(table, { bucket_count: Number(buckets) }, `Rescaled ${tableName(table)}`);
  return (
    <ActionForm
      title={`Rescale ${tableName(table)}`}
      verb="Rescale"
      ready={Number(buckets) !== table.bucket_count}
      confirm={tableName(table)}
      run={run}
      onClose={onClose}
    >
      <TextField
        required
        label="Buckets per new partition"
        pattern="[1-9][0-9]{0,8}"
        hint="Existing partitions keep their buckets."
        value={buckets}
        onChange={setBuckets}
      />
      <Notice tone="warn" title="Some clients lose access permanently">
        <p>Only the Java client 1.0.0 and Strom's own tools can use a rescaled table.</p>
      </Notice>
    </ActionForm>
  );
}

export function EnableLakeForm({ table, onClose }: TableFormProps) {
  const run = () => alter(table, { options: { "table.datalake.enabled": "true" } }, `Enabled the lake for ${tableName(table)}`);
  return (
    <ActionForm title="Enable the lake" verb="Enable" run={run} onClose={onClose}>
      <p>{`The rows of ${tableName(table)} will be tiered into a lake table, which other engines can read.`}</p>
    </ActionForm>
  );
}

// Adds, edits and deletes one row.
import { useRef, useState } from "preact/hooks";
import type { Written } from "../api/change_types";
import { ApiError, get, tableUrl, toApiError } from "../api/client";
import type { Cell, Table, Values } from "../api/types";
import { type UploadOptions, upload, useIdempotencyKey } from "../api/upload";
import { tableName } from "../lib/format";
import {
  Conflict,
  checkUnchanged,
  editWrite,
  hasSequenceGroups,
  keyOf,
  mergeEngine,
  type Row,
  rowBody,
  toRow,
  updatesPartially,
} from "../lib/row_edit";
import { ActionForm } from "../ui/action";
import { Fact } from "../ui/basics";
import { ShortValue } from "../ui/value";
import { CellField } from "./cell_field";
import type { TableFormProps } from "./tables";

type RowFormProps = TableFormProps & { row: Row; onDone: () => void };

type Stored = { row: Row; etag: string };
const MAX_ATTEMPTS = 5;

async function lookUp(table: Table, row: Row): Promise<Stored | undefined> {
  try {
    const { columns, rows, etag } = await get<Values>(tableUrl(table, "lookup", { key: keyOf(table, row) }));
    return rows[0] && { row: toRow(columns, rows[0]), etag: etag ?? "" };
  } catch (error) {
    if (toApiError(error).status === 404) return undefined;
    throw error;
  }
}

/** Runs `change` on the stored row, and again if the server refuses its If-Match. Returns its warnings. */
async function changeStored(table: Table, row: Row, change: (stored?: Stored) => Promise<string[]>): Promise<string[]> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await change(await lookUp(table, row));
    } catch (error) {
      if (error instanceof Conflict) throw new ApiError(error.message, 412);
      if (toApiError(error).status !== 412 || attempt === MAX_ATTEMPTS) throw error;
    }
  }
}

const writeIf = async (url: string, body: string, { etag }: Stored) =>
  (await upload<Written>(url, body, { condition: ["If-Match", etag] })).warnings;

function useRowFields(table: Table, initial: Row, exists: boolean) {
  const [edits, setEdits] = useState<Row>(new Map());
  const change = (name: string, edit: Cell | undefined) => {
    const changed = new Map(edits);
    if (edit === undefined) changed.delete(name);
    else changed.set(name, edit);
    setEdits(changed);
  };
  const fields = table.columns
    .filter(({ name }) => initial.has(name))
    .map((column) => {
      const { name } = column;
      const isKey = table.primary_key.includes(name);
      return (
        <CellField
          key={name}
          column={column}
          initial={initial.get(name) ?? null}
          edit={edits.get(name)}
          isKey={isKey}
          readOnly={exists && (isKey || column.auto_increment)}
          onChange={(edit) => change(name, edit)}
        />
      );
    });
  return { edits, fields };
}

export function AddRowForm({ table, onClose }: TableFormProps) {
  const columns = table.columns.filter((column) => !column.auto_increment);
  const initial: Row = new Map(columns.map(({ name, nullable }) => [name, nullable ? null : ""]));
  const { edits, fields } = useRowFields(table, initial, false);
  const keyFor = useIdempotencyKey();
  const engine = mergeEngine(table);
  const replaces = table.kind === "primary_key" && !engine;
  // A null for an untouched cell would replace the aggregate of last_value.
  const partial = engine === "aggregation" && updatesPartially(table);
  const unconfirmed = useRef<string>();
  const run = async () => {
    const row = new Map([...initial, ...edits]);
    const written = columns.filter(({ name }) => !partial || edits.has(name) || table.primary_key.includes(name));
    const url = tableUrl(table, "rows", { columns: partial ? written.map(({ name }) => name).join(",") : null });
    const body = rowBody(written, row);
    const onlyIfNew = replaces && table.can.read;
    const isRetry = body === unconfirmed.current;
    const options: UploadOptions = onlyIfNew ? { condition: ["If-None-Match", "*"] } : { idempotencyKey: keyFor(url, body) };
    const { warnings } = await upload<Written>(url, body, options).catch((error: unknown) => {
      const { status } = toApiError(error);
      if (status === 0 || status >= 500) unconfirmed.current = body;
      if (status !== 412) throw error;
      if (isRetry)
        return { warnings: ["The key already had a row, probably from the unconfirmed attempt. It was left as it is."] };
      throw new ApiError("A row with this key already exists. To change it, open it under Lookup and choose Edit.", 412);
    });
    return { title: `Wrote a row to ${tableName(table)}`, warnings };
  };
  return (
    <ActionForm wide repeatable title={`Add a row to ${tableName(table)}`} verb="Add" run={run} onClose={onClose}>
      {engine && <p class="muted">{`If the key exists, the ${engine} merge engine decides what is stored.`}</p>}
      {engine && <p class="muted">{partial ? "Cells that you leave null are not written." : "Nulls are written too."}</p>}
      {replaces && !table.can.read && <p class="muted">This replaces any row with the same key.</p>}
      {fields}
    </ActionForm>
  );
}

export function EditRowForm({ table, row, onDone, onClose }: RowFormProps) {
  const { edits, fields } = useRowFields(table, row, true);
  const save = async (stored?: Stored) => {
    if (!stored) throw new Conflict("This row has been deleted since it was read.");
    const { body, columns } = editWrite(table, { shown: row, current: stored.row, edits });
    // A retry whose first attempt was stored has nothing left to write.
    if ([...edits].every(([name, cell]) => cell !== row.get(name) && stored.row.get(name) === cell)) return [];
    if (!columns) {
      // The loader warns if it would round a value, which may be one that the user left alone.
      const { warnings } = await upload<Written>(tableUrl(table, "rows", { "dry-run": "true" }), body);
      if (warnings.length > 0) throw new Error(`The row cannot be stored exactly: ${warnings.join(" ")}`);
    }
    return writeIf(tableUrl(table, "rows", { columns }), body, stored);
  };
  const run = async () => {
    const warnings = await changeStored(table, row, save);
    onDone();
    return { title: "Saved the row", warnings };
  };
  return (
    <ActionForm wide repeatable title="Edit the row" verb="Save" ready={edits.size > 0} run={run} onClose={onClose}>
      <p class="muted">
        {updatesPartially(table)
          ? "Only the cells that you change are written."
          : "This table accepts only whole rows. Saving reads the row again, and writes it back unless it changes in between."}
        {mergeEngine(table) && " An edit that lowers the version is refused."}
        {hasSequenceGroups(table) && " A sequence group keeps its values if you lower its sequence or leave it null."}
      </p>
      {fields}
    </ActionForm>
  );
}

export function DeleteRowForm({ table, row, onDone, onClose }: RowFormProps) {
  const key = table.columns.filter(({ name }) => table.primary_key.includes(name));
  const keepsKey = table.columns.some((column) => column.auto_increment);
  const remove = async (stored?: Stored) => {
    if (!stored) return ["The row had already been deleted."];
    checkUnchanged(row, stored.row);
    return writeIf(`${tableUrl(table, "rows")}/delete`, rowBody(key, row), stored);
  };
  const run = async () => {
    const warnings = await changeStored(table, row, remove);
    onDone();
    return { title: keepsKey ? "Cleared the row" : "Deleted the row", warnings };
  };
  return (
    <ActionForm repeatable title="Delete the row" verb="Delete" confirm={tableName(table)} run={run} onClose={onClose}>
      <p>
        {keepsKey
          ? "The key and its auto-increment value stay, and the other cells of this row become null:"
          : "This deletes the row with the key:"}
      </p>
      <dl class="facts inline">
        {key.map(({ name }) => (
          <Fact key={name} label={name}>
            <ShortValue cell={row.get(name)} />
          </Fact>
        ))}
      </dl>
    </ActionForm>
  );
}

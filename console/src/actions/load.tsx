// Loads a file into an existing or a new table. Every row is checked before anything is created or written.
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type { NewColumn, NewTable, Preview, Warned, Written } from "../api/change_types";
import { apiUrl, send, tableUrl } from "../api/client";
import type { ResultColumn, TablePath } from "../api/types";
import { plural, tableName } from "../lib/format";
import { tableHref } from "../lib/router";
import { mergeEngine } from "../lib/row_edit";
import { emptyDraft, fileRetention, nameFromFile, toNewTable } from "../lib/table_draft";
import { ActionForm } from "../ui/action";
import { Notice, Sentences } from "../ui/basics";
import { FileOptionFields, FilePicker, PreviewRows } from "./file_fields";
import { TableFields } from "./table_fields";
import type { NewTableFormProps, TableFormProps } from "./tables";
import { useFile } from "./use_file";

const PREVIEW_ROWS = 5;

const skipped = ({ skipped_rows }: Written) =>
  String(skipped_rows) === "0" ? "" : `, skipping ${plural(skipped_rows, "invalid row")}`;

function report(table: TablePath, written: Written, earlier: string[] = []) {
  const title = `Loaded ${plural(written.acknowledged, "row")} into ${tableName(table)}${skipped(written)}`;
  return { title, warnings: [...earlier, ...written.warnings] };
}

function Refusal({ message }: { message?: string }) {
  if (!message) return null;
  return (
    <Notice tone="bad" title="This file cannot be loaded as it is">
      <p class="text">{message}</p>
    </Notice>
  );
}

export function LoadForm({ table, onClose }: TableFormProps) {
  const input = useFile(async (sendFile, query) => {
    const check = await sendFile<Written>("Checking", tableUrl(table, "rows", { ...query, "dry-run": "true" }));
    // The table's types can settle what inference finds ambiguous, so the load does not depend on a preview.
    const previewUrl = apiUrl(["preview"], { ...query, columns: null, "skip-rows": null, limit: PREVIEW_ROWS });
    return { check, preview: await sendFile<Preview>("Reading", previewUrl).catch(() => undefined) };
  });
  const { check, preview } = input.result ?? {};
  const run = async () => report(table, await input.start()<Written>("Loading", tableUrl(table, "rows", input.query)));
  const upserts = mergeEngine(table) ? "Rows are merged with those of the same key." : "Rows replace those with the same key.";
  return (
    <ActionForm
      wide
      repeatable
      title={`Load a file into ${tableName(table)}`}
      verb="Load"
      ready={input.ready}
      status={input.status}
      run={run}
      onStop={input.stop}
      onClose={onClose}
    >
      <p class="muted">{`Columns are matched by name, and converted to the table's types. ${table.kind === "log" ? "Rows are appended." : upserts}`}</p>
      <FilePicker file={input.file} onChange={input.setFile} />
      <Refusal message={input.error} />
      <FileOptionFields existing options={input.options} onChange={input.setOptions} />
      {check && (
        <Notice
          tone={check.warnings.length > 0 ? "warn" : "good"}
          title={`Ready to load ${plural(check.valid_rows, "row")}${skipped(check)}`}
        >
          <Sentences items={check.warnings} />
        </Notice>
      )}
      {preview && <PreviewRows preview={preview} />}
    </ActionForm>
  );
}

/** The parameters with which a preview checks the file against the user's definition. */
function checkQuery({ columns, primary_key, partition_keys }: NewTable, inferred: ResultColumn[]) {
  const definition = ({ name, type, nullable }: NewColumn) =>
    `\`${name.replaceAll("`", "``")}\` ${type}${nullable === false ? " NOT NULL" : ""}`;
  const changed = columns.filter(({ type, nullable }, index) => nullable === false || type !== inferred[index]?.type);
  return {
    check: "true",
    limit: 0,
    column: changed.map(definition),
    "primary-key": primary_key.join(","),
    "partition-by": partition_keys.join(","),
  };
}

export function LoadNewTableForm({ databases, database, onClose }: NewTableFormProps) {
  const input = useFile((sendFile, query) =>
    sendFile<Preview>("Reading", apiUrl(["preview"], { ...query, limit: PREVIEW_ROWS })),
  );
  const preview = input.result;
  const [draft, setDraft] = useState(emptyDraft(database, []));
  const [created, setCreated] = useState<Warned & Pick<Preview, "parameters">>();
  // A new preview keeps the keys and types that the user has chosen.
  const inferred = useRef<ResultColumn[]>([]);
  useLayoutEffect(() => {
    if (!preview) return;
    const columns = preview.columns.map(({ name, type }) => {
      const old = draft.columns.find((column) => column.name === name);
      return old && old.type !== inferred.current.find((column) => column.name === name)?.type ? old : { ...old, name, type };
    });
    inferred.current = preview.columns;
    setDraft({ ...draft, columns });
  }, [preview]);
  const choose = (file: File) => {
    if (draft.table === nameFromFile(input.file?.name ?? "")) setDraft({ ...draft, table: nameFromFile(file.name) });
    input.setFile(file);
  };
  const run = async () => {
    const table = toNewTable({ ...draft, retention: draft.retention.trim() || (fileRetention(draft) ?? "") });
    const sendFile = input.start();
    const create = async () => {
      const { parameters } = await sendFile<Preview>(
        "Checking",
        apiUrl(["preview"], { ...input.query, ...checkQuery(table, inferred.current) }),
      );
      const { warnings, expiry } = await send<Warned & { expiry?: string }>("POST", apiUrl(["tables"]), table);
      return { warnings: expiry ? [...warnings, expiry] : warnings, parameters };
    };
    const { parameters, warnings } = created ?? (await create());
    setCreated({ parameters, warnings });
    const written = await sendFile<Written>("Loading", tableUrl(table, "rows", { ...input.query, ...parameters }));
    location.hash = tableHref(table);
    return report(table, written, warnings);
  };
  return (
    <ActionForm
      wide
      repeatable={!!created}
      title="Load a file into a new table"
      verb={created ? "Load" : "Create and load"}
      ready={input.ready}
      status={input.status}
      run={run}
      onStop={input.stop}
      onClose={onClose}
    >
      {created ? (
        <p>
          The table <a href={tableHref(toNewTable(draft))}>{tableName(draft)}</a> was created. The file is not completely loaded
          yet.
        </p>
      ) : (
        <>
          <FilePicker file={input.file} onChange={choose} />
          <Refusal message={input.error} />
          <FileOptionFields options={input.options} onChange={input.setOptions} />
          {!!preview?.warnings.length && (
            <Notice tone="warn" title="Check how the file was read">
              <Sentences items={preview.warnings} />
            </Notice>
          )}
          {preview && <PreviewRows preview={preview} />}
          {preview && (
            <TableFields inferred databases={databases} draft={draft} onChange={(change) => setDraft({ ...draft, ...change })} />
          )}
        </>
      )}
    </ActionForm>
  );
}

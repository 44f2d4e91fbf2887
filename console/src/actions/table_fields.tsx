// The form of a new table: name, columns, keys and options.
import { useId } from "preact/hooks";
import { COMMON_TYPES, type ColumnDraft, fileRetention, type TableDraft } from "../lib/table_draft";
import { Check, Select, Suggestions, TextField, VERBATIM } from "../ui/form";
import { Icon } from "../ui/icon";

const ROLES = [
  ["required", "Not null"],
  ["primary", "Primary key"],
  ["partition", "Partition key"],
  ["bucket", "Bucket key"],
] as const;

interface Props {
  draft: TableDraft;
  /** The columns are those of a file, which is matched by name. */
  inferred?: boolean;
  onChange: (change: Partial<TableDraft>) => void;
}

function Columns({ draft: { columns }, inferred, onChange }: Props) {
  const types = useId();
  const line = (column: ColumnDraft, index: number) => {
    const set = (change: Partial<ColumnDraft>) => onChange({ columns: columns.with(index, { ...column, ...change }) });
    return (
      <fieldset key={index} class="column-line" aria-label={`Column ${index + 1}`}>
        <input
          {...VERBATIM}
          required
          class="mono"
          aria-label="Name"
          placeholder="Name"
          readOnly={inferred}
          value={column.name}
          onInput={(event) => set({ name: event.currentTarget.value })}
        />
        <input
          {...VERBATIM}
          required
          class="mono"
          aria-label="Type"
          placeholder="Type"
          list={types}
          value={column.type}
          onInput={(event) => set({ type: event.currentTarget.value })}
        />
        <div class="row toolbar">
          {ROLES.map(([role, label]) => {
            const implied = role === "required" && column.primary;
            return (
              <Check
                key={role}
                label={label}
                disabled={implied}
                checked={implied || !!column[role]}
                onChange={(on) => set({ [role]: on })}
              />
            );
          })}
        </div>
        {!inferred && (
          <button
            type="button"
            class="quiet"
            aria-label="Remove column"
            onClick={() => onChange({ columns: columns.toSpliced(index, 1) })}
          >
            <Icon name="close" />
          </button>
        )}
      </fieldset>
    );
  };
  return (
    <div class="form-field">
      <h3>{inferred ? "Inferred columns" : "Columns"}</h3>
      <p class="hint">
        {columns.some(({ primary }) => primary)
          ? "A primary-key table keeps the latest row of each key."
          : "Without a primary key, this is a log table: rows are only appended."}
        {" Keys cannot be changed later."}
      </p>
      {columns.map(line)}
      <Suggestions id={types} values={COMMON_TYPES} />
      {!inferred && (
        <button type="button" onClick={() => onChange({ columns: [...columns, { name: "", type: "" }] })}>
          <Icon name="add" />
          Add column
        </button>
      )}
    </div>
  );
}

function Options({ draft: { options, lake }, onChange }: Props) {
  return (
    <>
      {options.map(([key, value], index) => (
        <fieldset key={index} class="option-line" aria-label={`Option ${index + 1}`}>
          <input
            {...VERBATIM}
            required
            class="mono"
            aria-label="Key"
            placeholder="table.replication.factor"
            value={key}
            onInput={(event) => onChange({ options: options.with(index, [event.currentTarget.value, value]) })}
          />
          <input
            {...VERBATIM}
            class="mono"
            aria-label="Value"
            placeholder="Value"
            value={value}
            onInput={(event) => onChange({ options: options.with(index, [key, event.currentTarget.value]) })}
          />
          <button
            type="button"
            class="quiet"
            aria-label="Remove option"
            onClick={() => onChange({ options: options.toSpliced(index, 1) })}
          >
            <Icon name="close" />
          </button>
        </fieldset>
      ))}
      <div class="row toolbar">
        <button type="button" onClick={() => onChange({ options: [...options, ["", ""]] })}>
          <Icon name="add" />
          Add option
        </button>
        <Check label="Tier into the lake" checked={lake} onChange={(on) => onChange({ lake: on })} />
      </div>
    </>
  );
}

export function TableFields({ databases, ...props }: Props & { databases: string[] }) {
  const { draft, onChange } = props;
  const partitioned = draft.columns.some(({ partition }) => partition);
  const expiring = draft.columns.some(({ primary }) => primary) ? "changelog records" : "rows";
  return (
    <>
      <div class="fields">
        <TextField required label="Table name" value={draft.table} onChange={(table) => onChange({ table })} />
        <Select
          label="Database"
          value={draft.database}
          choices={databases.map((name) => [name, name])}
          onChange={(database) => onChange({ database })}
        />
      </div>
      <Columns {...props} />
      <div class="fields">
        <TextField
          label={partitioned ? "Buckets per partition" : "Buckets"}
          placeholder="Server default"
          pattern="[1-9][0-9]{0,8}"
          hint="At least one per parallel reader."
          value={draft.buckets}
          onChange={(buckets) => onChange({ buckets })}
        />
        <TextField
          label="Retention"
          placeholder={(props.inferred && fileRetention(draft)) || "7d"}
          hint={`Older ${expiring} are deleted; 0ms keeps all.`}
          value={draft.retention}
          onChange={(retention) => onChange({ retention })}
        />
        <TextField label="Comment" value={draft.comment} onChange={(comment) => onChange({ comment })} />
      </div>
      <Options {...props} />
    </>
  );
}

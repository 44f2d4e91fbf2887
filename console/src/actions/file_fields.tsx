// The choice of a file and of how to read it, and its first rows.
import type { Preview } from "../api/change_types";
import type { Cell } from "../api/types";
import { bytes, plural } from "../lib/format";
import { Card } from "../ui/basics";
import { Check, Select, TextField } from "../ui/form";
import { Grid } from "../ui/grid";
import { Icon } from "../ui/icon";
import { ShortValue } from "../ui/value";

/** By the command line's names, which the server's messages use too. An empty value is not set. */
export type FileOptions = Record<string, string>;

const FORMATS: [string, string][] = [
  ["", "Detect"],
  ["csv", "CSV"],
  ["tsv", "TSV"],
  ["json", "JSON"],
  ["parquet", "Parquet"],
  ["arrow", "Arrow"],
];
const TEXTS = [
  ["delimiter", "Delimiter", "Detect"],
  ["encoding", "Encoding", "utf-8"],
  ["skip-lines", "Lines above the header", "Detect"],
  ["escape", "Escape character", "Such as \\"],
  ["null", "Text for null", "Such as NA"],
  ["date-format", "Date format", "Such as %d/%m/%Y"],
  ["epoch", "Unit of epoch times", "Such as s or ms"],
] as const;
/** These apply to the load, and not to inference. */
const LOAD_TEXTS = [
  ["columns", "Only these columns", "All"],
  ["skip-rows", "Rows to skip", "0"],
] as const;
const FLAGS = [
  ["no-header", "The first row is data"],
  ["header", "The first row is the header"],
  ["decimal-comma", "1,5 is one and a half"],
  ["thousands-comma", "1,000 is a thousand"],
  ["no-quotes", "Quotes are ordinary text"],
  ["pad-rows", "Fill short rows with nulls"],
  ["skip-empty-rows", "Skip empty rows"],
  ["keep-header-rows", "Keep rows that equal the header"],
  ["json-as-text", "Text columns accept any value"],
  ["skip-bad-rows", "Skip invalid rows"],
] as const;

export function FilePicker({ file, onChange }: { file?: File; onChange: (file: File) => void }) {
  const choose = ({ currentTarget: input }: { currentTarget: HTMLInputElement }) => {
    if (input.files?.[0]) onChange(input.files[0]);
    // The user may correct the file and choose it again.
    input.value = "";
  };
  return (
    <label class={file ? "drop-zone chosen" : "drop-zone"}>
      <input type="file" aria-label="File" title="" onChange={choose} />
      <Icon name="upload" />
      <span class="name text">{file?.name ?? "Choose a file, or drop it here"}</span>
      <span class="muted">{file ? bytes(file.size) : "CSV, TSV, JSON, Parquet or Arrow"}</span>
    </label>
  );
}

export function FileOptionFields({
  options,
  existing,
  onChange,
}: {
  options: FileOptions;
  existing?: boolean;
  onChange: (options: FileOptions) => void;
}) {
  const set = (name: string) => (value: string) => onChange({ ...options, [name]: value });
  return (
    <details>
      <summary>File options</summary>
      <div class="fields">
        <Select label="Format" hint="--format" value={options.format ?? ""} choices={FORMATS} onChange={set("format")} />
        {[...TEXTS, ...(existing ? LOAD_TEXTS : [])].map(([name, label, placeholder]) => (
          <TextField
            key={name}
            label={label}
            hint={`--${name}`}
            placeholder={placeholder}
            value={options[name] ?? ""}
            onChange={set(name)}
          />
        ))}
      </div>
      <div class="fields flags">
        {FLAGS.map(([name, label]) => (
          <Check
            key={name}
            label={`${label} (--${name})`}
            checked={!!options[name]}
            onChange={(on) => set(name)(on ? "true" : "")}
          />
        ))}
      </div>
    </details>
  );
}

export function PreviewRows({ preview: { columns, rows, row_count, format } }: { preview: Preview }) {
  return (
    <Card
      title="Preview"
      aside={<span class="muted">{`${format.toUpperCase()}, ${rows.length} of ${plural(row_count, "row")}`}</span>}
    >
      <Grid
        label="Preview"
        rows={rows}
        columns={columns.map(({ name }, index) => ({
          title: name,
          class: "mono cell",
          cell: (row: Cell[]) => <ShortValue cell={row[index]} />,
        }))}
      />
    </Card>
  );
}

// Rows of a table or a query, with a dialog for one whole row and a CSV download. Values are never parsed.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { Cell, ResultColumn } from "../api/types";
import type { Update } from "../lib/changes";
import { toCsv } from "../lib/csv";
import { isNumericType } from "../lib/format";
import { Grid, type GridColumn } from "./grid";
import { Icon } from "./icon";
import { RowDialog } from "./row_dialog";
import { ShortValue } from "./value";

const OLD_VALUE_LENGTH = 20;

interface Props<T> {
  label: string;
  columns: ResultColumn[];
  rows: T[];
  values: (row: T) => Cell[];
  rowKey?: (row: T) => string;
  /** Columns in front of the values. */
  leading?: (GridColumn<T> | false)[];
  /** The update that has led to a row. Its changed cells show both values. */
  update?: (row: T) => Update | undefined;
  /** For the row's dialog. */
  facts?: (row: T) => ComponentChildren;
  actions?: (row: T, columns: ResultColumn[], close: () => void) => ComponentChildren;
}

export function ResultGrid<T>({ label, columns, rows, values, rowKey, leading = [], update, facts, actions }: Props<T>) {
  // The dialog keeps its row and columns while a live tail moves on.
  const [opened, setOpened] = useState<{ row: T; columns: ResultColumn[]; update?: Update }>();
  const close = () => setOpened(undefined);
  const cell = (row: T, index: number) => {
    const value = <ShortValue cell={values(row)[index]} />;
    const change = update?.(row);
    if (!change?.changed.includes(index)) return value;
    return (
      <>
        <del>
          <ShortValue cell={change.before[index]} length={OLD_VALUE_LENGTH} />
        </del>
        {" → "}
        <ins>{value}</ins>
      </>
    );
  };
  const opener = (row: T) => (
    <button
      type="button"
      class="quiet"
      aria-label="Show row"
      title="Show row"
      onClick={() => setOpened({ row, columns, update: update?.(row) })}
    >
      <Icon name="expand" />
    </button>
  );
  const valueColumns = columns.map(({ name, type }, index) => ({
    title: name,
    detail: type,
    class: isNumericType(type) ? "mono number" : "mono cell",
    cell: (row: T) => cell(row, index),
  }));
  const filler = { title: "", class: "filler", cell: () => null };
  return (
    <>
      <Grid
        bounded
        label={label}
        rows={rows}
        rowKey={rowKey}
        columns={[{ title: "", class: "opener", cell: opener }, ...leading, ...valueColumns, filler]}
      />
      {opened && (
        <RowDialog
          columns={opened.columns}
          values={values(opened.row)}
          update={opened.update}
          facts={facts?.(opened.row)}
          actions={actions?.(opened.row, opened.columns, close)}
          onClose={close}
        />
      )}
    </>
  );
}

export function CsvButton({ name, columns, rows }: { name: string; columns: ResultColumn[]; rows: Cell[][] }) {
  const download = () => {
    const link = document.createElement("a");
    link.href = URL.createObjectURL(new Blob([toCsv(columns, rows)], { type: "text/csv;charset=utf-8" }));
    link.download = `${name}.csv`;
    link.click();
    setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
  };
  return (
    <button type="button" onClick={download}>
      <Icon name="download" />
      Download CSV
    </button>
  );
}

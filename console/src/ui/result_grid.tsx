// Rows of a table or a query, with a dialog for one whole row and a CSV download. Values are never parsed.
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Cell, ResultColumn } from "../api/types";
import { toCsv } from "../lib/csv";
import { isNumericType } from "../lib/format";
import { Grid, type GridColumn } from "./grid";
import { Icon } from "./icon";

const PREVIEW_CHARACTERS = 200;

function Value({ cell, whole }: { cell?: Cell; whole?: boolean }) {
  if (cell === null || cell === undefined) return <i class="null">NULL</i>;
  if (whole) return <bdi>{cell}</bdi>;
  const preview = cell.slice(0, PREVIEW_CHARACTERS).replace(/\r?\n/g, "↵");
  return <bdi>{cell.length > PREVIEW_CHARACTERS ? `${preview}…` : preview}</bdi>;
}

function RowDialog({ columns, values, onClose }: { columns: ResultColumn[]; values: Cell[]; onClose: () => void }) {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => dialog.current?.showModal(), []);
  return (
    <dialog ref={dialog} class="card" aria-label="Row" onClose={onClose}>
      <header>
        <h2>Row</h2>
        <button type="button" onClick={() => dialog.current?.close()}>
          Close
        </button>
      </header>
      <Grid
        label="Values"
        rows={columns.map((column, index) => ({ ...column, cell: values[index] }))}
        columns={[
          { title: "Column", cell: ({ name }) => name },
          { title: "Type", class: "mono muted", cell: ({ type }) => type },
          { title: "Value", class: "mono text wide", cell: ({ cell }) => <Value cell={cell} whole /> },
        ]}
      />
    </dialog>
  );
}

interface Props<T> {
  label: string;
  columns: ResultColumn[];
  rows: T[];
  values: (row: T) => Cell[];
  rowKey?: (row: T) => string;
  /** Columns in front of the values. */
  leading?: (GridColumn<T> | false)[];
}

export function ResultGrid<T>({ label, columns, rows, values, rowKey, leading = [] }: Props<T>) {
  const [opened, setOpened] = useState<Cell[]>();
  const opener = (row: T) => (
    <button type="button" class="quiet" aria-label="Show row" onClick={() => setOpened(values(row))}>
      <Icon name="expand" />
    </button>
  );
  const valueColumns = columns.map(({ name, type }, index) => ({
    title: name,
    detail: type,
    class: isNumericType(type) ? "mono number" : "mono cell",
    cell: (row: T) => <Value cell={values(row)[index]} />,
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
      {opened && <RowDialog columns={columns} values={opened} onClose={() => setOpened(undefined)} />}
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

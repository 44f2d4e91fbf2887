// One cell's value, as text.
import type { Cell } from "../api/types";
import { holdsJson, indentJson, isCut } from "../lib/cells";
import { Badge } from "./basics";

const Null = () => <i class="null">NULL</i>;

/** The start of the value, on one line. */
export function ShortValue({ cell, length = 200 }: { cell?: Cell; length?: number }) {
  if (cell === null || cell === undefined) return <Null />;
  const preview = cell.slice(0, length).replace(/\r?\n/g, "↵");
  return <bdi>{cell.length > length ? `${preview}…` : preview}</bdi>;
}

export function WholeValue({ cell, type }: { cell?: Cell; type: string }) {
  if (cell === null || cell === undefined) return <Null />;
  if (cell === "") return <i class="null">empty</i>;
  return (
    <>
      {isCut(cell) && <Badge tone="warn">Truncated at 16 KiB</Badge>}
      <bdi class="whole">{holdsJson(type, cell) ? indentJson(cell) : cell}</bdi>
    </>
  );
}

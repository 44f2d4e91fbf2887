// Tables and their paging.
import type { ComponentChildren } from "preact";
import type { Page } from "../api/types";
import { count } from "../lib/format";
import { setQuery } from "../lib/router";

export interface GridColumn<T> {
  title: string;
  /** A second line of the heading. */
  detail?: string;
  hint?: string;
  class?: string;
  cell: (row: T) => ComponentChildren;
}

interface Props<T> {
  label: string;
  /** `false` is a column that does not apply. */
  columns: (GridColumn<T> | false)[];
  rows: T[];
  rowKey?: (row: T) => string;
  /** Scrolls vertically under a fixed heading. */
  bounded?: boolean;
  /** On a narrow screen, shows the cells of a row below each other. */
  stacks?: boolean;
}

export function Grid<T>({ label, columns, rows, rowKey, bounded, stacks }: Props<T>) {
  const shown = columns.filter((column) => column !== false);
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it
    <div class={`grid ${bounded ? "bounded" : ""} ${stacks ? "stacks" : ""}`} tabIndex={0}>
      <table aria-label={label}>
        <thead>
          <tr>
            {shown.map((column, index) => (
              <th key={index} scope="col" class={column.class} title={column.hint}>
                {column.title}
                {column.detail && <small title={column.detail}>{column.detail}</small>}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row, position) => (
            <tr key={rowKey?.(row) ?? position}>
              {shown.map((column, index) => (
                <td key={index} class={column.class} data-title={(stacks && index > 0 && column.title) || undefined}>
                  {column.cell(row)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

const showPage = (page: number) => setQuery({ page: page > 1 ? page : null });

export function Pager({ page: { total, offset, limit }, onPage = showPage }: { page: Page; onPage?: (page: number) => void }) {
  if (total <= limit && offset === 0) return null;
  const current = Math.floor(offset / limit) + 1;
  const last = Math.max(Math.ceil(total / limit), 1);
  const range = offset < total ? `${count(offset + 1)}–${count(Math.min(offset + limit, total))}` : "0";
  // A disabled button would lose the keyboard focus.
  const button = (label: string, target: number) => (
    <button type="button" aria-disabled={target === current} onClick={() => target !== current && onPage(target)}>
      {label}
    </button>
  );
  return (
    <nav class="pager" aria-label="Pages">
      <span class="muted">{`${range} of ${count(total)}`}</span>
      {button("First", 1)}
      {button("Previous", Math.min(Math.max(current - 1, 1), last))}
      {button("Next", Math.min(current + 1, last))}
      {button("Last", last)}
    </nav>
  );
}

// Pages of a log. The server bounds the work of a request, so a filtered page can take several.
import type { Rows } from "../api/types";
import type { Query } from "./url";

export interface PageRequest {
  /** Where the first request starts. */
  start: Query;
  backwards: boolean;
  limit: number;
  read: (query: Query) => Promise<Rows>;
  /** Receives the incomplete page, and returns whether to search on. */
  proceed: (page: Rows) => boolean;
}

export const sameColumns = (a: Pick<Rows, "columns">, b: Pick<Rows, "columns">) =>
  JSON.stringify(a.columns) === JSON.stringify(b.columns);

/** Extends `page` with the adjacent one. */
export function joinPages(page: Rows, next: Rows, backwards: boolean): Rows {
  const [older, newer] = backwards ? [next, page] : [page, next];
  return {
    ...next,
    rows: [...older.rows, ...newer.rows],
    before: older.before,
    earlier: older.earlier,
    cursor: newer.cursor,
    remaining: newer.remaining,
    scanned: String(BigInt(page.scanned) + BigInt(next.scanned)),
    missing: [...new Set([...page.missing, ...next.missing])],
  };
}

/** Reads up to `limit` records, and one more if the page would otherwise end between the two records of an update. */
export async function readPage({ start, backwards, limit, read, proceed }: PageRequest): Promise<Rows> {
  let page = await read({ ...start, limit });
  const readOn = (count: number) => read({ ...(backwards ? { before: page.before } : { cursor: page.cursor }), limit: count });
  let last = page;
  while (!page.at_end && last.scanned !== "0" && page.rows.length < limit && proceed(page)) {
    last = await readOn(limit - page.rows.length);
    if (!sameColumns(page, last)) return page;
    page = joinPages(page, last, backwards);
  }
  const [edge, partner] = backwards ? ["update_after", "update_before"] : ["update_before", "update_after"];
  if (page.at_end || page.rows.length < limit || page.rows.at(backwards ? 0 : -1)?.change !== edge) return page;
  last = await readOn(1);
  return last.rows[0]?.change === partner && sameColumns(page, last) ? joinPages(page, last, backwards) : page;
}

// One page of a table's log, or its newest records as they arrive.
import { useEffect, useRef, useState } from "preact/hooks";
import { joinPages, readPage, sameColumns } from "../lib/log_page";
import { recordRows } from "../lib/records";
import type { Query } from "../lib/url";
import { type ApiError, get, tableUrl, toApiError } from "./client";
import type { TopicRecords } from "./record_types";
import type { Rows, Table } from "./types";
import { poll, type Resource, retryDelay, useRevision } from "./use_api";

const TAIL_INTERVAL_MS = 1000;
const CATCH_UP_INTERVAL_MS = 100;
/** A search pauses after this time, so that a forgotten tab does not read a whole table. */
const SEARCH_MS = 30_000;

export interface LogView {
  /** The position, partition and bucket. Cursors keep the last two. */
  start: Query;
  backwards: boolean;
  /** Repeated with every request. */
  filter: { where: string | null; key: string[] };
  limit: number;
}

export interface Log extends Resource<Rows> {
  /** Set while a search is still filling the page. */
  stopSearch?: () => void;
}

/** Returns undefined if the tail must start again at the end. */
async function follow(last: Rows, limit: number, read: (query: Query) => Promise<Rows>): Promise<Rows | undefined> {
  // Only a fresh read finds the buckets that were unavailable, or a first partition.
  if (last.missing.length > 0 || last.scanned === "0") return undefined;
  const next = await read({ cursor: last.cursor, limit });
  // When writers outpace the tail, skip to the end instead of falling behind.
  if ((next.remaining !== "0" && next.rows.length >= limit) || !sameColumns(last, next)) return undefined;
  const joined = joinPages(last, next, false);
  return next.rows.length === 0 ? joined : { ...joined, rows: joined.rows.slice(-limit) };
}

/** Turning `live` off freezes the records. */
export function useLog(table: Table, view: LogView, live: boolean): Log {
  const [attempt, setAttempt] = useState(0);
  const [state, setState] = useState<{
    key: string;
    data?: Rows;
    error?: ApiError;
    trimmed?: boolean;
    stopSearch?: () => void;
  }>();
  const key = JSON.stringify([attempt, useRevision(), tableUrl(table), view]);
  const tail = useRef<{ key: string; page: Rows }>();
  useEffect(() => {
    const paused = !live && tail.current?.key === key ? tail.current.page : undefined;
    tail.current = undefined;
    if (paused && paused.rows.length < view.limit) return undefined;
    // A full tail has dropped records. Reading the same page again finds the position before it.
    const start = paused ? { before: paused.cursor } : view.start;
    let last: Rows | undefined;
    return poll(async (signal) => {
      const read = (position: Query) => {
        const query = { ...position, removed: "hide" };
        return table.topic
          ? get<TopicRecords>(tableUrl(table, "records", { ...query, where: view.filter.where }), signal).then(recordRows)
          : get<Rows>(tableUrl(table, "rows", { ...query, ...view.filter }), signal);
      };
      let deadline = !live && (view.filter.where || view.filter.key.length > 0) ? Date.now() + SEARCH_MS : 0;
      const stopSearch = () => {
        deadline = 0;
      };
      const proceed = (data: Rows) => {
        if (signal.aborted || Date.now() > deadline) return false;
        if (!paused) setState({ key, data, stopSearch });
        return true;
      };
      try {
        last = (last && (await follow(last, view.limit, read))) ?? (await readPage({ ...view, start, read, proceed }));
        if (signal.aborted) return undefined;
        setState({ key, data: last, trimmed: live && last.rows.length >= view.limit });
        if (!live) return undefined;
        tail.current = { key, page: last };
        return last.remaining === "0" || last.missing.length > 0 ? TAIL_INTERVAL_MS : CATCH_UP_INTERVAL_MS;
      } catch (thrown) {
        const error = toApiError(thrown);
        const denied = error.status === 403;
        const cursorMayBeStale = last !== undefined && !denied;
        // A cursor survives an outage, and starting again could skip matching records.
        if (error.status >= 400 && error.status < 500 && error.status !== 429) last = undefined;
        if (!signal.aborted) setState((old) => ({ key, error, data: old?.key === key && !denied ? old.data : undefined }));
        return cursorMayBeStale ? TAIL_INTERVAL_MS : retryDelay(error);
      }
    });
  }, [key, live]);
  // The cursors of a full tail are not valid for paging until its page has been read again.
  const loading = state?.key !== key || (!live && !!state.trimmed);
  return { ...(!loading && state), data: state?.data, loading, reload: () => setAttempt((count) => count + 1) };
}

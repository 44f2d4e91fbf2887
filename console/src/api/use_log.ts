// The newest records of a table's log, optionally followed as they arrive.
import { useEffect, useRef, useState } from "preact/hooks";
import type { Query } from "../lib/url";
import { type ApiError, get, tableUrl, toApiError } from "./client";
import type { Rows, TablePath } from "./types";
import { poll, type Resource, retryDelay } from "./use_api";

const TAIL_INTERVAL_MS = 1000;

/** Keeps the newest `limit` records. Turning `live` off freezes them. */
export function useLog(table: TablePath, filter: Query, limit: number, live: boolean): Resource<Rows> {
  const [attempt, setAttempt] = useState(0);
  const [state, setState] = useState<{ key: string; data?: Rows; error?: ApiError }>();
  const newestUrl = tableUrl(table, "rows", { ...filter, limit });
  const logUrl = tableUrl(table, "rows", { limit });
  const key = `${attempt} ${newestUrl}`;
  const loadedKey = useRef<string>();
  useEffect(() => {
    if (!live && loadedKey.current === key) return undefined;
    let last: Rows | undefined;
    const read = async (signal: AbortSignal): Promise<Rows> => {
      // Only a fresh read finds the buckets that were unavailable, or a first partition.
      if (!last || last.missing.length > 0 || last.rows.length === 0) return get<Rows>(newestUrl, signal);
      const next = await get<Rows>(`${logUrl}&cursor=${encodeURIComponent(last.cursor)}`, signal);
      // When writers outpace the tail, skip to the end instead of falling behind.
      if (next.remaining !== "0" || next.columns.length !== last.columns.length) return get<Rows>(newestUrl, signal);
      return { ...next, rows: [...last.rows, ...next.rows].slice(-limit) };
    };
    return poll(async (signal) => {
      try {
        last = await read(signal);
        if (signal.aborted) return undefined;
        loadedKey.current = key;
        setState({ key, data: last });
        return live ? TAIL_INTERVAL_MS : undefined;
      } catch (thrown) {
        const error = toApiError(thrown);
        const denied = error.status === 403;
        const cursorMayBeStale = last !== undefined && !denied;
        last = undefined;
        if (!signal.aborted) setState((old) => ({ key, error, data: old?.key === key && !denied ? old.data : undefined }));
        return cursorMayBeStale ? TAIL_INTERVAL_MS : retryDelay(error);
      }
    });
  }, [key, newestUrl, logUrl, limit, live]);
  const loading = state?.key !== key;
  return { data: state?.data, error: loading ? undefined : state.error, loading, reload: () => setAttempt((count) => count + 1) };
}

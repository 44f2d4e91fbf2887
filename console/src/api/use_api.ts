// Loads and polls API documents for components.
import { useEffect, useState } from "preact/hooks";
import { type ApiError, get, toApiError } from "./client";

const RETRY_MS = 2000;

export interface Resource<T> {
  /** The last document. It stays while a refresh fails, and while the next page or filter of the same path loads. */
  data?: T;
  error?: ApiError;
  loading: boolean;
  reload: () => void;
}

/** Runs `step` one call at a time, until it returns no delay or the returned function is called. Pauses in a hidden tab. */
export function poll(step: (signal: AbortSignal) => Promise<number | undefined>): () => void {
  const controller = new AbortController();
  const { signal } = controller;
  let timer: number | undefined;
  const run = async () => {
    const delay = await step(signal);
    if (delay !== undefined && !signal.aborted) timer = setTimeout(runWhenVisible, delay);
  };
  const runWhenVisible = () => {
    if (document.hidden) document.addEventListener("visibilitychange", runWhenVisible, { once: true, signal });
    else void run();
  };
  void run();
  return () => {
    controller.abort();
    clearTimeout(timer);
  };
}

/** An outage may end; an invalid request stays invalid. */
export function retryDelay(error: ApiError): number | undefined {
  return error.status === 0 || error.status >= 500 ? RETRY_MS : undefined;
}

const changes = new EventTarget();

/** Reloads every document on the page, after the user has changed something. */
export const refreshAll = () => changes.dispatchEvent(new Event("changed"));

/** Counts the calls of refreshAll(). */
export function useRevision(): number {
  const [revision, setRevision] = useState(0);
  useEffect(() => {
    const advance = () => setRevision((count) => count + 1);
    changes.addEventListener("changed", advance);
    return () => changes.removeEventListener("changed", advance);
  }, []);
  return revision;
}

const pathOf = (url: string) => url.split("?")[0];

export function useApi<T>(url: string, refreshMs?: number, enabled = true): Resource<T> {
  const revision = useRevision();
  const [attempt, setAttempt] = useState(0);
  const [state, setState] = useState<{ url: string; attempt: number; data?: T; error?: ApiError }>();
  useEffect(
    () =>
      poll(async (signal) => {
        if (!enabled) return undefined;
        try {
          const data = await get<T>(url, signal);
          if (!signal.aborted) setState({ url, attempt, data });
          return refreshMs;
        } catch (thrown) {
          const error = toApiError(thrown);
          const keepsData = (previous?: string) => previous === url && error.status !== 404 && error.status !== 403;
          if (!signal.aborted) setState((old) => ({ url, attempt, error, data: keepsData(old?.url) ? old?.data : undefined }));
          // Each denied request is a line in the server's audit log.
          return error.status === 403 ? undefined : (retryDelay(error) ?? refreshMs);
        }
      }),
    [url, refreshMs, attempt, enabled, revision],
  );
  return {
    data: enabled && state && pathOf(state.url) === pathOf(url) ? state.data : undefined,
    error: enabled && state?.url === url ? state.error : undefined,
    loading: state?.url !== url || state.attempt !== attempt,
    reload: () => setAttempt((count) => count + 1),
  };
}

// The loading, error, stale and incomplete states that every view of an API document shares.

import type { ComponentChildren } from "preact";
import { useContext } from "preact/hooks";
import { ClusterContext } from "../api/cluster_context";
import type { Resource } from "../api/use_api";
import { href } from "../lib/router";
import { Notice, Sentences } from "./basics";

interface Props<T> {
  resource: Resource<T>;
  /** For a view that explains the gaps itself. */
  hideMissing?: boolean;
  children: (data: T) => ComponentChildren;
}

function errorTitle(status: number, hasData: boolean): string {
  if (hasData) return "Refresh failed; showing the last known state";
  if (status === 403) return "Access denied";
  if (status === 404) return "Not found";
  return status === 400 ? "Invalid request" : "Failed to load";
}

export function Loaded<T extends object>({ resource: { data, error, loading, reload }, hideMissing, children }: Props<T>) {
  const cluster = useContext(ClusterContext);
  const noCoordinator = cluster?.health.status === "red" && cluster.coordinator === null;
  const missing = data && !hideMissing && "missing" in data ? (data.missing as string[]) : [];
  return (
    <div class="stack" aria-busy={loading}>
      {error && (
        <Notice tone="bad" title={errorTitle(error.status, data !== undefined)}>
          {noCoordinator && error.status >= 503 && (
            <p class="text">
              No coordinator is reachable, and this view needs one. The <a href={href([])}>overview</a> has causes and remedies.
            </p>
          )}
          <p class="text">{error.message}</p>
          {error.status !== 400 && (
            <button type="button" onClick={reload}>
              Retry
            </button>
          )}
        </Notice>
      )}
      {missing.length > 0 && (
        <Notice tone="warn" title="Some data is missing">
          <Sentences items={missing} />
        </Notice>
      )}
      {data ? <div class={error ? "stack stale" : "stack"}>{children(data)}</div> : !error && <p class="loading">Loading…</p>}
    </div>
  );
}

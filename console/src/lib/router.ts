// The hash URL holds all state that a link should reproduce: page, filters, paging, lookup keys and SQL text.
import { useLayoutEffect, useState } from "preact/hooks";
import type { TablePath } from "../api/types";
import { formatUrl, parseHash, type Query, type Route } from "./url";

export const PAGE_SIZE = 100;

export function href(path: string[], query?: Query): string {
  return `#${formatUrl(path, query)}`;
}

export function tableHref({ database, table }: TablePath, tab?: string, query?: Query): string {
  return href(["tables", database, table, ...(tab ? [tab] : [])], query);
}

/** Changes parameters of the current page. `replace` adds no entry to the browser's history. */
export function setQuery(query: Query, replace = false): void {
  const route = parseHash(location.hash);
  const target = `#${formatUrl(route.path, query, route.query)}`;
  if (replace) location.replace(target);
  else location.hash = target;
}

/** The `offset` and `limit` of the API for the URL's `page`. */
export function paging(query: URLSearchParams, size = PAGE_SIZE): { offset: number; limit: number } {
  const page = query.get("page") ?? "";
  return { offset: /^[1-9]\d{0,5}$/.test(page) ? (Number(page) - 1) * size : 0, limit: size };
}

export function useRoute(): Route {
  const [route, setRoute] = useState(() => parseHash(location.hash));
  useLayoutEffect(() => {
    const update = () => setRoute(parseHash(location.hash));
    addEventListener("hashchange", update);
    return () => removeEventListener("hashchange", update);
  }, []);
  return route;
}

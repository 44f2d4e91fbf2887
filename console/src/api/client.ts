// Requests to the HTTP API. URLs are relative, so the console also works under a path prefix of a reverse proxy.
import { formatUrl, type Query } from "../lib/url";
import type { SqlResult, TablePath } from "./types";

const GET_TIMEOUT_MS = 30_000;

export class ApiError extends Error {
  /** `status` is 0 if there was no response. */
  constructor(
    message: string,
    readonly status = 0,
  ) {
    super(message);
  }
}

export function toApiError(error: unknown): ApiError {
  return error instanceof ApiError ? error : new ApiError(String(error));
}

export function apiUrl(path: string[], query?: Query): string {
  return `api/v1${formatUrl(path, query)}`;
}

export function tableUrl({ database, table }: TablePath, resource?: string, query?: Query): string {
  return apiUrl(["tables", database, table, ...(resource ? [resource] : [])], query);
}

/** Fires "rejected" when a response has status 401. Polling on would only use up the user's login attempts. */
export const login = new EventTarget();

async function request<T>(url: string, init: RequestInit): Promise<T> {
  // fetch() refuses a URL that inherits a user name and password from the page's address.
  const response = await fetch(new URL(url, location.origin + location.pathname), { cache: "no-store", ...init }).catch(() => {
    throw new ApiError(`No response from ${location.host}. Check that the server is running, or open another server's console.`);
  });
  if (response.status === 401) login.dispatchEvent(new Event("rejected"));
  const body = await response.json().catch(() => undefined);
  if (response.ok && body) return body;
  const fallback = `Expected a JSON response from ${location.host}, but got HTTP ${response.status} without one.`;
  throw new ApiError(body?.error?.message ?? fallback, response.status);
}

export async function get<T>(url: string, signal: AbortSignal): Promise<T> {
  const controller = new AbortController();
  const abort = () => controller.abort();
  const timer = setTimeout(abort, GET_TIMEOUT_MS);
  signal.addEventListener("abort", abort);
  try {
    return await request<T>(url, { signal: controller.signal });
  } finally {
    clearTimeout(timer);
    signal.removeEventListener("abort", abort);
  }
}

/** Aborting closes the connection, which cancels the query on the server. */
export function runSql(sql: string, signal: AbortSignal): Promise<SqlResult> {
  const headers = { "Content-Type": "application/json" };
  return request(apiUrl(["sql"]), { method: "POST", headers, body: JSON.stringify({ sql }), signal });
}

// Requests to the HTTP API. URLs are relative, so the console also works under a path prefix of a reverse proxy.
import { formatUrl, type Query } from "../lib/url";
import type { SqlResult, TablePath } from "./types";

const GET_TIMEOUT_MS = 30_000;
const CHANGE_TIMEOUT_MS = 120_000;

export class ApiError extends Error {
  /** `status` is 0 if there was no response. */
  constructor(
    message: string,
    readonly status = 0,
  ) {
    super(message);
  }
}

/** Any other error is the console's own refusal to send a request. */
export function toApiError(error: unknown): ApiError {
  return error instanceof ApiError ? error : new ApiError(error instanceof Error ? error.message : String(error), 400);
}

export function apiUrl(path: string[], query?: Query): string {
  return `api/v1${formatUrl(path, query)}`;
}

export function tableUrl({ database, table }: TablePath, resource?: string, query?: Query): string {
  return apiUrl(["tables", database, table, ...(resource ? [resource] : [])], query);
}

/** Fires "rejected" when a response has status 401. Polling on would only use up the user's login attempts. */
export const login = new EventTarget();

/** fetch() refuses a URL that inherits a user name and password from the page's address. */
export const absoluteUrl = (url: string) => new URL(url, location.origin + location.pathname);

export const noResponse = () =>
  new ApiError(`No response from ${location.host}. Check that the server is running, or open another server's console.`);

export function bodyOrError<T>(status: number, body?: T & { error?: { message: string } }): T {
  if (status === 401) login.dispatchEvent(new Event("rejected"));
  const ok = status >= 200 && status < 300;
  if (ok && body) return body;
  const fallback = `Expected a JSON response from ${location.host}, but got HTTP ${status} without one.`;
  throw new ApiError(body?.error?.message ?? fallback, ok ? 0 : status);
}

async function request<T>(url: string, init: RequestInit): Promise<T> {
  const response = await fetch(absoluteUrl(url), { cache: "no-store", ...init }).catch(() => {
    throw noResponse();
  });
  return bodyOrError(response.status, await response.json().catch(() => undefined));
}

export function send<T>(
  method: "POST" | "PATCH" | "DELETE",
  url: string,
  body?: object,
  signal = AbortSignal.timeout(CHANGE_TIMEOUT_MS),
): Promise<T> {
  return request(url, { method, headers: { "Content-Type": "application/json" }, body: body && JSON.stringify(body), signal });
}

export async function get<T>(url: string, signal?: AbortSignal): Promise<T> {
  const controller = new AbortController();
  const abort = () => controller.abort();
  const timer = setTimeout(abort, GET_TIMEOUT_MS);
  signal?.addEventListener("abort", abort);
  try {
    return await request<T>(url, { signal: controller.signal });
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener("abort", abort);
  }
}

/** Aborting closes the connection, which cancels the query on the server. */
export function runSql(sql: string, signal: AbortSignal): Promise<SqlResult> {
  return send("POST", apiUrl(["sql"]), { sql }, signal);
}

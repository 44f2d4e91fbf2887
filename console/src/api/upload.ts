// Sends files and rows. Unlike fetch(), XMLHttpRequest reports the progress of an upload.
import { useRef } from "preact/hooks";
import { ApiError, absoluteUrl, bodyOrError, noResponse } from "./client";

export interface UploadOptions {
  idempotencyKey?: string;
  /** If-Match or If-None-Match, which rule out an idempotency key. */
  condition?: [header: string, value: string];
  signal?: AbortSignal;
  onProgress?: (bytes: number) => void;
}

/** A string is JSON. The server detects the format of a file. */
export async function upload<T>(url: string, body: Blob | string, options: UploadOptions = {}): Promise<T> {
  const { idempotencyKey, condition, signal, onProgress } = options;
  if (typeof body !== "string") await checkReadable(body);
  const request = new XMLHttpRequest();
  request.open("POST", absoluteUrl(url));
  request.responseType = "json";
  request.setRequestHeader("Content-Type", typeof body === "string" ? "application/json" : "application/octet-stream");
  if (idempotencyKey) request.setRequestHeader("Idempotency-Key", idempotencyKey);
  if (condition) request.setRequestHeader(...condition);
  request.upload.onprogress = ({ loaded }) => onProgress?.(loaded);
  signal?.addEventListener("abort", () => request.abort());
  if (!signal?.aborted) {
    await new Promise((resolve) => {
      request.onloadend = resolve;
      request.send(body);
    });
  }
  if (request.status !== 0) return bodyOrError(request.status, request.response);
  if (signal?.aborted) throw new ApiError("The upload was stopped.");
  // A browser can miss a refusal that arrives while it is still sending.
  const hint = typeof body === "string" ? "" : " The file may also exceed strom.http.writes.max-body-size.";
  throw new ApiError(noResponse().message + hint);
}

/** A browser refuses a file that has changed since it was chosen, which would otherwise look like a network error. */
async function checkReadable(file: Blob): Promise<void> {
  await file
    .slice(0, 1)
    .arrayBuffer()
    .catch(() => {
      throw new ApiError("Failed to read the file. If it has changed or moved, choose it again.", 400);
    });
}

const newKey = () => `console-${crypto.getRandomValues(new Uint32Array(4)).join("-")}`;

/** The keys of unconfirmed loads outlive their dialogs, so that loading a file again only completes it. */
const unconfirmedLoads = new Map<string, string>();

export async function loadOnce<T>(url: string, file: File, options: UploadOptions): Promise<T> {
  const request = JSON.stringify([url.replace(/([?&]filename=)[^&]*/, "$1"), file.size]);
  const idempotencyKey = unconfirmedLoads.get(request) ?? newKey();
  unconfirmedLoads.set(request, idempotencyKey);
  const result = await upload<T>(url, file, { ...options, idempotencyKey });
  unconfirmedLoads.delete(request);
  return result;
}

/** Returns the same key for the same request, so that a retry from one dialog writes nothing twice. */
export function useIdempotencyKey(): (url: string, body: string) => string {
  const keys = useRef(new Map<string, string>()).current;
  return (url, body) => {
    const request = JSON.stringify([url, body]);
    const key = keys.get(request) ?? newKey();
    keys.set(request, key);
    return key;
  };
}

// The state of a load: the file, its options, what the server says about them, and the progress of uploads.
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { toApiError } from "../api/client";
import { loadOnce, upload } from "../api/upload";
import { Meter } from "../ui/basics";
import type { FileOptions } from "./file_fields";

const TYPING_PAUSE_MS = 300;

/** Uploads the file. `step` names the request beside the progress bar. */
export type SendFile = <T>(step: "Reading" | "Checking" | "Loading", url: string) => Promise<T>;

/** Calls `inspect` whenever the file or an option changes. */
export function useFile<T>(inspect: (sendFile: SendFile, query: FileOptions) => Promise<T>) {
  const [file, setFile] = useState<File>();
  const [options, setOptions] = useState<FileOptions>({});
  const [inspected, setInspected] = useState<{ file: File; options: FileOptions; result?: T; error?: string }>();
  const [progress, setProgress] = useState<{ step: string; sent: number }>();
  const controller = useRef<AbortController>();
  const query = { ...options, filename: file?.name ?? "" };

  const sender =
    (signal: AbortSignal): SendFile =>
    async (step, url) => {
      if (!file) throw new Error("Choose a file.");
      const onProgress = (sent: number) => setProgress({ step, sent });
      onProgress(0);
      try {
        return await (step === "Loading" ? loadOnce : upload)(url, file, { signal, onProgress });
      } finally {
        setProgress(undefined);
      }
    };
  useLayoutEffect(() => {
    if (!file) return undefined;
    const inspection = new AbortController();
    const run = async () => {
      const outcome = await inspect(sender(inspection.signal), query).then(
        (result) => ({ result }),
        (error) => ({ error: toApiError(error).message }),
      );
      if (!inspection.signal.aborted) setInspected({ file, options, ...outcome });
    };
    const timer = setTimeout(run, inspected?.file === file ? TYPING_PAUSE_MS : 0);
    return () => {
      clearTimeout(timer);
      inspection.abort();
    };
  }, [file, options]);

  const shown = inspected?.file === file ? inspected : undefined;
  return {
    file,
    setFile,
    options,
    setOptions,
    query,
    result: shown?.result,
    error: shown?.error,
    /** The result is that of the current file and options. */
    ready: shown?.options === options && shown.result !== undefined,
    status: progress && (
      <>
        <Meter value={progress.sent} max={file?.size ?? 0} />
        {`${progress.step}…`}
      </>
    ),
    /** Starts a series of uploads that `stop` aborts. */
    start: () => {
      controller.current = new AbortController();
      return sender(controller.current.signal);
    },
    /** The server completes a load whose file has arrived, so that cannot be stopped. */
    stop: progress?.step === "Loading" && progress.sent === file?.size ? undefined : () => controller.current?.abort(),
  };
}

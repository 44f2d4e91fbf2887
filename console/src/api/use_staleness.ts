// Notices that a polled document is no longer refreshed. A hung server fails no request until the timeout.
import { useEffect, useState } from "preact/hooks";

const STALE_AFTER_MS = 5000;
const TICK_MS = 1000;

/** The age of `data` in milliseconds once it is stale. A hidden tab does not poll, so the wait restarts when it is shown. */
export function useStaleness(data: object | undefined): number | undefined {
  const [stale, setStale] = useState<{ data: object; ageMs: number }>();
  useEffect(() => {
    if (!data) return;
    const received = Date.now();
    let timer: number | undefined;
    const tick = () => {
      setStale({ data, ageMs: Date.now() - received });
      timer = setTimeout(tick, TICK_MS);
    };
    const restart = () => {
      clearTimeout(timer);
      if (!document.hidden) timer = setTimeout(tick, STALE_AFTER_MS);
    };
    restart();
    document.addEventListener("visibilitychange", restart);
    return () => {
      clearTimeout(timer);
      document.removeEventListener("visibilitychange", restart);
    };
  }, [data]);
  return stale?.data === data ? stale?.ageMs : undefined;
}

// The history behind the charts. The server keeps none, so it starts when the console opens.
import { useEffect, useState } from "preact/hooks";
import { ratesBetween, type Sample } from "../lib/traffic";
import { apiUrl, get } from "./client";
import type { Traffic } from "./types";
import { poll } from "./use_api";

const FIRST_INTERVAL_MS = 500;
const INTERVAL_MS = 2000;
const HISTORY_MS = 10 * 60_000;

export function useTraffic(enabled: boolean): Sample[] {
  const [samples, setSamples] = useState<Sample[]>([]);
  useEffect(() => {
    if (!enabled) return undefined;
    let previous: Traffic | undefined;
    return poll(async (signal) => {
      const current = await get<Traffic>(apiUrl(["traffic"]), signal).catch(() => undefined);
      const sample = { time: Date.now(), rates: previous && current && ratesBetween(previous, current) };
      const isFirst = !previous && current;
      if (!isFirst)
        setSamples((old) => [...old.filter(({ time }) => time > sample.time - HISTORY_MS && time < sample.time), sample]);
      previous = current;
      return isFirst ? FIRST_INTERVAL_MS : INTERVAL_MS;
    });
  }, [enabled]);
  return samples;
}

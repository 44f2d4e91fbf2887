// Sums the servers' cost counters, and derives their rates.
import type { Costs, RackPair, ServerCosts } from "../api/cost_types";

export interface Usage<T> {
  subject: T;
  total: number;
  /** Unknown until a server has reported twice. */
  perSecond?: number;
}

/** Returns one entry per subject, in the order of the subjects. A server that restarted in between adds nothing to the rates. */
export function usage<T>(
  before: Costs,
  now: Costs,
  counters: (server: ServerCosts) => [subject: T, value: number][],
): Usage<T>[] {
  const sums = new Map<string, Usage<T>>();
  for (const server of now.servers) {
    const old = before.servers.find(({ id }) => id === server.id) ?? server;
    const seconds = (server.uptime_ms - old.uptime_ms) / 1000;
    const oldValues = new Map(counters(old).map(([subject, value]) => [JSON.stringify(subject), value]));
    for (const [subject, value] of counters(server)) {
      const key = JSON.stringify(subject);
      const sum: Usage<T> = sums.get(key) ?? { subject, total: 0 };
      const added = value - (oldValues.get(key) ?? 0);
      sum.total += value;
      if (seconds > 0 && added >= 0) sum.perSecond = (sum.perSecond ?? 0) + added / seconds;
      sums.set(key, sum);
    }
  }
  return [...sums].sort(([a], [b]) => a.localeCompare(b)).map(([, sum]) => sum);
}

export function pathOf({ from_rack, to_rack }: RackPair): "Unknown" | "Same rack" | "Cross-rack" {
  if (from_rack === "unknown" || to_rack === "unknown") return "Unknown";
  return from_rack === to_rack ? "Same rack" : "Cross-rack";
}

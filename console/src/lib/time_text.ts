// Times that a user types, or that a cell holds.
const UNIT_MS: Record<string, number> = { s: 1000, m: 60_000, min: 60_000, h: 3_600_000, d: 86_400_000 };
const ABSOLUTE = /^(\d{4}-\d\d-\d\d)(?:[ T](\d\d:\d\d(?::\d\d(?:\.\d+)?)?) ?(?:Z|([-+]\d\d):?(\d\d)?)?)?$/;

/** Returns epoch milliseconds. A time without a zone is in UTC. */
export function parseTimestamp(text: string): number | undefined {
  const [, day, time = "00:00", hours = "+00", minutes = "00"] = text.match(ABSOLUTE) ?? [];
  const ms = Date.parse(`${day}T${time}${hours}:${minutes}`);
  // Date.parse() turns 30 February into a day in March.
  return day && !Number.isNaN(ms) && new Date(day).toISOString().startsWith(day) ? ms : undefined;
}

/** Also accepts a time before `now`, such as `-15min`, and epoch milliseconds. */
export function parseTime(text: string, now: number): number | undefined {
  const [, amount, unit = ""] = text.match(/^-(\d{1,9}) ?(s|m|min|h|d)$/) ?? [];
  if (amount) return now - Number(amount) * (UNIT_MS[unit] ?? 0);
  return /^\d{13}$/.test(text) ? Number(text) : parseTimestamp(text);
}

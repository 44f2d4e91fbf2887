// What the cluster's health says about one table.
import type { TableSummary } from "../api/types";

/** The API has health issues only as text; add_lake_issues in src/server/status/health.cc writes these. */
export function lakeWarning(
  { database, table, lake_format }: Pick<TableSummary, "database" | "table" | "lake_format">,
  reasons: string[],
): string | undefined {
  if (!lake_format) return undefined;
  const reports = (prefix: string) => reasons.some((reason) => reason.startsWith(prefix));
  if (reports(`lake tiering of ${database}.${table} is failing`)) return "Lake tiering failing";
  if (reports("the lake tiering worker is not running")) return "Lake worker down";
  return reasons.some((reason) => /^lake tiering of \d+ more tables/.test(reason)) ? "Lake state unknown" : undefined;
}

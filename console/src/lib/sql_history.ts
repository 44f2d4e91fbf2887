// The statements that each user has run, newest first. They are stored only in this browser.
export const MAX_STATEMENTS = 50;
export const MAX_STATEMENT_LENGTH = 20_000;

const storageKey = (user: string | null) => `strom.sql-history.${user ?? ""}`;

export function withStatement(history: string[], sql: string): string[] {
  if (sql.length > MAX_STATEMENT_LENGTH) return history;
  return [sql, ...history.filter((other) => other !== sql)].slice(0, MAX_STATEMENTS);
}

/** Returns undefined if the browser blocks storage, or the stored text is invalid. */
export function loadHistory(user: string | null): string[] | undefined {
  try {
    const stored: unknown = JSON.parse(localStorage.getItem(storageKey(user)) ?? "[]");
    return Array.isArray(stored) ? stored.filter((entry) => typeof entry === "string") : undefined;
  } catch {
    return undefined;
  }
}

export function saveHistory(user: string | null, history: string[]): void {
  try {
    localStorage.setItem(storageKey(user), JSON.stringify(history));
  } catch {
    // The history then lasts until the user leaves the page.
  }
}

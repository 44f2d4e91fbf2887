// The user's earlier statements. A click puts one into the editor, without running it.
import { useLayoutEffect, useState } from "preact/hooks";
import type { Session } from "../../api/types";
import { loadHistory, saveHistory, withStatement } from "../../lib/sql_history";
import { Card } from "../../ui/basics";

export function useHistory(session?: Session) {
  const user = session?.user;
  const [statements, setStatements] = useState<string[]>([]);
  useLayoutEffect(() => setStatements((user !== undefined && loadHistory(user)) || []), [user]);
  const update = (change: (old: string[]) => string[]) => {
    if (user === undefined) return;
    // Another tab may have added statements.
    const changed = change(loadHistory(user) ?? statements);
    saveHistory(user, changed);
    setStatements(changed);
  };
  return { statements, add: (sql: string) => update((old) => withStatement(old, sql)), clear: () => update(() => []) };
}

export function History({ history, onPick }: { history: ReturnType<typeof useHistory>; onPick: (sql: string) => void }) {
  const { statements, clear } = history;
  return (
    <Card
      title="History"
      aside={
        statements.length > 0 && (
          <button type="button" class="quiet" onClick={clear}>
            Clear
          </button>
        )
      }
    >
      <div class="picker history">
        {statements.map((sql) => (
          <button key={sql} type="button" class="quiet" title={sql} onClick={() => onPick(sql)}>
            <span class="mono">{sql}</span>
          </button>
        ))}
        {statements.length === 0 && <p class="muted">This browser keeps the queries that you run.</p>}
      </div>
    </Card>
  );
}

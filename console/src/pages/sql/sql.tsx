// SQL over the lake and the stream. A link fills the editor, but never runs its query.
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { runSql, toApiError } from "../../api/client";
import type { Session, SqlResult } from "../../api/types";
import { duration, latency, plural } from "../../lib/format";
import { PAGE_SIZE, setQuery } from "../../lib/router";
import type { Theme } from "../../lib/theme";
import { Badge, Card, Empty, Notice, PageHeader, Sentences } from "../../ui/basics";
import { Pager } from "../../ui/grid";
import { Icon } from "../../ui/icon";
import { CsvButton, ResultGrid } from "../../ui/result_grid";
import { SqlEditor } from "../../ui/sql_editor";
import { Catalog, type Insert } from "./catalog";
import { History, useHistory } from "./history";
import { ResultChart } from "./result_chart";

type Run =
  { state: "idle" | "running" | "cancelled" } | { state: "failed"; message: string } | { state: "finished"; result: SqlResult };

/** Aborting a write would leave it half done, so with `mayWrite` only Cancel does that without asking. */
function useQueryRun(mayWrite: boolean) {
  const [run, setRun] = useState<Run>({ state: "idle" });
  const controller = useRef<AbortController>();
  const keepsRunning = useRef(mayWrite);
  keepsRunning.current = mayWrite;
  useLayoutEffect(
    () => () => {
      if (!keepsRunning.current) controller.current?.abort();
    },
    [],
  );
  const start = async (sql: string) => {
    controller.current = new AbortController();
    const { signal } = controller.current;
    const confirmUnload = (event: Event) => {
      if (keepsRunning.current) event.preventDefault();
    };
    addEventListener("beforeunload", confirmUnload);
    setRun({ state: "running" });
    try {
      setRun({ state: "finished", result: await runSql(sql, signal) });
    } catch (error) {
      setRun(signal.aborted ? { state: "cancelled" } : { state: "failed", message: toApiError(error).message });
    } finally {
      removeEventListener("beforeunload", confirmUnload);
    }
  };
  return { run, start, cancel: () => controller.current?.abort() };
}

interface View {
  theme: Theme;
  charted: boolean;
  setCharted: (charted: boolean) => void;
}

function Result({ result, view: { theme, charted, setCharted } }: { result: SqlResult; view: View }) {
  const { columns, rows, truncated, elapsed_ms } = result;
  const [offset, setOffset] = useState(0);
  const aside = (
    <div class="row">
      {truncated && <Badge tone="warn">Truncated at the server's limit</Badge>}
      <span class="muted" role="status">{`${plural(rows.length, "row")} in ${latency(elapsed_ms)}`}</span>
      <div class="switch">
        <button type="button" aria-pressed={!charted} onClick={() => setCharted(false)}>
          Table
        </button>
        <button type="button" aria-pressed={charted} onClick={() => setCharted(true)}>
          Chart
        </button>
      </div>
      <CsvButton name="query" columns={columns} rows={rows} />
    </div>
  );
  if (charted && rows.length > 0) {
    return (
      <Card title="Result" aside={aside}>
        <ResultChart result={result} theme={theme} />
      </Card>
    );
  }
  return (
    <Card title="Result" aside={aside}>
      <ResultGrid label="Result" columns={columns} rows={rows.slice(offset, offset + PAGE_SIZE)} values={(row) => row} />
      {rows.length === 0 && <Empty title="The query returned no rows" />}
      <Pager page={{ total: rows.length, offset, limit: PAGE_SIZE }} onPage={(page) => setOffset((page - 1) * PAGE_SIZE)} />
    </Card>
  );
}

function Finished({ result, view }: { result: SqlResult; view: View }) {
  const time = latency(result.elapsed_ms);
  if (result.changed_rows !== null) {
    return <Notice tone="good" title={`${plural(result.changed_rows, "row")} changed in ${time}`} />;
  }
  if (result.columns.length === 0) return <Notice tone="good" title={`Statement finished in ${time}`} />;
  return <Result result={result} view={view} />;
}

function Outcome({ run, write, view }: { run: Run; write: boolean; view: View }) {
  if (run.state === "finished") {
    return (
      <>
        {run.result.warnings.length > 0 && (
          <Notice tone="warn" title={plural(run.result.warnings.length, "warning")}>
            <Sentences items={run.result.warnings} />
          </Notice>
        )}
        <Finished result={run.result} view={view} />
      </>
    );
  }
  if (run.state === "running") return <p class="loading">Running…</p>;
  if (run.state === "cancelled") {
    return (
      <Notice tone="warn" title="Query cancelled">
        {write && <p>Rows that it has already written stay written.</p>}
      </Notice>
    );
  }
  if (run.state === "failed") {
    return (
      <Notice tone="bad" title="Query failed">
        <pre class="text">{run.message}</pre>
      </Notice>
    );
  }
  return (
    <Card>
      <Empty title="No result yet">Write a query, or choose a table to start from.</Empty>
    </Card>
  );
}

export function SqlPage({ query, session, theme }: { query: URLSearchParams; session?: Session; theme: Theme }) {
  const limits = session?.sql;
  const history = useHistory(session);
  const [charted, setCharted] = useState(false);
  const linked = query.get("q") ?? "";
  const [text, setText] = useState(linked);
  const input = useRef<HTMLTextAreaElement>(null);
  const { run, start, cancel } = useQueryRun(limits?.write !== false);
  useLayoutEffect(() => setText(linked), [linked]);

  const write = limits?.write === true;
  const running = run.state === "running";
  const canRun = !running && text.trim() !== "" && limits?.enabled !== false;
  const submit = () => {
    if (!canRun) return;
    setQuery({ q: text });
    history.add(text.trim());
    void start(text);
  };
  const insert: Insert = (name, wholeQuery) => {
    const area = input.current;
    if (!area) return;
    if (text.trim() === "") area.value = wholeQuery;
    else area.setRangeText(name, area.selectionStart, area.selectionEnd, "end");
    setText(area.value);
    area.focus();
  };
  return (
    <>
      <PageHeader
        title="SQL"
        subtitle={`${write ? "Queries and writes" : "Read-only queries"} in DuckDB's dialect. A table includes both its lake and its stream.`}
      />
      {limits?.enabled === false && (
        <Notice tone="warn" title="SQL is disabled on this server">
          <p>It needs strom.http.sql.enabled=true and the strom-lake executable.</p>
        </Notice>
      )}
      <div class="sql">
        <div class="stack">
          <Card>
            <SqlEditor text={text} input={input} onChange={setText} onRun={submit} />
            <footer class="row">
              <button type="button" class="primary" aria-disabled={!canRun} aria-keyshortcuts="Control+Enter" onClick={submit}>
                <Icon name="play" />
                Run
              </button>
              <button type="button" aria-disabled={!running} onClick={cancel}>
                Cancel
              </button>
              <span class="muted">Ctrl+Enter runs the query</span>
              {limits && (
                <span class="muted end">{`Limits: ${plural(limits.max_rows, "row")}, ${duration(limits.timeout_ms)}`}</span>
              )}
            </footer>
          </Card>
          <Outcome run={run} write={write} view={{ theme, charted, setCharted }} />
        </div>
        <div class="stack">
          <Catalog query={query} sql={text} onInsert={insert} />
          <History history={history} onPick={setText} />
        </div>
      </div>
    </>
  );
}

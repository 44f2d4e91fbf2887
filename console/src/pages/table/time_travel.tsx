// A table's rows as they were at an earlier time. The URL's `at` is that time.
import { useEffect, useLayoutEffect, useState } from "preact/hooks";
import { type ApiError, runSql, toApiError } from "../../api/client";
import type { SqlResult } from "../../api/types";
import { plural, timestamp } from "../../lib/format";
import { href, setQuery } from "../../lib/router";
import { pastQuery } from "../../lib/sql_text";
import { parseTime, parseTimestamp } from "../../lib/time_text";
import { Card, Empty, Notice, Sentences } from "../../ui/basics";
import { VERBATIM } from "../../ui/form";
import { Loaded } from "../../ui/loaded";
import { CsvButton, ResultGrid } from "../../ui/result_grid";
import { LimitFilter, rowLimit } from "./filters";
import type { TabProps } from "./tab";

const EXPECTED = "Enter a time in UTC, such as 2030-03-17 13:45, or a relative one, such as -15min.";

function PastRows({ name, sql, time }: { name: string; sql: string; time: string }) {
  const [attempt, setAttempt] = useState(0);
  const [state, setState] = useState<{ data?: SqlResult; error?: ApiError }>({});
  useEffect(() => {
    const controller = new AbortController();
    runSql(sql, controller.signal).then(
      (data) => setState({ data }),
      (thrown) => controller.signal.aborted || setState({ error: toApiError(thrown) }),
    );
    return () => controller.abort();
  }, [sql, attempt]);
  return (
    <Loaded resource={{ ...state, loading: !state.data && !state.error, reload: () => setAttempt(attempt + 1) }}>
      {({ columns, rows, warnings }) => (
        <>
          {warnings.length > 0 && (
            <Notice tone="warn" title={plural(warnings.length, "warning")}>
              <Sentences items={warnings} />
            </Notice>
          )}
          <Card title={`Rows at ${time}`} aside={rows.length > 0 && <CsvButton name={name} columns={columns} rows={rows} />}>
            {rows.length === 0 ? (
              <Empty title="The table had no rows" />
            ) : (
              <ResultGrid label="Past rows" columns={columns} rows={rows} values={(row) => row} />
            )}
          </Card>
        </>
      )}
    </Loaded>
  );
}

export function TimeTravelTab({ table, query }: TabProps) {
  const at = query.get("at") ?? "";
  const [text, setText] = useState(at);
  useLayoutEffect(() => setText(at), [at]);
  const typed = parseTime(text.trim(), Date.now());
  // A relative time becomes an absolute one, so that a link keeps showing the same rows.
  const submit = (event: Event) => {
    event.preventDefault();
    const ms = parseTime(text.trim(), Date.now());
    if (ms !== undefined) setQuery({ at: timestamp(Math.max(ms, 0), true) });
  };
  const shown = parseTimestamp(at);
  const sql = shown === undefined ? undefined : pastQuery(table, shown, rowLimit(query));
  return (
    <>
      <form class="row toolbar seek" onSubmit={submit}>
        <label class="field">
          <span>As of</span>
          <input
            {...VERBATIM}
            ref={(input) => input?.setCustomValidity(typed === undefined ? EXPECTED : "")}
            class="mono time"
            placeholder="-15min"
            value={text}
            onInput={(event) => setText(event.currentTarget.value)}
          />
        </label>
        <button type="submit" class="primary">
          Show rows
        </button>
        <LimitFilter query={query} />
        {sql && <a href={href(["sql"], { q: sql })}>Filter or compare in SQL</a>}
      </form>
      {sql ? (
        <PastRows key={sql} name={table.table} sql={sql} time={at} />
      ) : (
        <Card>
          <Empty title="Enter a time">{EXPECTED}</Empty>
        </Card>
      )}
    </>
  );
}

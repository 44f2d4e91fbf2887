// Where to start in a log, and the buttons that page through it. The URL's `page` is a direction and a cursor.
import { useLayoutEffect, useState } from "preact/hooks";
import type { Rows } from "../../api/types";
import type { Log, LogView } from "../../api/use_log";
import { plural, timestamp } from "../../lib/format";
import { setQuery } from "../../lib/router";
import { parseTime } from "../../lib/time_text";
import { Select, VERBATIM } from "../../ui/form";
import { rowLimit } from "./filters";

const STARTS: [string, string][] = [
  ["", "Newest"],
  ["oldest", "Oldest"],
  ["offset", "Offset"],
  ["time", "Time"],
];

function startOf(query: URLSearchParams) {
  const [from, at] = [query.get("from"), query.get("at") || "0"];
  if (from === "offset") return { from_offset: at };
  if (from !== "time") return { from };
  // The server explains a time that is invalid.
  const ms = at.startsWith("-") ? undefined : parseTime(at, 0);
  return { from_time: ms === undefined ? at : Math.max(ms, 0) };
}

export function logView(query: URLSearchParams, live: boolean): LogView {
  const filter = { where: query.get("where"), key: query.getAll("key") };
  const scope = filter.key.length > 0 ? {} : { partition: query.get("partition"), bucket: query.get("bucket") };
  const view = { filter, limit: rowLimit(query) };
  const [, direction, cursor] = query.get("page")?.match(/^(older|newer)\.(.*)$/) ?? [];
  if (live || !(direction || query.get("from"))) return { ...view, start: scope, backwards: true };
  if (direction === "older") return { ...view, start: { before: cursor }, backwards: true };
  return { ...view, start: direction ? { cursor } : { ...scope, ...startOf(query) }, backwards: false };
}

export function StartControl({ query }: { query: URLSearchParams }) {
  const [from, at] = [query.get("from") ?? "", query.get("at") ?? ""];
  const [text, setText] = useState(at);
  useLayoutEffect(() => setText(at), [at]);
  const seek = (start: string, position?: string) => setQuery({ from: start, at: position, page: null, live: null });
  const choose = (start: string) => seek(start, { offset: "0", time: timestamp(Date.now() - 3_600_000) }[start]);
  // A relative time becomes an absolute one, so that a link keeps showing the same records.
  const position = () => {
    if (from === "offset") return text.replace(/[, ]/g, "").match(/^\d{1,18}$/)?.[0];
    const ms = parseTime(text.trim(), Date.now());
    return ms === undefined ? undefined : timestamp(Math.max(ms, 0), ms % 1000 !== 0);
  };
  const expected =
    from === "offset"
      ? "Enter an offset such as 1500. It applies to each bucket."
      : "Enter a time in UTC, such as 2030-03-17 13:45, or a relative one, such as -15min.";
  const submit = (event: Event) => {
    event.preventDefault();
    seek(from, position());
  };
  return (
    <form class="row seek" onSubmit={submit}>
      <Select inline label="Start at" value={from} choices={STARTS} onChange={choose} />
      {(from === "offset" || from === "time") && (
        <>
          <input
            {...VERBATIM}
            ref={(input) => input?.setCustomValidity(position() ? "" : expected)}
            class={`mono ${from}`}
            aria-label={`Start ${from}`}
            title={expected}
            value={text}
            onInput={(event) => setText(event.currentTarget.value)}
          />
          <button type="submit">Go</button>
        </>
      )}
    </form>
  );
}

export function LogPager({
  log,
  page,
  filtered,
  newestFirst,
}: {
  log: Log;
  page: Rows;
  filtered: boolean;
  newestFirst: boolean;
}) {
  const button = (label: string, cursor: string, left: string) => {
    const enabled = left !== "0" && !log.loading && !log.stopSearch;
    return (
      <button
        key={label}
        type="button"
        aria-disabled={!enabled}
        onClick={() => enabled && setQuery({ page: `${label.toLowerCase()}.${cursor}` })}
      >
        {label}
      </button>
    );
  };
  const buttons = [button("Older", page.before, page.earlier), button("Newer", page.cursor, page.remaining)];
  const extent = [
    filtered && `Searched ${plural(page.scanned, "record")}`,
    page.earlier !== "0" && plural(page.earlier, "older record"),
    page.remaining !== "0" && plural(page.remaining, "newer record"),
  ];
  return (
    <nav class="pager" aria-label="Pages">
      <span class="muted">{extent.filter(Boolean).join(" · ")}</span>
      {log.stopSearch && (
        <button type="button" onClick={log.stopSearch}>
          Stop searching
        </button>
      )}
      {newestFirst ? buttons.toReversed() : buttons}
    </nav>
  );
}

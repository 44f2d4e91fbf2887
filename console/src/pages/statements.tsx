// The SQL statements and PostgreSQL sessions of all servers, and their cancellation.
import { useState } from "preact/hooks";
import type { Warned } from "../api/change_types";
import { apiUrl, send } from "../api/client";
import type { Statement, Statements } from "../api/types";
import { useApi } from "../api/use_api";
import { duration, sentenceCase, UNKNOWN } from "../lib/format";
import { paging, setQuery } from "../lib/router";
import { Action, ActionForm } from "../ui/action";
import { Badge, Card, Empty, PageHeader, type Tone } from "../ui/basics";
import { Check } from "../ui/form";
import { Grid, type GridColumn, Pager } from "../ui/grid";
import { Loaded } from "../ui/loaded";

const TONES: Record<string, Tone> = { active: "info", queued: "warn" };

function CancelForm({ statement: { id, sql, interface: port }, onClose }: { statement: Statement; onClose: () => void }) {
  const [ends, setEnds] = useState(false);
  const run = async () => {
    const { warnings } = await send<Warned>("POST", apiUrl(["statements", "cancel"]), { id, end_session: ends });
    if (warnings.length > 0) return { title: `Session ${id} is idle`, warnings };
    return { title: `${ends ? "Ended session" : "Cancelled statement"} ${id}` };
  };
  return (
    <ActionForm title={`Cancel statement ${id}`} verb={ends ? "End session" : "Stop statement"} run={run} onClose={onClose}>
      <p class="mono text">{sql}</p>
      <p>Its client gets an error. Rows that it has already written stay.</p>
      {port === "postgres" && <Check label="Also close the connection" checked={ends} onChange={setEnds} />}
    </ActionForm>
  );
}

const COLUMNS: GridColumn<Statement>[] = [
  { title: "User", class: "cell", cell: ({ user }) => user ?? UNKNOWN },
  { title: "State", cell: ({ state }) => <Badge tone={TONES[state]}>{sentenceCase(state)}</Badge> },
  { title: "Age", hint: "Since the statement began, or the session became idle", cell: ({ age_ms }) => duration(age_ms) },
  { title: "Server", class: "mono", cell: ({ server }) => server },
  {
    title: "Client",
    class: "mono",
    cell: ({ client, application, interface: port }) => (
      <>
        {client ?? UNKNOWN}
        <small>{port === "http" ? "HTTP" : (application ?? "PostgreSQL")}</small>
      </>
    ),
  },
  { title: "SQL", hint: "Its first 1,024 bytes", class: "wide", cell: ({ sql }) => <p class="mono text">{sql ?? UNKNOWN}</p> },
  {
    title: "",
    class: "controls",
    cell: (statement) => (
      <Action label={`Cancel statement ${statement.id}`} icon="close" look="quiet" obstacle={false}>
        {(close) => <CancelForm statement={statement} onClose={close} />}
      </Action>
    ),
  },
];

export function StatementsPage({ query }: { query: URLSearchParams }) {
  const all = query.get("all") === "true";
  const statements = useApi<Statements>(apiUrl(["statements"], { ...paging(query), all: String(all) }), 2000);
  return (
    <>
      <PageHeader
        title="Statements"
        subtitle="SQL of the PostgreSQL port and the HTTP API, oldest first. Without ALTER on the cluster, you see only your own."
      >
        <span class="end">
          <Check label="Show idle sessions" checked={all} onChange={(on) => setQuery({ all: on ? "true" : null, page: null })} />
        </span>
      </PageHeader>
      <Loaded resource={statements}>
        {(data) => (
          <Card>
            {data.total === 0 ? (
              <Empty title="No statement is running" />
            ) : (
              <Grid stacks label="Statements" rows={data.statements} rowKey={({ id }) => id} columns={COLUMNS} />
            )}
            <Pager page={data} />
          </Card>
        )}
      </Loaded>
    </>
  );
}

// The frame around all pages: navigation, cluster health, theme and keyboard shortcuts.

import type { ComponentChildren } from "preact";
import { useErrorBoundary, useLayoutEffect, useRef, useState } from "preact/hooks";
import { apiUrl, login } from "./api/client";
import { ClusterContext } from "./api/cluster_context";
import { SessionContext } from "./api/session_context";
import type { Cluster, Session } from "./api/types";
import { type Resource, useApi } from "./api/use_api";
import { useStaleness } from "./api/use_staleness";
import { useTraffic } from "./api/use_traffic";
import { duration } from "./lib/format";
import { href, useRoute } from "./lib/router";
import { type Theme, useTheme } from "./lib/theme";
import { ClientsPage } from "./pages/clients";
import { ConfigPage } from "./pages/config";
import { CostsPage } from "./pages/costs";
import { GroupsPage } from "./pages/groups";
import { IngestPage } from "./pages/ingest";
import { LoginRequiredPage } from "./pages/login_required";
import { HEALTH, OverviewPage } from "./pages/overview";
import { RebalancePage } from "./pages/rebalance";
import { SchemasPage } from "./pages/schemas";
import { SecurityPage } from "./pages/security";
import { SqlPage } from "./pages/sql/sql";
import { StatementsPage } from "./pages/statements";
import { TablePage } from "./pages/table/table";
import { TablesPage } from "./pages/tables";
import { Badge, Card, Empty, Notice, PageHeader } from "./ui/basics";
import { Icon, type IconName } from "./ui/icon";
import { Toast } from "./ui/toast";

const SECTIONS: [path: string, title: string, icon: IconName][] = [
  ["", "Overview", "overview"],
  ["tables", "Tables", "table"],
  ["sql", "SQL", "sql"],
  ["statements", "Statements", "history"],
  ["ingest", "Ingest", "ingest"],
  ["groups", "Groups", "groups"],
  ["schemas", "Schemas", "schemas"],
  ["clients", "Clients", "clients"],
  ["security", "Security", "lock"],
  ["rebalance", "Rebalance", "rebalance"],
  ["costs", "Costs", "costs"],
  ["config", "Configuration", "config"],
];

/** Without DESCRIBE on the cluster. */
const RESTRICTED_SECTIONS = SECTIONS.filter(([path]) =>
  ["tables", "sql", "statements", "groups", "schemas", "security"].includes(path),
);

interface SidebarProps {
  section: string;
  session: Resource<Session>;
  cluster: Resource<Cluster>;
  stale: boolean;
  theme: Theme;
  onTheme: (theme: Theme) => void;
}

function Sidebar({ section, session, cluster: { data, error }, stale, theme, onTheme }: SidebarProps) {
  const restricted = session.data?.describe_cluster === false;
  const reported = stale ? ({ tone: "warn", label: "Stale" } as const) : data && HEALTH[data.health.status];
  const health = (restricted ? session.error : error) ? ({ tone: "bad", label: "Disconnected" } as const) : reported;
  const otherTheme = theme === "dark" ? "light" : "dark";
  // A narrow screen shows the navigation only on request.
  const [unfolded, setUnfolded] = useState(false);
  return (
    <aside class={unfolded ? "sidebar" : "sidebar folded"}>
      <div class="brand">
        <img src="icon.svg" alt="" width="26" height="26" />
        Strom
      </div>
      <button type="button" class="menu" aria-expanded={unfolded} onClick={() => setUnfolded(!unfolded)}>
        <Icon name={unfolded ? "close" : "menu"} />
        Menu
      </button>
      <nav aria-label="Main">
        {(restricted ? RESTRICTED_SECTIONS : SECTIONS).map(([path, title, icon]) => (
          <a
            key={path}
            onClick={() => setUnfolded(false)}
            href={href([path])}
            aria-current={path === section ? "page" : undefined}
          >
            <Icon name={icon} />
            {title}
          </a>
        ))}
      </nav>
      <footer>
        <div role="status" aria-label="Cluster health">
          {health && <Badge tone={health.tone}>{health.label}</Badge>}
        </div>
        {session.data?.user && (
          <p class="user" role="status" aria-label="Logged in as">
            <Icon name="user" />
            <span>{session.data.user}</span>
          </p>
        )}
        {data && <p class="muted">{`Strom ${data.version} · ${data.answered_by}`}</p>}
        <button type="button" onClick={() => onTheme(otherTheme)}>
          <Icon name={otherTheme} />
          {otherTheme === "dark" ? "Dark theme" : "Light theme"}
        </button>
      </footer>
    </aside>
  );
}

function StaleNotice({ ageMs }: { ageMs: number }) {
  return (
    <Notice tone="warn" title="The state shown is stale">
      {/* Screen readers would announce every second. */}
      <p class="text" aria-live="off">
        {`The last update from ${location.host} is ${duration(ageMs)} old. Check that server, or open another server's console.`}
      </p>
    </Notice>
  );
}

function NotFoundPage() {
  return (
    <>
      <PageHeader title="Page not found" />
      <Card>
        <Empty title="No page has this address">
          <a href={href([])}>Go to the overview</a>
        </Empty>
      </Card>
    </>
  );
}

/** Keeps the navigation usable when a page throws. */
function ErrorBoundary({ children }: { children: ComponentChildren }) {
  const [error] = useErrorBoundary((thrown) => console.error(thrown));
  if (!error) return <>{children}</>;
  return (
    <Notice tone="bad" title="Failed to display this page">
      <p class="text">{`${error}. If the server was upgraded, reload the console.`}</p>
    </Notice>
  );
}

function focusSearch(event: KeyboardEvent) {
  const isTyping = event.target instanceof Element && event.target.matches("input, textarea, select");
  const search = document.querySelector<HTMLInputElement>("input[type=search]");
  if (event.key !== "/" || event.ctrlKey || event.metaKey || isTyping || !search) return;
  event.preventDefault();
  search.focus();
}

function Console() {
  const { path, query } = useRoute();
  const [theme, setTheme] = useTheme();
  const session = useApi<Session>(apiUrl(["session"]), 2000);
  const restricted = session.data?.describe_cluster === false;
  const showsCluster = !session.loading && !restricted;
  const cluster = useApi<Cluster>(apiUrl(["cluster"]), 2000, showsCluster);
  const staleMs = useStaleness(restricted ? session.data : cluster.data);
  const stale = staleMs !== undefined;
  const samples = useTraffic(showsCluster);
  const main = useRef<HTMLElement>(null);
  const [named = "", database, table, tab] = path;
  const section = restricted && named === "" ? "tables" : named;
  const sql = session.data?.sql;

  useLayoutEffect(() => {
    addEventListener("keydown", focusSearch);
    return () => removeEventListener("keydown", focusSearch);
  }, []);
  // A new page takes the focus, as it would after a page load. The tabs of a table are one page.
  const pageKey = path.slice(0, 3).join("/");
  const shownKey = useRef(pageKey);
  useLayoutEffect(() => {
    if (shownKey.current === pageKey) return;
    shownKey.current = pageKey;
    main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [pageKey]);

  const page = () => {
    if (section === "tables" && database && table && path.length <= 4) {
      return <TablePage path={{ database, table }} tab={tab} query={query} cluster={cluster.data} sqlEnabled={sql?.enabled} />;
    }
    if (path.length > 1) return <NotFoundPage />;
    if (section === "") return <OverviewPage cluster={cluster} stale={stale} samples={samples} theme={theme} />;
    if (section === "tables") return <TablesPage query={query} restricted={restricted} />;
    if (section === "sql") return <SqlPage query={query} session={session.data} theme={theme} />;
    if (section === "statements") return <StatementsPage query={query} />;
    if (section === "clients") return <ClientsPage query={query} />;
    if (section === "costs") return <CostsPage />;
    if (section === "security") return <SecurityPage query={query} session={session.data} />;
    if (section === "ingest") return <IngestPage query={query} />;
    if (section === "groups") return <GroupsPage query={query} />;
    if (section === "schemas") return <SchemasPage query={query} />;
    if (section === "rebalance") return <RebalancePage query={query} />;
    return section === "config" ? <ConfigPage query={query} cluster={cluster.data} /> : <NotFoundPage />;
  };
  return (
    <div class="app">
      <button type="button" class="skip" onClick={() => main.current?.focus()}>
        Skip to content
      </button>
      <Sidebar section={section} session={session} cluster={cluster} stale={stale} theme={theme} onTheme={setTheme} />
      <main ref={main} class={stale || cluster.error ? "stack outdated" : "stack"} tabIndex={-1}>
        {stale && <StaleNotice ageMs={staleMs} />}
        <ClusterContext.Provider value={cluster.data}>
          <SessionContext.Provider value={session.data}>
            <ErrorBoundary key={pageKey}>{page()}</ErrorBoundary>
          </SessionContext.Provider>
        </ClusterContext.Provider>
      </main>
      <Toast />
    </div>
  );
}

export function App() {
  const [rejected, setRejected] = useState(false);
  useLayoutEffect(() => login.addEventListener("rejected", () => setRejected(true)), []);
  return rejected ? <LoginRequiredPage /> : <Console />;
}

// Users and ACLs.
import { AccessActions, RevokeAction, UserActions } from "../actions/access";
import { apiUrl } from "../api/client";
import type { Acls, Session, Users } from "../api/types";
import { useApi } from "../api/use_api";
import { sentenceCase, timestamp } from "../lib/format";
import { href, paging } from "../lib/router";
import { lacks } from "../ui/action";
import { Badge, Card, Empty, PageHeader } from "../ui/basics";
import { Grid, Pager } from "../ui/grid";
import { Loaded } from "../ui/loaded";

const REFRESH_MS = 10_000;

function UserList({ query }: { query: URLSearchParams }) {
  return (
    <Loaded resource={useApi<Users>(apiUrl(["users"], paging(query)), REFRESH_MS)}>
      {(data) => (
        <Card>
          {data.total === 0 ? (
            <Empty title="No users" command="strom user create alice">
              Users log in to listeners that require SASL.
            </Empty>
          ) : (
            <Grid
              stacks
              label="Users"
              rows={data.users}
              rowKey={({ name }) => name}
              columns={[
                {
                  title: "User",
                  class: "wide",
                  cell: ({ name, super_user }) => (
                    <span class="row">
                      <span class="name">{name}</span>
                      {super_user && <Badge tone="info">Super user</Badge>}
                    </span>
                  ),
                },
                { title: "Source", cell: ({ source }) => <Badge>{sentenceCase(source)}</Badge> },
                { title: "Created", cell: ({ created }) => timestamp(created) },
                { title: "Modified", cell: ({ modified }) => timestamp(modified) },
                { title: "", class: "controls", cell: (user) => <UserActions user={user} /> },
              ]}
            />
          )}
          <Pager page={data} />
        </Card>
      )}
    </Loaded>
  );
}

function NoAcls({ enabled }: { enabled: boolean }) {
  if (!enabled)
    return <Empty title="Access control is off">Every client may do everything until authorizer.enabled is true.</Empty>;
  return (
    <Empty title="No ACLs that you may see" command="strom acl grant --principal alice --operation read --database fluss">
      Only super users need none.
    </Empty>
  );
}

function AclList({ query }: { query: URLSearchParams }) {
  return (
    <Loaded resource={useApi<Acls>(apiUrl(["acls"], paging(query)), REFRESH_MS)}>
      {(data) => (
        <Card>
          {data.total === 0 ? (
            <NoAcls enabled={data.enabled} />
          ) : (
            <Grid
              stacks
              label="ACLs"
              rows={data.acls}
              rowKey={(acl) => JSON.stringify(acl)}
              columns={[
                { title: "Principal", class: "name", cell: ({ principal }) => principal },
                { title: "Operation", cell: ({ operation }) => <Badge tone="info">{operation.toUpperCase()}</Badge> },
                { title: "Resource type", cell: (acl) => sentenceCase(acl.resource_type) },
                { title: "Resource", class: "mono", cell: (acl) => acl.resource_name },
                { title: "Host", cell: ({ host }) => (host === "*" ? "Any" : host) },
                { title: "", class: "controls", cell: (acl) => <RevokeAction acl={acl} /> },
              ]}
            />
          )}
          <Pager page={data} />
        </Card>
      )}
    </Loaded>
  );
}

export function SecurityPage({ query, session }: { query: URLSearchParams; session?: Session }) {
  const mayList = session?.can.list_users !== false;
  const tab = query.get("tab") ?? (mayList ? "users" : "acls");
  const users = mayList ? (
    <UserList query={query} />
  ) : (
    <Card>
      <Empty title="You may not list users">{lacks("DESCRIBE", "the cluster")}</Empty>
    </Card>
  );
  return (
    <>
      <PageHeader title="Security">{session && <AccessActions authorizes={session.authorizer} />}</PageHeader>
      <nav class="tabs" aria-label="Security">
        {["Users", "ACLs"].map((title) => (
          <a
            key={title}
            href={href(["security"], { tab: title.toLowerCase() })}
            aria-current={title.toLowerCase() === tab ? "page" : undefined}
          >
            {title}
          </a>
        ))}
      </nav>
      {session && (tab === "acls" ? <AclList query={query} /> : users)}
    </>
  );
}

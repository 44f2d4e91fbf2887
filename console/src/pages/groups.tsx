// The searchable list of consumer groups, and one group's offsets and members.
import { GroupActions } from "../actions/groups";
import { apiUrl } from "../api/client";
import type { Group, GroupMember, GroupOffset, GroupState, GroupSummary, Groups, TablePath } from "../api/types";
import { useApi } from "../api/use_api";
import { count, plural, timestamp, UNKNOWN } from "../lib/format";
import { href, paging, tableHref } from "../lib/router";
import { Badge, Card, Empty, Notice, PageHeader, Stat, type Tone } from "../ui/basics";
import { SearchFilter } from "../ui/filters";
import { Grid, type GridColumn, Pager } from "../ui/grid";
import { Loaded } from "../ui/loaded";

const STATES: Record<GroupState, [tone: Tone, label: string]> = {
  Empty: ["neutral", "No members"],
  PreparingRebalance: ["info", "Rebalancing"],
  CompletingRebalance: ["info", "Rebalancing"],
  Assigning: ["info", "Rebalancing"],
  Reconciling: ["info", "Rebalancing"],
  Stable: ["good", "Stable"],
};
const LISTED_TABLES = 3;

const isOutOfRange = (group: GroupSummary) => group.tables.some((table) => table.out_of_range);
const tableLink = (path: TablePath) => <a href={tableHref(path)}>{`${path.database}.${path.table}`}</a>;

function StateBadges({ group }: { group: GroupSummary }) {
  const [tone, label] = STATES[group.state];
  return (
    <span class="ids">
      <Badge tone={tone}>{label}</Badge>
      {isOutOfRange(group) && <Badge tone="warn">Out of range</Badge>}
    </span>
  );
}

function TableLinks({ tables }: { tables: TablePath[] }) {
  if (tables.length === 0) return <span>{UNKNOWN}</span>;
  return (
    <span class="ids">
      {tables.slice(0, LISTED_TABLES).map(tableLink)}
      {tables.length > LISTED_TABLES && <span class="muted">{`and ${count(tables.length - LISTED_TABLES)} more`}</span>}
    </span>
  );
}

const GROUP_COLUMNS: GridColumn<GroupSummary>[] = [
  {
    title: "Group",
    class: "wide",
    cell: ({ id }) => (
      <a class="name" href={href(["groups"], { id })}>
        {id || "(empty ID)"}
      </a>
    ),
  },
  { title: "State", cell: (group) => <StateBadges group={group} /> },
  { title: "Tables", cell: ({ tables }) => <TableLinks tables={tables} /> },
  { title: "Members", class: "number", cell: (group) => count(group.member_count) },
  { title: "Lag", hint: "Records after the committed offsets", class: "number", cell: ({ lag }) => count(lag) },
  { title: "Last commit", cell: (group) => timestamp(group.last_commit) },
];

const MEMBER_COLUMNS: GridColumn<GroupMember>[] = [
  { title: "Member", cell: ({ id }) => id },
  { title: "Instance", hint: "The group.instance.id of a static member", cell: (member) => member.instance_id ?? UNKNOWN },
  { title: "Client", cell: (member) => member.client_id },
  { title: "Host", cell: ({ host }) => host },
  {
    title: "Assignment",
    class: "wide",
    cell: ({ assignment }) =>
      assignment.map(({ topic, partitions }) => `${topic}: ${partitions.join(", ")}`).join("; ") || UNKNOWN,
  },
];

function OffsetGrid({ offsets }: { offsets: GroupOffset[] }) {
  return (
    <Grid
      stacks
      label="Committed offsets"
      rows={offsets}
      columns={[
        { title: "Table", cell: tableLink },
        offsets.some(({ partition }) => partition) && { title: "Partition", cell: ({ partition }) => partition ?? UNKNOWN },
        { title: "Bucket", class: "number", cell: ({ bucket }) => bucket },
        { title: "Offset", hint: "Of the next record to read", class: "number", cell: ({ offset }) => count(offset) },
        { title: "Log start", class: "number", cell: (row) => count(row.log_start) },
        { title: "Log end", class: "number", cell: (row) => count(row.log_end) },
        { title: "Lag", class: "number", cell: ({ lag }) => count(lag) },
        { title: "Committed", cell: ({ committed }) => timestamp(committed) },
        offsets.some(({ member }) => member) && { title: "Member", cell: ({ member }) => member ?? UNKNOWN },
      ]}
    />
  );
}

function GroupDetails({ details, group }: { details: Group; group: GroupSummary }) {
  return (
    <>
      {isOutOfRange(group) && (
        <Notice tone="warn" title="Some offsets are outside the log">
          <p class="text">
            Records were deleted before the group read them, or the log was restored from a backup. Stop the consumers, and reset
            the offsets.
          </p>
        </Notice>
      )}
      <dl class="stats">
        <Stat label="Lag" value={group.lag === null ? UNKNOWN : plural(group.lag, "record")} />
        <Stat
          label="Members"
          value={count(group.member_count)}
          detail={[group.type, details.protocol].filter(Boolean).join(", ")}
        />
        <Stat
          label={group.group_protocol === "consumer" ? "Epoch" : "Generation"}
          value={count(details.generation)}
          detail={group.type === "consumer" ? `group.protocol=${group.group_protocol}` : undefined}
        />
        {group.open_transactions > 0 && (
          <Stat label="Open transactions" value={count(group.open_transactions)} detail="Their offsets are not shown yet" />
        )}
        <Stat label="Coordinator" value={`Server ${group.coordinator}`} />
      </dl>
      <Card title="Committed offsets">
        {details.total === 0 ? <Empty title="No committed offsets" /> : <OffsetGrid offsets={details.offsets} />}
        <Pager page={details} />
      </Card>
      {details.members.length > 0 && (
        <Card title="Members">
          <Grid stacks label="Members" rows={details.members} rowKey={({ id }) => id} columns={MEMBER_COLUMNS} />
        </Card>
      )}
    </>
  );
}

function GroupPage({ id, query }: { id: string; query: URLSearchParams }) {
  const details = useApi<Group>(apiUrl(["group"], { id, ...paging(query) }), 2000);
  return (
    <>
      <PageHeader title={id} subtitle="Consumer group">
        {details.data?.group && <StateBadges group={details.data.group} />}
        {details.data?.group && <GroupActions group={details.data.group} can={details.data.can} />}
      </PageHeader>
      <Loaded resource={details}>
        {(data) =>
          data.group ? (
            <GroupDetails details={data} group={data.group} />
          ) : (
            <Card>
              <Empty title="No group has this ID">It may have expired, or it was deleted.</Empty>
            </Card>
          )
        }
      </Loaded>
    </>
  );
}

function NoGroups({ filtered }: { filtered: boolean }) {
  if (filtered) return <Empty title="No group matches">Change the search text.</Empty>;
  return (
    <Empty title="No consumer groups" command="strom scan trips --group report">
      A group appears when a Kafka consumer joins it, or when a scan commits its offsets:
    </Empty>
  );
}

function GroupList({ query }: { query: URLSearchParams }) {
  const search = query.get("search");
  const groups = useApi<Groups>(apiUrl(["groups"], { search, ...paging(query) }), 5000);
  return (
    <>
      <PageHeader title="Consumer groups" />
      <div class="row toolbar">
        <SearchFilter query={query} name="search" label="Search groups" />
        {groups.data && <span class="muted end">{plural(groups.data.total, "group")}</span>}
      </div>
      <Loaded resource={groups}>
        {(data) => (
          <Card>
            {data.total === 0 ? (
              <NoGroups filtered={Boolean(search)} />
            ) : (
              <Grid stacks label="Consumer groups" rows={data.groups} rowKey={({ id }) => id} columns={GROUP_COLUMNS} />
            )}
            <Pager page={data} />
          </Card>
        )}
      </Loaded>
    </>
  );
}

export function GroupsPage({ query }: { query: URLSearchParams }) {
  const id = query.get("id");
  return id ? <GroupPage key={id} id={id} query={query} /> : <GroupList query={query} />;
}

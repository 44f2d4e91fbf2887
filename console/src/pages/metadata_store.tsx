// The quorum, alarms and members of etcd. The other stores report no members.

import type { MetadataMember, MetadataStore } from "../api/types";
import { bytes, plural, sentenceCase, UNKNOWN } from "../lib/format";
import { Badge, Card, Meter } from "../ui/basics";
import { Grid } from "../ui/grid";

const QUOTA_WARNING_RATIO = 0.8;

function Quorum({ store: { members, alarms } }: { store: MetadataStore }) {
  const voters = members.filter(({ role }) => role !== "learner");
  const healthy = voters.filter(({ error }) => !error).length;
  return (
    <span class="row">
      {alarms.map((alarm) => (
        <Badge key={alarm} tone="bad">
          {alarm === "NOSPACE" ? "Full: writes rejected" : `Alarm: ${alarm}`}
        </Badge>
      ))}
      {2 * healthy <= voters.length && <Badge tone="bad">No quorum</Badge>}
      <span class="muted">{`etcd: ${healthy} of ${plural(voters.length, "member")} healthy`}</span>
    </span>
  );
}

function State({ member: { error, role } }: { member: MetadataMember }) {
  if (error) return <Badge tone="bad">Unhealthy</Badge>;
  return <Badge tone={role === "learner" ? "warn" : "good"}>{sentenceCase(role)}</Badge>;
}

function Version({ member: { version, outdated } }: { member: MetadataMember }) {
  return (
    <span class="row">
      {version ?? UNKNOWN}
      {outdated && <Badge tone="warn">Outdated</Badge>}
    </span>
  );
}

function Size({ member: { size_bytes: size, quota_bytes: quota } }: { member: MetadataMember }) {
  if (size === null || quota === null) return <span>{bytes(size)}</span>;
  return (
    <div class="row disk">
      <Meter value={size} max={quota} tone={size >= QUOTA_WARNING_RATIO * quota ? "warn" : "info"} />
      <span class="muted">{`${bytes(size)} of ${bytes(quota)}`}</span>
    </div>
  );
}

export function EtcdMembers({ store }: { store: MetadataStore }) {
  if (store.members.length === 0) return null;
  return (
    <Card title="Metadata store" aside={<Quorum store={store} />}>
      <Grid
        stacks
        label="etcd members"
        rows={store.members}
        columns={[
          { title: "Member", cell: ({ name }) => name },
          { title: "State", cell: (member) => <State member={member} /> },
          { title: "Address", class: "mono", cell: ({ address }) => address },
          { title: "Version", cell: (member) => <Version member={member} /> },
          { title: "Size", cell: (member) => <Size member={member} /> },
        ]}
      />
    </Card>
  );
}

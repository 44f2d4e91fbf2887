// Changes users and ACLs.
import { useState } from "preact/hooks";
import { apiUrl, send } from "../api/client";
import type { Acls, Users } from "../api/types";
import { sentenceCase } from "../lib/format";
import { Action, ActionForm, useAdministration } from "../ui/action";
import { Check, Select, TextField } from "../ui/form";

type Acl = Acls["acls"][number];

interface Closable {
  onClose: () => void;
}

const OPERATIONS = ["READ", "WRITE", "DESCRIBE", "CREATE", "ALTER", "DROP", "ALL"];
const KAFKA_OPERATIONS = ["DESCRIBE_CONFIGS", "ALTER_CONFIGS"];
const RESOURCE_HINTS = {
  TABLE: "As database.table, or * for all tables.",
  DATABASE: "The rule covers the database's tables too.",
  GROUP: "A consumer group's ID, or * for all groups.",
  GROUP_PREFIX: "The start of consumer groups' IDs, without *.",
  TOPIC: "A topic's name, or * for all topics. The rule applies to Kafka clients only.",
  TOPIC_PREFIX: "The start of topics' names, without *. The rule applies to Kafka clients only.",
  TRANSACTIONAL_ID: "A Kafka producer's transactional ID, or * for all.",
  TRANSACTIONAL_ID_PREFIX: "The start of transactional IDs, without *.",
  CLUSTER: "",
  KAFKA_CLUSTER: "",
};
type ResourceType = keyof typeof RESOURCE_HINTS;

function operationsOn(type: ResourceType): string[] {
  if (type === "KAFKA_CLUSTER") return [...OPERATIONS, ...KAFKA_OPERATIONS, "CLUSTER_ACTION", "IDEMPOTENT_WRITE"];
  return /^(TOPIC|GROUP)/.test(type) ? [...OPERATIONS, ...KAFKA_OPERATIONS] : OPERATIONS;
}

/** Creates a user, unless `user` names one. */
function PasswordForm({ user, onClose }: Closable & { user?: string }) {
  const [name, setName] = useState(user ?? "");
  const [password, setPassword] = useState("");
  const [repeated, setRepeated] = useState("");
  const run = async () => {
    if (user) await send("PATCH", apiUrl(["users"], { id: user }), { password });
    else await send("POST", apiUrl(["users"]), { name, password });
    return { title: user ? `Changed the password of ${user}` : `Created the user ${name}` };
  };
  return (
    <ActionForm
      title={user ? `Change the password of ${user}` : "Create user"}
      verb={user ? "Change" : "Create"}
      ready={name !== "" && password !== "" && password === repeated}
      status={repeated !== "" && password !== repeated && "The passwords differ."}
      run={run}
      onClose={onClose}
    >
      {!user && <TextField label="Name" value={name} onChange={setName} />}
      <TextField label="Password" type="password" value={password} onChange={setPassword} />
      <TextField label="Repeat the password" type="password" value={repeated} onChange={setRepeated} />
    </ActionForm>
  );
}

function DropUserForm({ user, onClose }: Closable & { user: string }) {
  const run = async () => {
    await send("DELETE", apiUrl(["users"], { id: user }));
    return { title: `Dropped the user ${user}` };
  };
  return (
    <ActionForm title="Drop user" verb="Drop" confirm={user} run={run} onClose={onClose}>
      <p>This closes the user's connections. ACLs that name the user remain, and would apply to a new user of that name.</p>
    </ActionForm>
  );
}

function GrantForm({ onClose }: Closable) {
  const [principal, setPrincipal] = useState("");
  const [checked, setChecked] = useState(["READ"]);
  const [type, setType] = useState<ResourceType>("TABLE");
  const [name, setName] = useState("");
  const [host, setHost] = useState("");
  const named = RESOURCE_HINTS[type] !== "";
  const offered = operationsOn(type);
  const operations = offered.filter((one) => checked.includes(one));
  const run = async () => {
    const resource = { resource_type: type, resource_name: named ? name.trim() : undefined };
    await send("POST", apiUrl(["acls"]), {
      principal: principal.trim(),
      operations,
      ...resource,
      host: host.trim() || undefined,
    });
    return { title: `Granted ${operations.join(", ")} to ${principal}` };
  };
  const types = Object.keys(RESOURCE_HINTS).map((one): [ResourceType, string] => [one as ResourceType, sentenceCase(one)]);
  const ready = principal !== "" && operations.length > 0 && (!named || name !== "");
  return (
    <ActionForm title="Grant access" verb="Grant" ready={ready} run={run} onClose={onClose}>
      <TextField label="Principal" hint="A user's name, or * for everybody." value={principal} onChange={setPrincipal} />
      <div class="row toolbar">
        {offered.map((one) => (
          <Check
            key={one}
            label={one}
            checked={operations.includes(one)}
            onChange={(on) => setChecked(offered.filter((other) => (other === one ? on : operations.includes(other))))}
          />
        ))}
      </div>
      <Select label="Resource type" value={type} choices={types} onChange={setType} />
      {named && <TextField label="Resource" hint={RESOURCE_HINTS[type]} value={name} onChange={setName} />}
      <TextField label="Host" hint="The client's IP address." placeholder="Any" value={host} onChange={setHost} />
    </ActionForm>
  );
}

function resourceText({ resource_type: type, resource_name: name }: Acl): string {
  if (type === "CLUSTER") return "the cluster";
  return /^TOPIC|_PREFIX$/.test(type) ? `${sentenceCase(type).toLowerCase()} ${name}` : name;
}

const ruleText = (acl: Acl) => `${acl.operation} on ${resourceText(acl)} from ${acl.principal}`;

function RevokeForm({ acl, onClose }: Closable & { acl: Acl }) {
  const run = async () => {
    const { operation, ...rule } = acl;
    await send("POST", apiUrl(["acls", "revoke"]), { ...rule, operations: [operation] });
    return { title: `Revoked ${ruleText(acl)}` };
  };
  return (
    <ActionForm title="Revoke access" verb="Revoke" run={run} onClose={onClose}>
      <p class="text">{`This revokes ${ruleText(acl)}. A broader rule may still allow it.`}</p>
    </ActionForm>
  );
}

/** The server decides about an ACL, since ALL on a database is enough for its rules. */
export function AccessActions({ authorizes }: { authorizes: boolean }) {
  return (
    <div class="row actions">
      <Action label="Create user" icon="user" obstacle={useAdministration()}>
        {(close) => <PasswordForm onClose={close} />}
      </Action>
      <Action label="Grant access" icon="add" obstacle={!authorizes && "ACLs have no effect until authorizer.enabled is true."}>
        {(close) => <GrantForm onClose={close} />}
      </Action>
    </div>
  );
}

export function UserActions({ user: { name, source } }: { user: Users["users"][number] }) {
  const obstacle = useAdministration() || (source !== "stored" && "This user is defined in the servers' configuration.");
  return (
    <span class="ids">
      <Action label={`Change the password of ${name}`} icon="edit" look="quiet" obstacle={obstacle}>
        {(close) => <PasswordForm user={name} onClose={close} />}
      </Action>
      <Action label={`Drop ${name}`} icon="remove" look="quiet" obstacle={obstacle}>
        {(close) => <DropUserForm user={name} onClose={close} />}
      </Action>
    </span>
  );
}

export function RevokeAction({ acl }: { acl: Acl }) {
  return (
    <Action label={`Revoke ${ruleText(acl)}`} icon="remove" look="quiet" obstacle={false}>
      {(close) => <RevokeForm acl={acl} onClose={close} />}
    </Action>
  );
}

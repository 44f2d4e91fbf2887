// Promotes the targets of a mirror, or accepts their late records.
import { useState } from "preact/hooks";
import type { Warned } from "../api/change_types";
import { apiUrl, send } from "../api/client";
import type { Pipeline, PipelineTable } from "../api/ingest_types";
import { Action, ActionForm } from "../ui/action";
import { Select } from "../ui/form";

interface Props {
  name: string;
  targets: PipelineTable[];
  onClose: () => void;
}

const WAYS: [string, string][] = [
  ["safe", "Only if nothing can be lost"],
  ["force", "By force, without the source"],
];

const promote = (name: string, source: string, flags: object) =>
  send<Warned>("POST", apiUrl(["pipelines", name, "promote"]), { ...(source ? { targets: [source] } : { all: true }), ...flags });

function TargetSelect({
  targets,
  value,
  onChange,
}: {
  targets: PipelineTable[];
  value: string;
  onChange: (value: string) => void;
}) {
  const choices = targets.map(({ source }): [string, string] => [source, source]);
  return <Select label="Target" value={value} choices={[...choices, ["", "All"]]} onChange={onChange} />;
}

function PromoteForm({ name, targets, onClose }: Props) {
  const [source, setSource] = useState(targets[0]?.source ?? "");
  const [way, setWay] = useState("safe");
  const force = way === "force";
  const run = async () => {
    const { warnings } = await promote(name, source, { force });
    return { title: `Promoted ${source || `all targets of ${name}`}`, warnings };
  };
  return (
    <ActionForm title={`Promote in ${name}`} verb="Promote" confirm={source || name} run={run} onClose={onClose}>
      <p>
        {force
          ? "This is a failover. What is not mirrored yet stays in the source, and a topic uses its offsets again."
          : "Stop the source's writers first. Clients can then write the target, and the mirror no longer does."}{" "}
        It cannot be undone.
      </p>
      <TargetSelect targets={targets} value={source} onChange={setSource} />
      <Select label="Promote" value={way} choices={WAYS} onChange={setWay} />
    </ActionForm>
  );
}

function AcceptForm({ name, targets, onClose }: Props) {
  const [source, setSource] = useState(targets[0]?.source ?? "");
  const run = async () => {
    await promote(name, source, { accept_late: true });
    return { title: "Accepted the late records" };
  };
  return (
    <ActionForm title="Accept late records" verb="Accept" run={run} onClose={onClose}>
      <p>These records stay in the source, and are no longer reported. Later ones are.</p>
      <TargetSelect targets={targets} value={source} onChange={setSource} />
    </ActionForm>
  );
}

export function PromotionActions({ pipeline: { name, tables }, obstacle }: { pipeline: Pipeline; obstacle: string | false }) {
  const open = tables.filter(({ table, mirror }) => table && !mirror?.promotion);
  const late = tables.filter(({ mirror }) => mirror?.late.length);
  return (
    <>
      <Action
        label="Promote"
        icon="good"
        look="primary"
        obstacle={obstacle || (open.length === 0 && "No target is left to promote.")}
      >
        {(close) => <PromoteForm name={name} targets={open} onClose={close} />}
      </Action>
      {late.length > 0 && (
        <Action label="Accept late records" icon="good" obstacle={obstacle}>
          {(close) => <AcceptForm name={name} targets={late} onClose={close} />}
        </Action>
      )}
    </>
  );
}

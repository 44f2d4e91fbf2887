// Creates, controls and drops an ingest pipeline.
import { useState } from "preact/hooks";
import type { Warned } from "../api/change_types";
import { apiUrl, send } from "../api/client";
import type { Pipeline } from "../api/ingest_types";
import { href } from "../lib/router";
import { Action, ActionForm, useAdministration } from "../ui/action";
import { Select, TextField } from "../ui/form";
import { PromotionActions } from "./promotion";

interface Props {
  pipeline: Pipeline;
  onClose: () => void;
}

const FORMATS: [string, string][] = [
  ["json", "JSON"],
  ["connect-json", "Kafka Connect's JSON"],
  ["registry", "Avro, Protobuf or JSON Schema, from the registry"],
];
const MODES: [string, string][] = [
  ["append", "Append each record"],
  ["upsert", "Upsert by the record's key"],
  ["debezium", "Apply Debezium's changes"],
];
const MIRROR_MODE: [string, string] = ["mirror", "Mirror the topics, with their offsets"];
const MIRROR_RESYNC = "This drops the targets that are not promoted, and copies their sources again.";
const CONTROLS = {
  pause: ["Pause", "Paused", "The source must keep its log until you resume the pipeline."],
  resume: ["Resume", "Resumed", "This continues the pipeline, and retries its stopped tables."],
  verify: ["Verify", "Started to verify", "This compares the tables with their source, and changes nothing."],
  resync: [
    "Resync",
    "Started to resync",
    "This makes the tables equal to their source, and deletes rows and columns that it lacks.",
  ],
} as const;

const readsTopics = (from: string | null) => !from || from.startsWith("kafka:");

function CreateForm({ onClose }: { onClose: () => void }) {
  const [draft, setDraft] = useState({
    name: "",
    from: "",
    include: "",
    columns: "",
    database: "",
    file: "",
    format: "json",
    mode: "append",
    groups: "",
    registry: "",
  });
  const field = (key: keyof typeof draft) => ({
    value: draft[key],
    onChange: (value: string) => setDraft({ ...draft, [key]: value }),
  });
  const { name, database, include, file, format, groups, registry } = draft;
  const from = draft.from.trim();
  const topics = readsTopics(from);
  const mode = draft.mode === "mirror" && !from ? "append" : draft.mode;
  const mirrorsTopics = topics && mode === "mirror";
  const readsDatabase = !topics && !from.startsWith("fluss:");
  const run = async () => {
    // A comma between double quotes is part of a name.
    const columns = draft.columns.trim().replace(/("[^"]*")|\s*,\s*/g, (_, quoted?: string) => quoted ?? "\n");
    const patterns = (topics ? [include] : include.split(",")).map((pattern) => pattern.trim()).filter(Boolean);
    const settings = {
      ...(topics && (mirrorsTopics ? { mode, ...(groups && { groups }), ...(registry && { registry }) } : { format, mode })),
      ...(from && file && { "password-file": file }),
      ...(readsDatabase && columns && { "include-columns": columns }),
    };
    const body = { name, from, database: (!mirrorsTopics && database) || undefined, include: patterns, settings };
    const { warnings } = await send<Warned>("POST", apiUrl(["pipelines"]), body);
    location.hash = href(["ingest"], { name });
    return { title: `Created the pipeline ${name}`, warnings };
  };
  return (
    <ActionForm title="Create pipeline" verb="Create" ready={name !== ""} run={run} onClose={onClose}>
      <TextField label="Name" {...field("name")} />
      <TextField
        label="Source"
        placeholder="postgres://strom@db/shop"
        hint="A postgres://, mysql://, kafka:// or fluss:// URL without a password. Leave it empty for this cluster's topics."
        {...field("from")}
      />
      {from && <TextField label="Password file" hint="The absolute path of a file on the server." {...field("file")} />}
      <TextField
        label={topics ? "Topics" : "Tables"}
        hint={topics ? "A regular expression." : "Comma-separated, such as public.*. Leave it empty for all."}
        {...field("include")}
      />
      {readsDatabase && (
        <TextField
          label="Allowed columns"
          hint="Comma-separated, such as users.id, users.name. A table that is named here gets no other column."
          {...field("columns")}
        />
      )}
      {topics && <Select label="Mode" choices={from ? [...MODES, MIRROR_MODE] : MODES} {...field("mode")} value={mode} />}
      {topics && !mirrorsTopics && <Select label="Format" choices={FORMATS} {...field("format")} />}
      {mirrorsTopics && (
        <TextField label="Consumer groups" hint="A regular expression. Their offsets are copied." {...field("groups")} />
      )}
      {mirrorsTopics && <TextField label="Schema registry" hint="Its URL. Its subjects are copied." {...field("registry")} />}
      {!mirrorsTopics && (
        <TextField
          label="Target database"
          placeholder={from.startsWith("fluss:") ? "As in the source" : name}
          {...field("database")}
        />
      )}
    </ActionForm>
  );
}

function ControlForm({ pipeline: { name, tables, mirror }, action, onClose }: Props & { action: keyof typeof CONTROLS }) {
  const [table, setTable] = useState("");
  const [verb, done, effect] = CONTROLS[action];
  const names = tables.filter((one) => !one.mirror?.promotion).map((one) => (mirror ? one.source : one.table));
  const choices = names.map((one): [string, string] => [one, one]);
  // A mirror resyncs only the targets that are named.
  const all = mirror && action === "resync" ? names : [];
  const run = async () => {
    const { warnings } = await send<Warned>("PATCH", apiUrl(["pipelines", name]), { action, tables: table ? [table] : all });
    return { title: `${done} ${name}`, warnings };
  };
  return (
    <ActionForm title={`${verb} ${name}`} verb={verb} confirm={action === "resync" && name} run={run} onClose={onClose}>
      <p>{mirror && action === "resync" ? MIRROR_RESYNC : effect}</p>
      {(action === "resync" || action === "verify") && (
        <Select label="Table" value={table} choices={[["", "All"], ...choices]} onChange={setTable} />
      )}
    </ActionForm>
  );
}

function DropForm({ pipeline: { name, mirror }, onClose }: Props) {
  const run = async () => {
    const { warnings } = await send<Warned>("DELETE", apiUrl(["pipelines", name]));
    location.hash = href(["ingest"]);
    return { title: `Dropped the pipeline ${name}`, warnings };
  };
  return (
    <ActionForm title="Drop pipeline" verb="Drop" confirm={name} run={run} onClose={onClose}>
      <p>
        {mirror
          ? "This removes the pipeline, once all its targets are promoted. They remain, and late records are no longer reported."
          : "This removes the pipeline and its replication slot. Its tables remain, and get no further changes."}
      </p>
    </ActionForm>
  );
}

export function CreatePipelineAction() {
  return (
    <div class="row actions">
      <Action label="Create pipeline" icon="add" look="primary" obstacle={useAdministration()}>
        {(close) => <CreateForm onClose={close} />}
      </Action>
    </div>
  );
}

export function PipelineActions({ pipeline }: { pipeline: Pipeline }) {
  const obstacle = useAdministration();
  const control = (action: keyof typeof CONTROLS, icon: "pause" | "play" | "good" | "refresh", reason?: string | false) => (
    <Action label={CONTROLS[action][0]} icon={icon} obstacle={obstacle || reason}>
      {(close) => <ControlForm pipeline={pipeline} action={action} onClose={close} />}
    </Action>
  );
  return (
    <div class="row actions">
      {pipeline.mirror && <PromotionActions pipeline={pipeline} obstacle={obstacle} />}
      {control("pause", "pause", pipeline.state === "paused" && "The pipeline is paused already.")}
      {control("resume", "play")}
      {!readsTopics(pipeline.from) && !pipeline.mirror && control("verify", "good")}
      {control("resync", "refresh")}
      <Action label="Drop pipeline" icon="remove" look="danger" obstacle={obstacle}>
        {(close) => <DropForm pipeline={pipeline} onClose={close} />}
      </Action>
    </div>
  );
}

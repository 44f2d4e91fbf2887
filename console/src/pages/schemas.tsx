// The subjects of the schema registry, and one subject's versions.
import { apiUrl } from "../api/client";
import type { RegisteredSchema, Subject, Subjects } from "../api/schema_types";
import { useApi } from "../api/use_api";
import { indentJson } from "../lib/cells";
import { count, plural } from "../lib/format";
import { href, paging, setQuery } from "../lib/router";
import { Badge, Card, Empty, Notice, PageHeader, Stat } from "../ui/basics";
import { CopyButton } from "../ui/copy_button";
import { SearchFilter } from "../ui/filters";
import { Select } from "../ui/form";
import { Grid, Pager } from "../ui/grid";
import { Loaded } from "../ui/loaded";

const FORMATS = { AVRO: "Avro", JSON: "JSON Schema", PROTOBUF: "Protobuf" };

const subjectLink = (name: string, version?: number) => (
  <a class="name" href={href(["schemas"], { name, version })}>
    {name}
  </a>
);

function SchemaDetails({ subject, schema }: { subject: Subject; schema: RegisteredSchema }) {
  const versions = subject.versions.map(({ version, deleted }): [string, string] => [
    String(version),
    deleted ? `${version} (deleted)` : String(version),
  ]);
  const aside = (
    <div class="row">
      <Select
        inline
        label="Version"
        value={String(schema.version)}
        choices={versions.toReversed()}
        onChange={(version) => setQuery({ version })}
      />
      <CopyButton label="Copy" text={schema.text} />
    </div>
  );
  return (
    <>
      {schema.warning && (
        <Notice tone="warn" title="Records cannot be decoded">
          <p class="text">{schema.warning}</p>
        </Notice>
      )}
      <dl class="stats">
        <Stat label="Format" value={FORMATS[schema.type]} />
        <Stat label="Schema ID" value={String(schema.id)} />
        <Stat label="Compatibility" value={subject.compatibility} />
        <Stat label="Mode" value={subject.mode} />
      </dl>
      <Card title="Schema" aside={aside}>
        <pre class="mono padded text">{schema.type === "PROTOBUF" ? schema.text : indentJson(schema.text)}</pre>
      </Card>
      {schema.references.length > 0 && (
        <Card title="References">
          <Grid
            stacks
            label="References"
            rows={schema.references}
            columns={[
              { title: "Name", cell: ({ name }) => name },
              { title: "Subject", class: "wide", cell: (one) => subjectLink(one.subject, one.version) },
              { title: "Version", class: "number", cell: ({ version }) => version },
            ]}
          />
        </Card>
      )}
    </>
  );
}

function SubjectPage({ name, version }: { name: string; version: string | null }) {
  const subject = useApi<Subject>(apiUrl(["subject"], { name, version }), 10_000);
  return (
    <>
      <PageHeader title={name} subtitle="Subject">
        {subject.data?.schema?.deleted && <Badge tone="warn">Deleted</Badge>}
      </PageHeader>
      <Loaded resource={subject}>
        {(data) =>
          data.schema ? (
            <SchemaDetails subject={data} schema={data.schema} />
          ) : (
            <Card>
              <Empty title={data.versions.length > 0 ? "The subject has no such version" : "No subject has this name"} />
            </Card>
          )
        }
      </Loaded>
    </>
  );
}

function NoSubjects({ filtered }: { filtered: boolean }) {
  if (filtered) return <Empty title="No subject matches">Change the search text.</Empty>;
  return (
    <Empty title="No schemas" command="strom server -D strom.registry.listen=localhost:8081">
      Kafka producers register their schemas at the built-in schema registry:
    </Empty>
  );
}

function SubjectList({ query }: { query: URLSearchParams }) {
  const search = query.get("search");
  const subjects = useApi<Subjects>(apiUrl(["subjects"], { search, ...paging(query) }), 10_000);
  return (
    <>
      <PageHeader title="Schemas" />
      <div class="row toolbar">
        <SearchFilter query={query} name="search" label="Search subjects" />
        {subjects.data && <span class="muted end">{plural(subjects.data.total, "subject")}</span>}
      </div>
      <Loaded resource={subjects}>
        {(data) => (
          <Card>
            {data.total === 0 ? (
              <NoSubjects filtered={Boolean(search)} />
            ) : (
              <Grid
                stacks
                label="Subjects"
                rows={data.subjects}
                rowKey={({ name }) => name}
                columns={[
                  {
                    title: "Subject",
                    class: "wide",
                    cell: ({ name, current }) => (
                      <span class="ids">
                        {subjectLink(name)}
                        {current.deleted && <Badge tone="warn">Deleted</Badge>}
                      </span>
                    ),
                  },
                  { title: "Current version", class: "number", cell: ({ current }) => current.version },
                  { title: "Schema ID", class: "number", cell: ({ current }) => current.id },
                  { title: "Versions", hint: "With deleted ones", class: "number", cell: (one) => count(one.version_count) },
                ]}
              />
            )}
            <Pager page={data} />
          </Card>
        )}
      </Loaded>
    </>
  );
}

export function SchemasPage({ query }: { query: URLSearchParams }) {
  const name = query.get("name");
  return name ? <SubjectPage key={name} name={name} version={query.get("version")} /> : <SubjectList query={query} />;
}

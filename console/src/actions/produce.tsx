// Produces one record to a topic.
import { useState } from "preact/hooks";
import { apiUrl, send, tableUrl } from "../api/client";
import type { Subject } from "../api/schema_types";
import type { Int64, Table } from "../api/types";
import { useApi } from "../api/use_api";
import { parseHeaders } from "../lib/records";
import { ActionForm } from "../ui/action";
import { Check, Select, TextArea, TextField } from "../ui/form";

type Format = "auto" | "text" | "json" | "hex";
const SCHEMA_TYPES = { AVRO: "Avro", JSON: "JSON Schema", PROTOBUF: "Protobuf" };

/** The server may use another registry than the built-in one, so it makes the first choice itself. */
function useFormats(subject: string): [Format, string][] {
  const schema = useApi<Subject>(apiUrl(["subject"], { name: subject })).data?.schema;
  const registered =
    schema && !schema.deleted && `${SCHEMA_TYPES[schema.type]} from JSON (${subject}, version ${schema.version})`;
  return [
    ["auto", registered || "Automatic: text, unless it has a schema"],
    ["text", "Text"],
    ["json", "JSON"],
    ["hex", "Hexadecimal"],
  ];
}

export function ProduceForm({ table, onClose }: { table: Table; onClose: () => void }) {
  const [key, setKey] = useState("");
  const [value, setValue] = useState("");
  const [keyFormat, setKeyFormat] = useState<Format>("auto");
  const [valueFormat, setValueFormat] = useState<Format>("auto");
  const [tombstone, setTombstone] = useState(false);
  const [headers, setHeaders] = useState("");
  const [partition, setPartition] = useState("");
  const keyFormats = useFormats(`${table.topic}-key`);
  const valueFormats = useFormats(`${table.topic}-value`);
  const run = async () => {
    const produced = await send<{ partition: number; offset: Int64 }>("POST", tableUrl(table, "records"), {
      ...(key !== "" && { key, key_format: keyFormat }),
      ...(tombstone ? { tombstone } : { value, value_format: valueFormat }),
      headers: parseHeaders(headers),
      partition: partition === "" ? undefined : Number(partition),
    });
    return { title: `Produced to partition ${produced.partition} at offset ${produced.offset}` };
  };
  return (
    <ActionForm title={`Produce to ${table.topic}`} verb="Produce" run={run} onClose={onClose}>
      <TextField label="Key" hint="Leave it empty for a record without a key." value={key} onChange={setKey} />
      {key !== "" && <Select label="Key format" value={keyFormat} choices={keyFormats} onChange={setKeyFormat} />}
      {!tombstone && <TextArea label="Value" rows={5} value={value} onChange={setValue} />}
      {!tombstone && <Select label="Value format" value={valueFormat} choices={valueFormats} onChange={setValueFormat} />}
      <Check
        label="Tombstone: no value, which deletes the key in a compacted topic"
        checked={tombstone}
        onChange={setTombstone}
      />
      <TextArea label="Headers" hint="One name=value per line." rows={2} value={headers} onChange={setHeaders} />
      <TextField
        label="Partition"
        hint={`0 to ${table.bucket_count - 1}. Leave it empty to choose it from the key, as Kafka's producer does.`}
        pattern="[0-9]{1,9}"
        value={partition}
        onChange={setPartition}
      />
    </ActionForm>
  );
}

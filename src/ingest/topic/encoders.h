// Encodes a JSON text with a registry's schema, for the records that users produce from the command line and
// the console. The result follows the schema ID in a record. Errors are kBadRecord. Pure; any thread.
#pragma once

#include "ingest/topic/record.h"
#include "json/json.h"
#include "registry/schema_text.h"

namespace strom::ingest::topic {

// Numbers keep their digits, as in text::parse_json().
Result<json::Ordered> parse_produced_json(std::string_view text);

// Takes what the decoder prints. A union's value needs no tag, and a time may be a number.
Result<Buffer> encode_avro(const registry::SchemaText& schema, std::string_view text);
// Takes Protobuf's JSON mapping. An empty `message` stands for the file's first one.
Result<Buffer> encode_protobuf(const registry::SchemaText& schema, std::string_view text,
                               const std::string& message);

}  // namespace strom::ingest::topic

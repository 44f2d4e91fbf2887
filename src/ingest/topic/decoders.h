// The decoder of each format. Those that take a schema read what follows its ID in a record, and fail with
// kTableStops if the schema cannot be used. Pure; any thread.
#pragma once

#include <memory>

#include "ingest/topic/record.h"
#include "registry/schema_text.h"

namespace strom::ingest::topic {

std::unique_ptr<Decoder> make_json_decoder(Naming naming);
// Reads {"schema": ..., "payload": ...}, as Kafka Connect's JsonConverter writes it.
std::unique_ptr<Decoder> make_connect_json_decoder(Naming naming);

Result<std::unique_ptr<Decoder>> make_avro_decoder(const registry::SchemaText& text, const Naming& naming);
Result<std::unique_ptr<Decoder>> make_protobuf_decoder(const registry::SchemaText& text,
                                                       const Naming& naming);
Result<std::unique_ptr<Decoder>> make_json_schema_decoder(const registry::SchemaText& text,
                                                          const Naming& naming);

}  // namespace strom::ingest::topic

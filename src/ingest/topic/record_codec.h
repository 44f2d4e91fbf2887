// RecordCodec: turns the keys and values of a registry's formats into JSON for people, and back. One thread
// at a time; the calls block while they fetch a schema.
#pragma once

#include <map>

#include "ingest/topic/decoders.h"
#include "registry/schema_source.h"
#include "text/record_text.h"

namespace strom::ingest::topic {

class RecordCodec {
 public:
  explicit RecordCodec(std::unique_ptr<registry::SchemaSource> source) : source_(std::move(source)) {}

  // The result refers to this codec. It remembers failures too, so that a scan asks once for each ID.
  text::DecodeFramed decoder();

  // Encodes JSON with the latest schema of a subject, and returns it with the framing. Returns nothing if the
  // subject has no schema. `message` names a Protobuf message, and may be empty. Fails with kInvalidConfig
  // unless the text fits the schema.
  Result<std::optional<Buffer>> encode(const std::string& subject, std::string_view text,
                                       const std::string& message);

 private:
  struct Known {
    text::PartFormat format = text::PartFormat::kJsonSchema;
    std::shared_ptr<Decoder> decoder = nullptr;  // null for JSON Schema
  };

  Result<registry::SchemaText> fetch(int32_t id);
  Result<Known> open(int32_t id);
  Result<text::PartText> decode(int32_t id, ByteView payload);

  std::unique_ptr<registry::SchemaSource> source_;
  std::map<int32_t, Known> known_;
  std::map<int32_t, Error> failed_;
};

// The work of `strom-lake convert-records`. The request and the response are JSON; see
// docs/formats/schema-registry.md.
std::string convert_records(std::string_view request);

}  // namespace strom::ingest::topic

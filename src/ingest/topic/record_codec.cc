#include "ingest/topic/record_codec.h"

#include "base/display_text.h"
#include "base/endian.h"
#include "ingest/topic/encoders.h"
#include "json/syntax.h"
#include "registry/json_schema.h"
#include "text/json_value.h"

namespace strom::ingest::topic {

namespace {

// Binary data may start like a framing by chance, so the IDs that are looked up in vain are bounded.
constexpr size_t kMaxFailedSchemas = 100;
constexpr size_t kMaxOpenSchemas = 128;

Result<Buffer> encode_json_schema(const registry::SchemaText& schema, std::string_view text) {
  STROM_TRY(parse_produced_json(text));
  const registry::JsonSchema parsed = STROM_TRY(registry::JsonSchema::parse(schema));
  STROM_TRY(parsed.validate(json::parse_or_null(text)));
  return Buffer(text.begin(), text.end());
}

}  // namespace

Result<json::Ordered> parse_produced_json(std::string_view text) {
  constexpr json::ParseOptions kOptions{.max_depth = kMaxValueDepth,
                                        .max_values = text::kMaxJsonValues,
                                        .unique_names = true,
                                        .keep_digits = true};
  json::Ordered value;
  if (!json::parse_into(value, text, kOptions)) return value;
  return make_error(kBadRecord, "expected JSON of at most {} levels without repeated names, found '{}'",
                    kMaxValueDepth, excerpt(text));
}

Result<registry::SchemaText> RecordCodec::fetch(int32_t id) {
  std::optional<registry::SchemaText> schema = STROM_TRY(source_->find(id));
  if (schema) return *std::move(schema);
  return make_error(ErrorCode::kSchemaNotExist, "schema {} not found in the registry", id);
}

Result<RecordCodec::Known> RecordCodec::open(int32_t id) {
  const registry::SchemaText schema = STROM_TRY(fetch(id));
  if (schema.type == registry::SchemaType::kJson) return Known();
  const bool is_avro = schema.type == registry::SchemaType::kAvro;
  auto made = (is_avro ? make_avro_decoder : make_protobuf_decoder)(schema, Naming{.as_json = true});
  if (!made.ok()) return in_context(made.error(), "schema {}", id);
  return Known{is_avro ? text::PartFormat::kAvro : text::PartFormat::kProtobuf, *std::move(made)};
}

Result<text::PartText> RecordCodec::decode(int32_t id, ByteView payload) {
  if (const auto failed = failed_.find(id); failed != failed_.end()) return failed->second;
  if (!known_.contains(id)) {
    if (failed_.size() >= kMaxFailedSchemas)
      return make_error(kBadRecord, "schema {} was not fetched, since {} others have failed", id,
                        failed_.size());
    Result<Known> opened = open(id);
    if (!opened.ok()) return failed_[id] = opened.error();
    if (known_.size() >= kMaxOpenSchemas) known_.erase(known_.begin());
    known_.emplace(id, *std::move(opened));
  }
  const Known& known = known_.at(id);
  text::PartText part{.format = known.format, .text = "null", .is_json = true};
  if (known.decoder == nullptr) {
    part.text = as_text(payload);
    if (!json::is_valid(part.text)) return make_error(kBadRecord, "schema {}: expected JSON", id);
  } else {
    Result<Record> record = known.decoder->decode(payload, Columns());
    if (!record.ok()) return in_context(record.error(), "schema {}", id);
    for (Field& field : record->fields) {
      if (!field.problem.empty()) return make_error(kBadRecord, "schema {}: {}", id, field.problem);
      part.text = std::move(field.value.get<std::string>());
    }
  }
  if (part.text.starts_with('"')) {
    part.text = json::parse_or_null(part.text).get<std::string>();
    part.is_json = false;
  }
  return part;
}

text::DecodeFramed RecordCodec::decoder() {
  return [this](int32_t id, ByteView payload) { return decode(id, payload); };
}

Result<std::optional<Buffer>> RecordCodec::encode(const std::string& subject, std::string_view text,
                                                  const std::string& message) {
  const std::optional<int32_t> id = STROM_TRY(source_->latest_id(subject));
  if (!id) return std::optional<Buffer>();
  const registry::SchemaText schema = STROM_TRY(fetch(*id));
  const Result<Buffer> payload = schema.type == registry::SchemaType::kAvro ? encode_avro(schema, text)
                                 : schema.type == registry::SchemaType::kJson
                                     ? encode_json_schema(schema, text)
                                     : encode_protobuf(schema, text, message);
  if (!payload.ok()) {
    return make_error(ErrorCode::kInvalidConfig, "failed to encode with schema {} of subject '{}': {}", *id,
                      excerpt(subject), payload.error().message);
  }
  Buffer bytes(text::kFramingBytes);
  store_be(&bytes[1], *id);
  bytes.insert(bytes.end(), payload->begin(), payload->end());
  return std::optional(std::move(bytes));
}

}  // namespace strom::ingest::topic

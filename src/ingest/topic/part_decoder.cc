#include "ingest/topic/part_decoder.h"

#include "base/display_text.h"
#include "base/endian.h"
#include "text/record_text.h"

namespace strom::ingest::topic {

using model::DataType;

namespace {

constexpr size_t kMaxCachedSchemas = 128;

}  // namespace

PartDecoder::PartDecoder(std::string format, Naming naming, bool or_string)
    : format_(std::move(format)),
      naming_(std::move(naming)),
      or_string_(or_string),
      primitive_(DataType::string()) {
  if (format_ == "json") json_ = make_json_decoder(naming_);
  if (format_ == "connect-json") json_ = make_connect_json_decoder(naming_);
  if (format_ == "bytes") primitive_ = DataType::bytes();
  if (format_ == "int") primitive_ = DataType::integer();
  if (format_ == "long") primitive_ = DataType::big_int();
}

std::optional<int32_t> PartDecoder::missing_schema(const std::optional<Buffer>& bytes) const {
  const auto id = bytes && format_ == "registry" ? text::framed_schema_id(*bytes) : std::nullopt;
  return id && !registered_.contains(*id) ? id : std::nullopt;
}

void PartDecoder::add_schema(int32_t id, const registry::SchemaText& text) {
  if (registered_.size() == kMaxCachedSchemas) registered_.erase(registered_.begin());
  const auto make = text.type == registry::SchemaType::kAvro       ? make_avro_decoder
                    : text.type == registry::SchemaType::kProtobuf ? make_protobuf_decoder
                                                                   : make_json_schema_decoder;
  registered_.emplace(id, make(text, naming_));
}

Result<Record> PartDecoder::decode(const std::optional<Buffer>& bytes, const Columns& columns) {
  if (!bytes) return Record();
  const std::string_view text = as_text(*bytes);
  if (json_ != nullptr && (!or_string_ || text.starts_with('{'))) return json_->decode(*bytes, columns);
  if (format_ != "registry" || (or_string_ && !text.starts_with('\0'))) return decode_primitive(*bytes);
  const auto id = text::framed_schema_id(*bytes);
  if (!id) {
    return make_error(kBadRecord, "expected a zero byte and a schema ID, found '{}'; check {}", excerpt(text),
                      naming_.key ? "--key-format" : "--format");
  }
  const auto& decoder = registered_.at(*id);
  Result<Record> record = decoder.ok()
                              ? (*decoder)->decode(ByteView(*bytes).subspan(text::kFramingBytes), columns)
                              : decoder.error();
  if (record.ok()) return record;
  return in_context(record.error(), "schema {}", *id);
}

Result<Record> PartDecoder::decode_primitive(const Buffer& bytes) const {
  const std::string_view text = as_text(bytes);
  Field field{naming_.scalar, &primitive_};
  if (format_ == "bytes") {
    field.value = bytes;
  } else if (format_ == "int" && bytes.size() == sizeof(int32_t)) {
    field.value = load_be<int32_t>(bytes.data());
  } else if (format_ == "long" && bytes.size() == sizeof(int64_t)) {
    field.value = load_be<int64_t>(bytes.data());
  } else if (primitive_.root == model::TypeRoot::kString && is_utf8(text) &&
             !(or_string_ && text.starts_with('\0'))) {
    field.value = std::string(text);
  } else {
    return make_error(kBadRecord, "expected {}, found '{}'; check --key-format", primitive_, excerpt(text));
  }
  Record record{.present = true};
  record.fields.push_back(std::move(field));
  return record;
}

}  // namespace strom::ingest::topic

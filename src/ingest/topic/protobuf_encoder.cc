// Encodes JSON as a Protobuf message, after the message indexes of Confluent's framing.
#include <google/protobuf/descriptor.h>
#include <google/protobuf/dynamic_message.h>
#include <google/protobuf/util/json_util.h>

#include "avro/encoder.h"
#include "base/display_text.h"
#include "base/strings.h"
#include "ingest/topic/encoders.h"
#include "registry/protobuf_schema.h"
#include "text/json_value.h"

namespace strom::ingest::topic {

namespace {

namespace pb = google::protobuf;

text::Json to_protobuf_json(const pb::Descriptor& message, const text::Json& value);

text::Json to_protobuf_item(const pb::FieldDescriptor& field, const text::Json& value) {
  if (field.message_type() != nullptr) return to_protobuf_json(*field.message_type(), value);
  const pb::EnumDescriptor* symbols = value.is_string() ? field.enum_type() : nullptr;
  for (int i = 0; symbols != nullptr && i < symbols->value_count(); ++i) {
    if (registry::declared_name(symbols->value(i)->name()) == value.get<std::string>())
      return symbols->value(i)->name();
  }
  return value;
}

// Gives fields and enum values the names of the descriptors, and takes timestamps as they are shown.
text::Json to_protobuf_json(const pb::Descriptor& message, const text::Json& value) {
  if (message.full_name() == "google.protobuf.Timestamp" && value.is_string()) {
    auto time = value.get<std::string>();
    std::ranges::replace(time, ' ', 'T');
    return time;
  }
  if (!value.is_object() || message.full_name().starts_with("google.protobuf.")) return value;
  std::map<std::string, const pb::FieldDescriptor*> fields;
  for (int i = 0; i < message.field_count(); ++i)
    fields[registry::declared_name(message.field(i)->name())] = message.field(i);
  text::Json result = text::Json::object();
  for (const auto& entry : value.items()) {
    const auto found = fields.find(entry.key());
    const pb::FieldDescriptor* field = found == fields.end() ? nullptr : found->second;
    text::Json member = entry.value();
    if (field != nullptr && !field->is_repeated()) member = to_protobuf_item(*field, member);
    if (field != nullptr && field->is_repeated() && member.is_structured()) {
      for (text::Json& item : member)
        item = to_protobuf_item(field->is_map() ? *field->message_type()->map_value() : *field, item);
    }
    result[field != nullptr ? field->name() : entry.key()] = std::move(member);
  }
  return result;
}

Result<const pb::Descriptor*> find_message(const registry::ProtobufSchema& schema, const std::string& name) {
  if (name.empty()) return schema.message({});
  const pb::FileDescriptor& file = schema.file();
  for (const std::string& full : {name, file.package() + "." + name}) {
    const pb::Descriptor* found = file.pool()->FindMessageTypeByName(full);
    if (found != nullptr && found->file() == &file) return found;
  }
  return make_error(kBadRecord, "the schema has no message '{}'", excerpt(name));
}

}  // namespace

Result<Buffer> encode_protobuf(const registry::SchemaText& schema, std::string_view text,
                               const std::string& message) {
  const registry::ProtobufSchema parsed = STROM_TRY(registry::ProtobufSchema::parse(schema));
  const pb::Descriptor* type = STROM_TRY(find_message(parsed, message));
  const text::Json value = STROM_TRY(parse_produced_json(text));
  const pb::LogSilencer silencer;
  pb::DynamicMessageFactory factory;
  const std::unique_ptr<pb::Message> built(factory.GetPrototype(type)->New());
  const std::string json = text::json_source_text(to_protobuf_json(*type, value));
  if (const auto status = pb::util::JsonStringToMessage(json, built.get()); !status.ok()) {
    return make_error(kBadRecord, "expected a {}: {}", type->full_name(),
                      excerpt(registry::declared_name(trim(status.message().ToString(), ": ")), 300));
  }
  std::vector<int32_t> indexes;
  for (const pb::Descriptor* one = type; one != nullptr; one = one->containing_type())
    indexes.insert(indexes.begin(), one->index());
  if (indexes == std::vector{0}) indexes.clear();
  Buffer bytes;
  avro::put_avro_long(bytes, std::ssize(indexes));
  for (const int32_t index : indexes) avro::put_avro_long(bytes, index);
  const std::string payload = built->SerializeAsString();
  bytes.insert(bytes.end(), payload.begin(), payload.end());
  return bytes;
}

}  // namespace strom::ingest::topic

// Matches messages by name and fields by number, also in the imported messages that fields use.
#include <set>

#include <google/protobuf/descriptor.h>

#include "registry/compatibility.h"
#include "registry/protobuf_file.h"

namespace strom::registry {

namespace {

using ProtoField = pb::FieldDescriptor;

// Returns the same type for all types that read each other's bytes.
ProtoField::Type encoding_of(const ProtoField& field) {
  switch (field.type()) {
    case ProtoField::TYPE_INT32:
    case ProtoField::TYPE_UINT32:
    case ProtoField::TYPE_UINT64:
    case ProtoField::TYPE_BOOL:
    case ProtoField::TYPE_ENUM:
      return ProtoField::TYPE_INT64;
    case ProtoField::TYPE_SINT32:
      return ProtoField::TYPE_SINT64;
    case ProtoField::TYPE_SFIXED32:
      return ProtoField::TYPE_FIXED32;
    case ProtoField::TYPE_SFIXED64:
      return ProtoField::TYPE_FIXED64;
    case ProtoField::TYPE_STRING:
      return ProtoField::TYPE_BYTES;
    default:
      return field.type();
  }
}

std::string describe_proto_type(const ProtoField& field) {
  return fmt::format("{}{}", field.is_repeated() ? "repeated " : "",
                     field.message_type() != nullptr ? field.message_type()->full_name() : field.type_name());
}

bool reads_field(const ProtoField& reader, const ProtoField& writer) {
  if (encoding_of(reader) != encoding_of(writer)) return false;
  if (reader.is_packable() != writer.is_packable()) return false;  // one is a repeated number
  return reader.message_type() == nullptr || (reader.is_map() && writer.is_map()) ||
         reader.message_type()->full_name() == writer.message_type()->full_name();
}

// A reader keeps one field of a oneof, so the writer must be unable to set two.
Conflict compare_oneof(const pb::OneofDescriptor& reader, const pb::Descriptor& writer) {
  const ProtoField* first = nullptr;
  for (int i = 0; i < reader.field_count(); ++i) {
    const ProtoField* field = writer.FindFieldByNumber(reader.field(i)->number());
    if (field == nullptr) continue;
    if (first == nullptr) {
      first = field;
    } else if (field->containing_oneof() == nullptr ||
               field->containing_oneof() != first->containing_oneof()) {
      return fmt::format("the writer can set both {} and {} of the reader's oneof {}", first->name(),
                         field->name(), reader.full_name());
    }
  }
  return std::nullopt;
}

class ProtobufComparison {
 public:
  Conflict run(const pb::FileDescriptor& reader, const pb::FileDescriptor& writer) {
    for (int i = 0; i < writer.message_type_count(); ++i) {
      if (Conflict conflict = add_declared(*reader.pool(), *writer.message_type(i))) return conflict;
    }
    std::set<Pair> seen;
    while (!pending_.empty()) {
      const Pair pair = pending_.back();
      pending_.pop_back();
      if (!seen.insert(pair).second) continue;
      if (Conflict conflict = compare(*pair.first, *pair.second)) return conflict;
    }
    return std::nullopt;
  }

 private:
  using Pair = std::pair<const pb::Descriptor*, const pb::Descriptor*>;

  // A record can be of any message that the writer's file declares.
  Conflict add_declared(const pb::DescriptorPool& reader, const pb::Descriptor& writer) {
    if (writer.options().map_entry()) return std::nullopt;
    const pb::Descriptor* same = reader.FindMessageTypeByName(writer.full_name());
    if (same == nullptr) return fmt::format("the reader lacks message {}", writer.full_name());
    pending_.emplace_back(same, &writer);
    for (int i = 0; i < writer.nested_type_count(); ++i) {
      if (Conflict conflict = add_declared(reader, *writer.nested_type(i))) return conflict;
    }
    return std::nullopt;
  }

  Conflict compare(const pb::Descriptor& reader, const pb::Descriptor& writer) {
    for (int i = 0; i < writer.field_count(); ++i) {
      if (Conflict conflict = compare_field(reader, *writer.field(i))) return conflict;
    }
    for (int i = 0; i < reader.field_count(); ++i) {
      const ProtoField* written = writer.FindFieldByNumber(reader.field(i)->number());
      if (reader.field(i)->is_required() && (written == nullptr || !written->is_required()))
        return fmt::format("field {} is required only by the reader", reader.field(i)->full_name());
    }
    for (int i = 0; i < reader.oneof_decl_count(); ++i) {
      if (Conflict conflict = compare_oneof(*reader.oneof_decl(i), writer)) return conflict;
    }
    return std::nullopt;
  }

  Conflict compare_field(const pb::Descriptor& reader, const ProtoField& written) {
    const ProtoField* read = reader.FindFieldByNumber(written.number());
    if (read == nullptr) {
      if (written.is_required())
        return fmt::format("the reader lacks the required field {}", written.full_name());
      const pb::OneofDescriptor* oneof = written.real_containing_oneof();
      if (oneof == nullptr || reader.FindOneofByName(oneof->name()) == nullptr) return std::nullopt;
      return fmt::format("the reader's oneof {} lacks field {}", oneof->full_name(), written.name());
    }
    if (!reads_field(*read, written)) {
      return fmt::format("field {}: {} cannot be read as {}", read->full_name(), describe_proto_type(written),
                         describe_proto_type(*read));
    }
    if (read->message_type() != nullptr) pending_.emplace_back(read->message_type(), written.message_type());
    return std::nullopt;
  }

  std::vector<Pair> pending_;
};

}  // namespace

Conflict find_conflict(Reading<ProtobufSchema> schemas) {
  return ProtobufComparison().run(schemas.reader.file(), schemas.writer.file());
}

}  // namespace strom::registry

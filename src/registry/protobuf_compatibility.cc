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
  return fmt::format("{}{}",
                     field.is_repeated()   ? "repeated "
                     : field.is_required() ? "required "
                                           : "",
                     field.message_type() != nullptr ? field.message_type()->full_name() : field.type_name());
}

std::string_view name_in_package(const pb::Descriptor& message) {
  const std::string& package = message.file()->package();
  return std::string_view(message.full_name()).substr(package.empty() ? 0 : package.size() + 1);
}

bool has_written_label(const ProtoField& field) {
  return field.is_repeated() || field.is_required() || field.has_optional_keyword();
}

// A list reads a single number, but a single field cannot read a packed list. Confluent's registry also
// refuses to replace one label of a number with another.
bool reads_label(const ProtoField& reader, const ProtoField& writer) {
  if (!ProtoField::IsTypePackable(reader.type()) || reader.label() == writer.label()) return true;
  return !writer.is_repeated() && !(has_written_label(reader) && has_written_label(writer));
}

bool reads_field(const ProtoField& reader, const ProtoField& writer) {
  if (encoding_of(reader) != encoding_of(writer) || !reads_label(reader, writer)) return false;
  if (reader.is_map() || writer.is_map()) return reader.is_map() == writer.is_map();
  return reader.message_type() == nullptr ||
         name_in_package(*reader.message_type()) == name_in_package(*writer.message_type());
}

// Whether the reader has a oneof of this name, or one with any of its fields.
bool keeps_oneof(const pb::Descriptor& reader, const pb::OneofDescriptor& written) {
  for (int i = 0; i < written.field_count(); ++i) {
    const ProtoField* kept = reader.FindFieldByNumber(written.field(i)->number());
    if (kept != nullptr && kept->real_containing_oneof() != nullptr) return true;
  }
  return reader.FindOneofByName(written.name()) != nullptr;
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
    if (reader.package() != writer.package())
      return fmt::format("the package '{}' differs from the writer's, '{}'", reader.package(),
                         writer.package());
    for (int i = 0; i < writer.message_type_count(); ++i) {
      if (Conflict conflict = add_declared(reader, *writer.message_type(i))) return conflict;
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
  Conflict add_declared(const pb::FileDescriptor& reader, const pb::Descriptor& writer) {
    if (writer.options().map_entry()) return std::nullopt;
    const pb::Descriptor* same = reader.pool()->FindMessageTypeByName(writer.full_name());
    if (same == nullptr || same->file() != &reader)
      return fmt::format("the reader lacks message {}", writer.full_name());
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
      if (oneof == nullptr || !keeps_oneof(reader, *oneof)) return std::nullopt;
      return fmt::format("the reader lacks field {} of oneof {}", written.name(), oneof->full_name());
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
  const Conflict conflict = ProtobufComparison().run(schemas.reader.file(), schemas.writer.file());
  return conflict ? declared_name(*conflict) : conflict;
}

}  // namespace strom::registry

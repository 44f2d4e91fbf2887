// ProtobufSchema: the descriptors of a .proto file and its imports, in proto2 or proto3 syntax. Linking
// strom_registry brings the full libprotobuf; include <google/protobuf/descriptor.h> in .cc files only. Pure;
// any thread.
#pragma once

#include <map>
#include <memory>
#include <span>
#include <string>

#include "base/result.h"
#include "registry/schema_text.h"

namespace google::protobuf {
class Descriptor;
class DescriptorPool;
class FieldDescriptor;
class FileDescriptor;
}  // namespace google::protobuf

namespace strom::registry {

// Descriptors are valid while any copy of their schema exists. Well-known types are the schema's own copies,
// so recognize them by full_name().
class ProtobufSchema {
 public:
  // Each text is a .proto file, or a FileDescriptorProto in base64. The imports google/protobuf/*,
  // google/type/*, confluent/meta.proto and confluent/type/decimal.proto need no reference. Invalid options,
  // and missing imports whose types are not used, are ignored. Fails with kCorruptRecord.
  static Result<ProtobufSchema> parse(const SchemaText& schema);

  const google::protobuf::FileDescriptor& file() const { return *file_; }

  // Returns the message that a record's header names: {1, 0} is the first nested message of the file's second
  // message. No index means the first message. Fails with kCorruptRecord.
  Result<const google::protobuf::Descriptor*> message(std::span<const int32_t> indexes) const;

  // These return the file in the two forms that parse() takes, without comments.
  std::string to_text() const;
  std::string to_base64() const;
  // The options and imports that both forms lack, sorted.
  const std::vector<std::string>& ignored() const { return ignored_; }
  // Returns the schema with its imports, fields and enum values in a fixed order.
  ProtobufSchema sorted() const;

 private:
  std::shared_ptr<google::protobuf::DescriptorPool> pool_;
  const google::protobuf::FileDescriptor* file_ = nullptr;
  std::vector<std::string> ignored_;
};

// Returns the name of a field or enum value as its file spells it. A descriptor's name has a suffix if
// libprotobuf would take it for a duplicate.
std::string declared_name(std::string_view text);

// Returns the `params` of the option (confluent.field_meta), such as "precision", "scale" and "connect.type".
std::map<std::string, std::string> protobuf_field_parameters(const google::protobuf::FieldDescriptor& field);

}  // namespace strom::registry

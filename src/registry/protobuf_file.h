// Reads one Protobuf file, without its imports, and bounds what libprotobuf does not. Internal to this
// module. Pure; any thread.
#pragma once

#include <map>

#include <google/protobuf/descriptor.pb.h>

#include "base/result.h"

namespace strom::registry {

namespace pb = google::protobuf;

// Whether the text is base64. A .proto file never is, because it has punctuation.
bool is_serialized_proto(std::string_view text);

// Takes either form. Fails with kCorruptRecord.
Result<pb::FileDescriptorProto> read_proto_file(std::string_view text);

// By path: whether the import is public.
using ProtoImports = std::map<std::string, bool>;
ProtoImports imports_of(const pb::FileDescriptorProto& file);
void set_imports(pb::FileDescriptorProto& file, const ProtoImports& imports);

inline bool is_map_entry(const pb::DescriptorProto& message) { return message.options().map_entry(); }

}  // namespace strom::registry

// The files of Google's common types and of Confluent that a Protobuf schema may import without a reference.
// They declare only what the wire format needs. Internal to this module. Pure; any thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace strom::registry {

inline constexpr const char* kConfluentMetaFile = "confluent/meta.proto";

// Returns the text of the file with this import path.
std::optional<std::string> builtin_proto_file(std::string_view path);

}  // namespace strom::registry

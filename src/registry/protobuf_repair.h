// Changes a Protobuf file that libprotobuf refuses, but Confluent's registry accepts, into one with the same
// encoding. Internal to this module. Pure; any thread.
#pragma once

#include "registry/protobuf_file.h"

namespace strom::registry {

enum class DroppedOptions : uint8_t {
  kCustom,  // those in parentheses except Confluent's, and allow_alias
  kAll,     // all but map_entry and the defaults of proto2
};

struct StrippedProto {
  std::string text;                       // Its tokens keep their lines and columns.
  std::vector<std::string> options = {};  // the dropped ones, each with its place
};

StrippedProto without_options(std::string_view text, DroppedOptions which);

// Adds a suffix to each field and enum value whose name libprotobuf takes for a duplicate, such as `_id`
// beside `id`, and allows the aliases that an enum has. declared_name() removes the suffix.
void separate_names(pb::FileDescriptorProto& file);
void restore_names(pb::FileDescriptorProto& file);

}  // namespace strom::registry

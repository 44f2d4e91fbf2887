// Sorts what a Protobuf file may declare in any order. Internal to this module. Pure; any thread.
#pragma once

#include "registry/protobuf_file.h"

namespace strom::registry {

// Takes a valid file. Messages keep their order, because records name them by index, and so does the first
// value of a proto2 enum, which is its default.
void sort_declarations(pb::FileDescriptorProto& file);

}  // namespace strom::registry

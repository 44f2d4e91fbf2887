// The internal table that stores consumer groups. Values only, any thread.
// Format: docs/formats/consumer-groups.md.
#pragma once

#include "model/table_descriptor.h"
#include "model/table_path.h"

namespace strom::model {

const TablePath& group_table_path();

// Has no replication factor, so the cluster's default applies.
TableDescriptor group_table_descriptor(int32_t bucket_count);

}  // namespace strom::model

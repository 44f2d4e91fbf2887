// The internal table that stores what each Idempotency-Key of /api/v2 was first used for. Values only, any
// thread. Rationale: docs/decisions/0102-application-api.md.
#pragma once

#include "model/table_descriptor.h"
#include "model/table_path.h"

namespace strom::model {

const TablePath& idempotency_table_path();

// Both columns, `key` and `content`, are SHA-256 hashes. The first row of a key stays until it expires. The
// descriptor has no replication factor.
TableDescriptor idempotency_table_descriptor();

}  // namespace strom::model

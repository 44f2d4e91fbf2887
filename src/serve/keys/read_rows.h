// Reads the rows of a KeyPlan's keys from the servers. Lives on: the loop of the table's connection.
#pragma once

#include "serve/cached_table.h"
#include "serve/keys/plan.h"

namespace strom::serve {

// The code of an error that says that the table was altered. A new plan may succeed.
inline constexpr ErrorCode kTableAltered = ErrorCode::kInvalidColumnProjection;

// Returns all columns of the rows that SQL has for these keys. kDeclined if the lake may have more, or if an
// index is incomplete; kRecordTooLarge beyond the limits of key_query.h; otherwise the client's errors.
async::Task<Result<std::vector<format::RowValue>>> read_rows(CachedTable& table, const KeyPlan& plan,
                                                             std::vector<format::RowValue> keys,
                                                             async::Deadline deadline);

}  // namespace strom::serve

// Finds what hides rows of a DirectPlan's files: changed keys and deleted positions. Blocks; any thread
// except the connection's loop.
#pragma once

#include "sql/direct/direct_streams.h"

namespace strom::sql {

// Sets `changed_keys` and `deleted` of the files that may need them. kRecordTooLarge if together they exceed
// Source::changed_key_bytes or four times Source::merge_bytes.
// `held_bytes` counts their memory for all tables of the statement.
Status load_hidden_rows(const DirectContext& context, DirectPlan& plan, size_t& held_bytes);

// Divides the branches, so that only files with changed keys read their key columns, and files without hidden
// rows are not filtered.
void separate_hidden_rows(DirectPlan& plan);

}  // namespace strom::sql

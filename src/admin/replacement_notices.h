// What users are told after a statement that has removed partitions or rows, and after its undo. Pure; any
// thread. Written down in docs/guides/tables.md.
#pragma once

#include <string>
#include <vector>

#include "client/replacements.h"

namespace strom::admin {

// Returns a phrase such as "dropped partition a with 30 rows".
std::string replacement_summary(const client::Replacement& replacement);

// Says what the statement has removed, and how and until when that can be undone, or why it cannot.
std::string replacement_notice(const client::Replacement& replacement);

// Says that a refill's commit to the lake is outstanding. The reason may be empty.
std::string pending_lake_notice(const model::TablePath& table, std::string_view reason);

// Says that these replacements of one table can no longer be undone. There is at least one.
std::string purge_notice(const std::vector<client::Replacement>& purged);

}  // namespace strom::admin

// What users are told after a statement that has removed partitions, and after its undo. Pure; any thread.
// Written down in docs/guides/tables.md.
#pragma once

#include <string>
#include <vector>

#include "client/replacements.h"

namespace strom::admin {

// Returns a phrase such as "dropped partition a with 30 rows".
std::string replacement_summary(const client::Replacement& replacement);

// Says what the statement has removed, and how and until when that can be undone, or why it cannot.
std::string replacement_notice(const client::Replacement& replacement);

// Says that these replacements of one table can no longer be undone. There is at least one.
std::string purge_notice(const std::vector<client::Replacement>& purged);

}  // namespace strom::admin

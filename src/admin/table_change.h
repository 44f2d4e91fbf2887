// Alters a table as `strom table alter` does. Lives on: the connection's loop. Written down in
// docs/guides/tables.md.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/admin.h"

namespace strom::admin {

struct TableChange {
  model::ColumnChanges columns = {};
  std::optional<int32_t> bucket_count = std::nullopt;
  std::vector<client::PropertyChange> properties = {};

  bool empty() const { return columns.empty() && !bucket_count && properties.empty(); }
};

// The servers take one kind of change at a time, so this is not atomic: an error names the steps that were
// applied before it. Their warnings are added to `warnings` in any case.
async::Task<Status> alter_table(client::Connection& connection, model::TablePath path, TableChange change,
                                std::vector<std::string>& warnings, async::Deadline deadline);

}  // namespace strom::admin

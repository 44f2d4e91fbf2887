// The column options of `strom table create` and `strom table alter`.
#pragma once

#include <string>
#include <vector>

#include "cli/commands.h"
#include "model/column_changes.h"

namespace strom::app {

struct ColumnArguments {
  std::vector<std::string> rename;
  std::vector<std::string> drop;
  std::vector<std::string> modify;
  std::vector<std::string> add;
};

// Each text is a comma-separated list of column definitions. Returns the single definitions, in order.
std::vector<std::string> split_column_lists(const std::vector<std::string>& texts);

void add_column_options(CLI::App& command, ColumnArguments& arguments);
Result<model::ColumnChanges> parse_column_changes(const ColumnArguments& arguments);

}  // namespace strom::app

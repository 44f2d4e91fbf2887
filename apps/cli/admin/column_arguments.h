// The column options of `strom table alter`.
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

void add_column_options(CLI::App& command, ColumnArguments& arguments);
Result<model::ColumnChanges> parse_column_changes(const ColumnArguments& arguments);

}  // namespace strom::app

// The flags of `strom ingest create` and `alter` that add and remove rules for tables and columns.
#pragma once

#include <CLI/CLI.hpp>

#include "model/pipeline.h"

namespace strom::app {

inline constexpr const char* kDatabaseFlagGroup = "Databases";

struct RuleFlags {
  std::map<std::string_view, std::vector<std::string>> added;  // by setting
  std::vector<std::string> removed;                            // FLAG:TABLE[.COLUMN]
};

void add_rule_flags(CLI::App& command, RuleFlags& flags);
// A new rule replaces only the one of its flag that names the same table and column.
Status apply_rule_flags(const RuleFlags& flags, model::Pipeline& pipeline);
// Fails unless an existing pipeline has every exclusion that the flags ask for.
Status check_has_exclusions(const RuleFlags& flags, const model::Pipeline& existing);

}  // namespace strom::app

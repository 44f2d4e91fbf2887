// Column changes as the command line takes them. Implemented in type_text.cc. Pure; any thread. Errors are
// kInvalidTable. Described in docs/guides/tables.md.
#pragma once

#include <string_view>

#include "base/result.h"
#include "model/column_changes.h"

namespace strom::model {

// "name TYPE [COMMENT 'text'] [FIRST | AFTER name]"
Result<AddColumn> parse_add_column(std::string_view text);
// "name [TYPE [NOT NULL]] [COMMENT 'text'] [FIRST | AFTER name]", with at least one of the optional parts.
Result<ModifyColumn> parse_modify_column(std::string_view text);
// "old=new"
Result<RenameColumn> parse_rename_column(std::string_view text);
// As in parse_column(): a word, or any text in `backquotes`.
Result<std::string> parse_column_name(std::string_view text);

}  // namespace strom::model

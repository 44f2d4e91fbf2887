// The statements about views, and their parser. A view's query stays text. Pure; any thread.
// docs/reference/sql.md has the syntax.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "model/stored_view.h"

namespace strom::sql {

struct ViewStatement {
  enum class Verb : uint8_t { kCreate, kDrop, kAlter, kShowCreate, kMaterialized };
  Verb verb = Verb::kCreate;
  std::vector<std::string> name = {};  // It is empty for kMaterialized.
  std::vector<std::string> aliases = {};
  std::string query = {};
  bool replace = false;      // OR REPLACE
  bool conditional = false;  // IF EXISTS or IF NOT EXISTS
};

// Returns nothing for any other statement, for CREATE TEMP VIEW, and for syntax that is left to DuckDB.
std::optional<ViewStatement> parse_view_statement(std::string_view text);

std::string create_statement_of(const model::NamedView& view);

}  // namespace strom::sql

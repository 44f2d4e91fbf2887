// The tokens of SQL text, and the quoting of names and strings. DuckdbSession::tokenize() makes the tokens.
// Pure; any thread.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/strings.h"

namespace strom::sql {

struct SqlToken {
  enum class Kind : uint8_t { kKeyword, kIdentifier, kString, kOther, kTerminator };
  Kind kind = Kind::kOther;
  std::string_view text;  // It points into the tokenized text, and includes any quotes.
  std::string word;       // This is the text in upper case.

  bool is_word() const { return kind == Kind::kKeyword || kind == Kind::kIdentifier; }
  // The text without quotes.
  std::string name() const;
};

using SqlTokens = std::vector<SqlToken>;
// The parts of a qualified name, without quotes.
using SqlName = std::vector<std::string>;

bool starts_with(std::span<const SqlToken> tokens, std::initializer_list<std::string_view> words);

// Returns the exact name or else the one that differs only in case. Several of those are kQueryInvalid.
Result<std::optional<std::string>> find_name(const std::vector<std::string>& names,
                                             const std::string& wanted);

// Returns names that DuckDB can tell apart. A name that an earlier one equals in any case gets the first of
// the suffixes _1, _2, … that makes it differ from all others.
std::vector<std::string> distinct_names(std::vector<std::string> names);

// Returns the names that these columns have in a query.
template <class Column>
std::vector<std::string> sql_column_names(const std::vector<Column>& columns) {
  std::vector<std::string> names;
  names.reserve(columns.size());
  for (const Column& column : columns) names.push_back(column.name);
  return distinct_names(std::move(names));
}

std::string string_literal(std::string_view text);
std::string list_literal(const std::vector<std::string>& texts);
std::string quoted_name(std::string_view name);
std::string quoted_name(const SqlName& name);

}  // namespace strom::sql

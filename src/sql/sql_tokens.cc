#include "sql/sql_tokens.h"

#include <algorithm>
#include <map>

#include "base/display_text.h"
#include "sql/query_errors.h"
#include "text/sql_cursor.h"

namespace strom::sql {

namespace {

std::string enclose(std::string_view text, char quote) {
  std::string quoted(1, quote);
  for (const char c : text) quoted.append(c == quote ? 2 : 1, c);
  return quoted + quote;
}

}  // namespace

std::string SqlToken::name() const {
  if (text.size() < 2 || !std::string_view("\"`'").contains(text.front())) return std::string(text);
  return text::Lexeme{text::Lexeme::Kind::kQuotedName, text}.unquoted();
}

bool starts_with(std::span<const SqlToken> tokens, std::initializer_list<std::string_view> words) {
  return tokens.size() >= words.size() &&
         std::ranges::equal(words, tokens.first(words.size()), {}, {}, &SqlToken::word);
}

Result<std::optional<std::string>> find_name(const std::vector<std::string>& names,
                                             const std::string& wanted) {
  if (std::ranges::count(names, wanted) > 0) return std::optional<std::string>(wanted);
  std::optional<std::string> found;
  for (const std::string& name : names) {
    if (!equal_ignoring_case(name, wanted)) continue;
    if (found) {
      return make_error(kQueryInvalid, "{} could mean {} or {}; write the name in its exact case",
                        excerpt(wanted, 200), *found, name);
    }
    found = name;
  }
  return found;
}

std::vector<std::string> distinct_names(std::vector<std::string> names) {
  std::map<std::string, size_t> next_suffix;  // The keys are all taken names, in upper case.
  for (const std::string& name : names) next_suffix.emplace(to_upper(name), 0);
  for (std::string& name : names) {
    size_t& suffix = next_suffix.at(to_upper(name));
    if (suffix == 0) {
      suffix = 1;
      continue;
    }
    const std::string prefix = name + "_";
    do {
      name = prefix + std::to_string(suffix++);
    } while (!next_suffix.emplace(to_upper(name), 0).second);
  }
  return names;
}

std::string string_literal(std::string_view text) { return enclose(text, '\''); }

std::string list_literal(const std::vector<std::string>& texts) {
  std::string list;
  for (const std::string& text : texts) list += (list.empty() ? "" : ", ") + string_literal(text);
  return "[" + list + "]::VARCHAR[]";
}

std::string quoted_name(std::string_view name) { return enclose(name, '"'); }

std::string quoted_name(const SqlName& name) {
  std::string path;
  for (const std::string& part : name) path += (path.empty() ? "" : ".") + quoted_name(part);
  return path;
}

}  // namespace strom::sql

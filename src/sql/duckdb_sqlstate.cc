// DuckDB tells most kinds of error only in its messages.
#include "sql/duckdb_sqlstate.h"

#include <algorithm>

#include "base/strings.h"
#include "pgwire/sqlstate.h"
#include "sql/query_errors.h"

namespace strom::sql {

namespace {

// The first row whose phrase occurs in a message applies. If it has a wording, that replaces the message, and
// {} is the text between the phrase and `end`.
struct KnownError {
  std::string_view phrase;
  std::string_view sqlstate;
  std::string_view wording = {};
  std::string_view end = {};
};

constexpr KnownError kKnownErrors[] = {
    {"Conversion Error: Malformed JSON", "22P02"},
    {"Conversion Error: Could not convert string \"", "22003", "numeric field overflow"},
    {"Conversion Error: Could not convert string", "22P02"},
    {"Conversion Error: Unimplemented type for cast", "42846"},
    {"Conversion Error: Date out of range", "22008"},
    {"Conversion Error: Time out of range", "22008"},
    {"Conversion Error: Casting value", "22003"},
    {"Conversion Error: Could not cast value", "22003"},
    {"Conversion Error: Type ", "22003"},
    {"Conversion Error", "22000"},
    {"Error: Division by zero", "22012", "division by zero"},
    {"Out of Range Error: timestamp out of range", "22008"},
    {"Out of Range Error: interval out of range", "22008"},
    {"Out of Range Error", "22003"},
    {"Error: More than one row returned", "21000",
     "more than one row returned by a subquery used as an expression"},
    {"Error: Referenced column \"", "42703", "column \"{}\" does not exist", "\""},
    {"does not have a column named \"", "42703", "column \"{}\" does not exist", "\""},
    {"Error: Referenced table \"", "42P01", "missing FROM-clause entry for table \"{}\"", "\""},
    {"Error: Table with name ", "42P01", "relation \"{}\" does not exist", " does not"},
    {"Function with name ", "42883", "function {} does not exist", " does not"},
    {"No function matches the given name and argument types '", "42883", "function {} does not exist", "'."},
    {"Could not choose a best candidate function", "42725"},
    {"Error: Collation with name", "42704"},
    {"Error: Ambiguous reference to table", "42712"},
    {"Error: Ambiguous reference", "42702"},
    {"must appear in the GROUP BY clause", "42803"},
    {"cannot contain aggregates", "42803"},
    {"aggregate function calls cannot be nested", "42803"},
    {"window functions", "42P20"},
    {"LIMIT/OFFSET cannot be negative", "2201W"},
    {"Error: Cannot compare values", "42883"},
    {"Error: Cannot mix values", "42804"},
    {"Error: Like pattern must not end", "22025"},
    {"Error: missing ", "2201B"},
    {"Error: invalid perl operator", "2201B"},
    {"Error: invalid escape sequence", "2201B"},
    {"Parser Error", "42601"},
    {"Permission Error", "42501"},
    {"Not implemented Error", "0A000"},
    {"Invalid Input Error", "22023"},
};

// Strom's own errors within a query are "[sqlstate] message".
bool starts_with_sqlstate(std::string_view message) {
  const auto is_part = [](char c) { return (c >= '0' && c <= '9') || (c >= 'A' && c <= 'Z'); };
  return message.size() > 8 && message.starts_with('[') && message.substr(6, 2) == "] " &&
         std::ranges::all_of(message.substr(1, 5), is_part);
}

}  // namespace

pgwire::Diagnostic postgres_diagnostic(const Error& error) {
  if (error.code != kQueryInvalid) return pgwire::diagnostic_of(error);
  // The quoted line is that of the translation, which the user has not written.
  const std::string_view whole =
      trim(std::string_view(error.message).substr(0, error.message.find("\nLINE ")));
  const size_t kind = whole.substr(0, 40).find(" Error: ");
  const std::string_view message = whole.substr(kind == std::string_view::npos ? 0 : kind + 8);
  if (starts_with_sqlstate(message))
    return {std::string(message.substr(1, 5)), std::string(message.substr(8))};
  const size_t line_end = std::min(message.find('\n'), message.size());
  pgwire::Diagnostic diagnostic{.sqlstate = "42000",
                                .message = std::string(message.substr(0, line_end)),
                                .hint = std::string(trim(utf8_prefix(message.substr(line_end), 500)))};
  for (const KnownError& known : kKnownErrors) {
    const size_t at = whole.find(known.phrase);
    if (at == std::string_view::npos) continue;
    diagnostic.sqlstate = known.sqlstate;
    const std::string_view rest = whole.substr(at + known.phrase.size());
    if (!known.wording.empty())
      diagnostic.message = fmt::format(fmt::runtime(known.wording), rest.substr(0, rest.find(known.end)));
    if (!known.wording.empty() && known.end.empty()) diagnostic.hint.clear();
    break;
  }
  return diagnostic;
}

}  // namespace strom::sql
